//! Converts an OpenAPI security scheme to monitor credentials.
//!
//! Secrets are written as environment variable references, which `apply` substitutes.

use super::document::{items, plain};
use super::request::{Place, Request};
use super::style;
use crate::draft::Draft;
use hyperverge_protocol::monitor::{Auth, Basic, Oauth2};
use serde_json::Value;
use url::Url;

const FIXED_TOKEN: &str =
    "the sign-in of a person: the monitor sends a fixed token, which you must renew";

/// A security scheme that monitors support.
pub(super) enum Scheme<'a> {
    Bearer,
    Basic,
    Digest,
    Key(Place, &'a str),
    ClientCredentials {
        token_url: Url,
        scopes: Vec<String>,
    },
    /// An OAuth 2.0 or OpenID Connect token that requires an interactive sign-in.
    PersonalToken,
}

impl Scheme<'_> {
    /// Returns the scheme's preference rank, where lower is better. Header tokens come first, then
    /// query keys (which may be logged), then passwords, and finally short-lived credentials.
    pub(super) fn rank(&self) -> u8 {
        match self {
            Self::Bearer | Self::ClientCredentials { .. } | Self::Key(Place::Header, _) => 1,
            Self::Key(Place::Query, _) => 2,
            Self::Basic | Self::Digest => 3,
            Self::PersonalToken => 4,
            Self::Key(Place::Cookie, _) => 5,
        }
    }
}

pub(super) fn read<'a>(fields: &'a Value, scopes: &Value, base: &Url) -> Option<Scheme<'a>> {
    let word = |key: &str| fields[key].as_str().unwrap_or_default().to_ascii_lowercase();
    let token_url = match word("flow").as_str() {
        "application" => &fields["tokenUrl"],
        _ => &fields["flows"]["clientCredentials"]["tokenUrl"],
    };
    Some(match (word("type").as_str(), word("scheme").as_str(), token_url.as_str()) {
        ("http", "bearer", _) => Scheme::Bearer,
        ("http", "basic", _) | ("basic", ..) => Scheme::Basic,
        ("http", "digest", _) => Scheme::Digest,
        ("apikey", ..) => Scheme::Key(Place::of(&word("in"))?, fields["name"].as_str()?),
        ("oauth2", _, Some(url)) => Scheme::ClientCredentials {
            token_url: base.join(url).ok()?,
            scopes: items(scopes).map(plain).collect(),
        },
        ("oauth2" | "openidconnect", ..) => Scheme::PersonalToken,
        _ => return None,
    })
}

pub(super) fn add(scheme: Scheme<'_>, stem: &str, request: &mut Request, draft: &mut Draft) {
    if matches!(scheme, Scheme::PersonalToken) {
        draft.notes.push(FIXED_TOKEN);
    }

    let mut secret = |ending: &str| {
        draft.secret(&format!("{}{ending}", stem.strip_suffix(ending).unwrap_or(stem)))
    };
    let mut login = || Basic { username: secret("_USERNAME"), password: secret("_PASSWORD") };
    let auth = match scheme {
        Scheme::Basic => Auth::Basic(login()),
        Scheme::Digest => Auth::Digest(login()),
        Scheme::Bearer | Scheme::PersonalToken => Auth::Bearer(secret("_TOKEN")),
        Scheme::ClientCredentials { token_url, scopes } => Auth::Oauth2(Oauth2 {
            token_url: token_url.into(),
            client_id: secret("_CLIENT_ID"),
            client_secret: secret("_CLIENT_SECRET"),
            scopes,
            audience: None,
        }),
        Scheme::Key(place, name) => {
            let name = if place == Place::Query { style::encoded(name) } else { name.to_owned() };
            return request.add(place, name, secret("_KEY"));
        }
    };
    draft.spec.http.auth = Some(auth);
}
