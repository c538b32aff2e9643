//! Converts the security schemes of an operation to credentials.
//!
//! Each secret is an environment variable, which `apply` puts in.

use super::document::{Document, Operation, Version, entries, items, plain};
use super::request::{Place, Request};
use super::{name, style};
use crate::draft::Draft;
use hyperverge_control_core::secrets::redact;
use hyperverge_protocol::monitor::{Auth, Basic, Oauth2};
use serde_json::{Value, json};
use url::Url;

const FIXED_TOKEN: &str =
    "the sign-in of a person: the monitor sends a fixed token, which you must renew";
const VISIBLE_KEY: &str = "the protection of its key, which viewers can read under this name of a \
    header or parameter: set its variable to `{{secret.NAME}}` of a named secret";

/// A scheme that a monitor can use.
enum Scheme<'a> {
    Bearer,
    Basic,
    Digest,
    Key(Place, &'a str),
    ClientCredentials {
        token_url: Url,
        scopes: Vec<String>,
    },
    /// A token that only a person can get, by OAuth 2 or OpenID Connect.
    PersonalToken,
}

/// The schemes that a request needs together, each with its name.
type Requirement<'a> = Vec<(&'a str, Scheme<'a>)>;

pub(super) fn add(
    document: Document<'_>,
    operation: &Operation<'_>,
    prefix: &str,
    request: &mut Request,
    draft: &mut Draft,
) -> Result<(), String> {
    let choices = operation.fields.get("security").unwrap_or(&document.root["security"]);
    let choices = items(choices).map(|choice| requirement(document, choice, &request.base));
    // No credentials are best. Then come those that stay valid, in the document's order.
    let best = choices.min_by_key(|choice| match choice {
        Ok(schemes) if schemes.is_empty() => 0,
        Ok(schemes) if !schemes.iter().any(|(_, one)| matches!(one, Scheme::PersonalToken)) => 1,
        Ok(_) => 2,
        Err(_) => 3,
    });
    for (name, scheme) in best.transpose()?.unwrap_or_default() {
        // `API_` keeps a document from naming a variable that has another purpose.
        let stem = format!("API_{prefix}_{}", name::words(name)).replace('-', "_").to_uppercase();
        add_scheme(scheme, &stem, request, draft);
    }
    Ok(())
}

/// Adds a note if the control plane would not hide the value of a variable.
pub(super) fn note_visible_keys(draft: &mut Draft) {
    let mut shown = redact(&draft.spec);
    shown.http.auth = None;
    let shown = json!(shown).to_string();
    if draft.secrets.values().any(|placeholder| shown.contains(placeholder)) {
        draft.notes.push(VISIBLE_KEY);
    }
}

fn requirement<'a>(
    document: Document<'a>,
    choice: &'a Value,
    base: &Url,
) -> Result<Requirement<'a>, String> {
    let defined = match document.version {
        Version::Swagger2 => &document.root["securityDefinitions"],
        Version::OpenApi30 | Version::OpenApi31 => &document.root["components"]["securitySchemes"],
    };
    let mut schemes = Vec::new();
    for (name, scopes) in entries(choice) {
        let refusal = |why: &str| format!("its security scheme `{name}` {why}");
        let fields = defined.get(name).ok_or_else(|| refusal("is not in the document"))?;
        let scheme = scheme(document.resolve(fields)?, scopes, base);
        schemes.push((name, scheme.ok_or_else(|| refusal("cannot be imported"))?));
    }
    if schemes.iter().filter(|(_, scheme)| !matches!(scheme, Scheme::Key(..))).count() > 1 {
        return Err("it needs two schemes for the header `Authorization` at once".to_owned());
    }
    Ok(schemes)
}

fn scheme<'a>(fields: &'a Value, scopes: &Value, base: &Url) -> Option<Scheme<'a>> {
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

fn add_scheme(scheme: Scheme<'_>, stem: &str, request: &mut Request, draft: &mut Draft) {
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
