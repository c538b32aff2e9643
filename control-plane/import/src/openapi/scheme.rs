//! Converts an OpenAPI security scheme to monitor credentials.
//!
//! Secrets are written as environment variable references, which `apply` substitutes.

use super::document::{array_items, to_unquoted_string};
use super::request::{ParameterLocation, RequestBuilder};
use crate::draft::Draft;
use hyperverge_protocol::monitor::{Auth, Basic, Oauth2};
use hyperverge_protocol::placeholders::url_encode;
use serde_json::Value;
use url::Url;

const STATIC_TOKEN_NOTE: &str =
    "OAuth 2.0 user sign-in: the monitor sends a fixed access token, so replace it when it expires";

/// A security scheme that monitors support.
pub(super) enum SecurityScheme<'a> {
    Bearer,
    Basic,
    Digest,
    ApiKey(ParameterLocation, &'a str),
    ClientCredentials {
        token_url: Url,
        scopes: Vec<String>,
    },
    /// An OAuth 2.0 or OpenID Connect token that requires an interactive sign-in.
    InteractiveToken,
}

impl SecurityScheme<'_> {
    /// Returns the scheme's preference rank, where lower is better. Header tokens come first, then
    /// query keys (which may be logged), then passwords, and finally short-lived credentials.
    pub(super) fn rank(&self) -> u8 {
        match self {
            Self::Bearer
            | Self::ClientCredentials { .. }
            | Self::ApiKey(ParameterLocation::Header, _) => 1,
            Self::ApiKey(ParameterLocation::Query, _) => 2,
            Self::Basic | Self::Digest => 3,
            Self::InteractiveToken => 4,
            Self::ApiKey(ParameterLocation::Cookie, _) => 5,
        }
    }
}

pub(super) fn parse<'a>(
    fields: &'a Value,
    scopes: &Value,
    base: &Url,
) -> Option<SecurityScheme<'a>> {
    let lowercase_field = |key: &str| fields[key].as_str().unwrap_or_default().to_ascii_lowercase();
    let token_url = match lowercase_field("flow").as_str() {
        "application" => &fields["tokenUrl"],
        _ => &fields["flows"]["clientCredentials"]["tokenUrl"],
    };
    Some(
        match (
            lowercase_field("type").as_str(),
            lowercase_field("scheme").as_str(),
            token_url.as_str(),
        ) {
            ("http", "bearer", _) => SecurityScheme::Bearer,
            ("http", "basic", _) | ("basic", ..) => SecurityScheme::Basic,
            ("http", "digest", _) => SecurityScheme::Digest,
            ("apikey", ..) => SecurityScheme::ApiKey(
                ParameterLocation::parse(&lowercase_field("in"))?,
                fields["name"].as_str()?,
            ),
            ("oauth2", _, Some(url)) => SecurityScheme::ClientCredentials {
                token_url: base.join(url).ok()?,
                scopes: array_items(scopes).map(to_unquoted_string).collect(),
            },
            ("oauth2" | "openidconnect", ..) => SecurityScheme::InteractiveToken,
            _ => return None,
        },
    )
}

pub(super) fn apply(
    scheme: SecurityScheme<'_>,
    variable_prefix: &str,
    request: &mut RequestBuilder,
    draft: &mut Draft,
) {
    if matches!(scheme, SecurityScheme::InteractiveToken) {
        draft.notes.push(STATIC_TOKEN_NOTE);
    }

    let mut secret = |suffix: &str| {
        draft.secret_placeholder(&format!(
            "{}{suffix}",
            variable_prefix.strip_suffix(suffix).unwrap_or(variable_prefix)
        ))
    };
    let mut basic_credentials =
        || Basic { username: secret("_USERNAME"), password: secret("_PASSWORD") };
    let auth = match scheme {
        SecurityScheme::Basic => Auth::Basic(basic_credentials()),
        SecurityScheme::Digest => Auth::Digest(basic_credentials()),
        SecurityScheme::Bearer | SecurityScheme::InteractiveToken => Auth::Bearer(secret("_TOKEN")),
        SecurityScheme::ClientCredentials { token_url, scopes } => Auth::Oauth2(Oauth2 {
            token_url: token_url.into(),
            client_id: secret("_CLIENT_ID"),
            client_secret: secret("_CLIENT_SECRET"),
            scopes,
            audience: None,
        }),
        SecurityScheme::ApiKey(location, name) => {
            let name = if location == ParameterLocation::Query {
                url_encode(name)
            } else {
                name.to_owned()
            };
            return request.add(location, name, secret("_KEY"));
        }
    };
    draft.spec.http.auth = Some(auth);
}
