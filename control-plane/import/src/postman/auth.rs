//! Converts a Postman request's authentication settings.

use super::address::append_query;
use super::collection::string_or_empty;
use super::format;
use super::headers::{remove_header, set_header};
use super::variables::Variables;
use crate::documents::array_items;
use crate::draft::Draft;
use hyperverge_control_core::secrets::redact_target;
use hyperverge_protocol::monitor::{Auth, AwsSigv4, Basic, Oauth2};
use hyperverge_protocol::probes::flow::FlowStep;
use hyperverge_protocol::redaction::fields::names::is_secret;
use serde::Deserialize;
use serde_json::Value;

const STATIC_TOKEN_NOTE: &str =
    "OAuth 2.0 user sign-in: the monitor sends a fixed access token, so replace it when it expires";

/// Settings that only apply to an interactive sign-in, or cache a server's challenge.
const IGNORABLE_SETTINGS: &str = "algorithm authRequestParams authUrl callBackUrl challengeAlgorithm \
    client_authentication clientNonce code_verifier nonce nonceCount opaque qop realm redirect_uri \
    refreshRequestParams refreshTokenUrl saveHelperData showPassword state tokenName tokenType \
    useBrowser";

/// The settings of all supported authentication types.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Settings {
    token: String,
    username: String,
    password: String,
    key: String,
    value: String,
    #[serde(rename = "in")]
    key_location: String,
    access_key: String,
    secret_key: String,
    session_token: String,
    region: String,
    service: String,
    #[serde(rename = "grant_type")]
    grant_type: String,
    client_id: String,
    client_secret: String,
    scope: String,
    access_token_url: String,
    access_token: Option<String>,
    add_token_to: String,
    header_prefix: Option<String>,
    token_request_params: Vec<TokenParameter>,
    /// A string, or an object that maps generated IDs to strings.
    audience: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenParameter {
    key: String,
    value: String,
    enabled: Option<bool>,
    send_as: Option<String>,
}

fn read_settings(source: &Value, draft: &mut Draft) -> Result<Settings, String> {
    // Version 2.1 stores the settings as a list of key-value pairs, while 2.0 uses an object.
    let pairs = array_items(source)
        .iter()
        .map(|pair| (string_or_empty(&pair["key"]), pair["value"].clone()));
    let mut fields = source.as_object().cloned().unwrap_or_else(|| pairs.collect());
    fields.retain(|key, _| !IGNORABLE_SETTINGS.split(' ').any(|known| known == key));
    let has_empty_prefix = fields.get("headerPrefix").is_some_and(|prefix| prefix == "");
    let mut settings: Settings = format::read(&fields.into(), "auth", draft)?;
    if has_empty_prefix {
        settings.header_prefix = Some(String::new());
    }
    Ok(settings)
}

/// Adds credentials to `step`, whose URL and headers must already be set.
pub(super) fn apply(
    auth: &Value,
    step: &mut FlowStep,
    variables: &mut Variables<'_>,
    draft: &mut Draft,
) -> Result<(), String> {
    let kind = auth["type"].as_str().unwrap_or("noauth");
    let settings = read_settings(&auth[kind], draft)?;
    let mut expand = |text: &str| variables.expand_field(text, true, draft);
    let non_empty = |text: String| Some(text).filter(|value| !value.is_empty());
    let or_default =
        |text: String, default: &str| non_empty(text).unwrap_or_else(|| default.to_owned());
    let auth = match kind {
        "noauth" => return Ok(()),
        "bearer" => Auth::Bearer(expand(&settings.token)?),
        "basic" | "digest" => {
            let login = Basic {
                username: expand(&settings.username)?,
                password: expand(&settings.password)?,
            };
            if kind == "basic" { Auth::Basic(login) } else { Auth::Digest(login) }
        }
        "oauth2" if settings.grant_type == "client_credentials" => {
            Auth::Oauth2(settings.to_client(variables, draft)?)
        }
        "oauth2" => {
            let token = expand(settings.access_token.as_deref().unwrap_or("{{accessToken}}"))?;
            let prefix = expand(settings.token_prefix())?;
            draft.notes.extend((!token.contains("{{")).then_some(STATIC_TOKEN_NOTE));
            if settings.add_token_to == "queryParams" {
                remove_header(step, "Authorization");
                append_query(step.url.get_or_insert_default(), "access_token", &token);
                return Ok(());
            }
            if prefix != "Bearer" {
                set_header(step, "Authorization", format!("{prefix} {token}").trim());
                return Ok(());
            }
            Auth::Bearer(token)
        }
        "awsv4" => Auth::AwsSigv4(AwsSigv4 {
            access_key_id: expand(&settings.access_key)?,
            secret_access_key: expand(&settings.secret_key)?,
            session_token: non_empty(expand(&settings.session_token)?),
            region: or_default(expand(&settings.region)?, "us-east-1"),
            service: or_default(expand(&settings.service)?, "execute-api"),
        }),
        "apikey" => {
            let name = expand(&settings.key)?;
            let value = expand(&settings.value)?;
            add_api_key(name, &value, &settings.key_location, step, draft);
            return Ok(());
        }
        other => return Err(format!("`{other}` authentication is not supported")),
    };

    match auth {
        // Omit the header if the bearer token is empty, as Postman does.
        Auth::Bearer(token) if token.is_empty() => {}
        // A token with `{` refers to a variable or secret, whose value isn't known yet.
        Auth::Bearer(token) if !token.contains('{') && !Auth::is_rfc6750_token(&token) => {
            set_header(step, "Authorization", &format!("Bearer {token}"));
        }
        auth => {
            remove_header(step, "Authorization");
            step.auth = Some(auth);
        }
    }
    Ok(())
}

fn add_api_key(name: String, value: &str, location: &str, step: &mut FlowStep, draft: &mut Draft) {
    if name.is_empty() {
        return;
    }

    let is_stored = !value.is_empty() && !value.starts_with("{{");
    if location == "query" {
        if is_stored {
            pause_if_visible(&name, draft);
        }
        append_query(step.url.get_or_insert_default(), &name, value);
    } else {
        if is_stored && !is_secret(&name) {
            draft.warnings.push(format!(
                "viewers can read the API key in the `{name}` header, unless it is a named secret"
            ));
        }
        set_header(step, &name, value);
    }
    draft.key_names.insert(name);
}

/// Pauses the monitor if its query would reveal a secret variable. A variable passed with `--value`
/// isn't necessarily secret.
pub(super) fn check_query_secrets(step: &FlowStep, variables: &Variables<'_>, draft: &mut Draft) {
    let Some((_, query)) = step.url.as_deref().and_then(|url| url.split_once('?')) else { return };
    for (name, value) in query.split('&').filter_map(|pair| pair.split_once('=')) {
        let is_secret = draft.secrets.iter().any(|(variable, placeholder)| {
            value.contains(placeholder) && !variables.is_override_value(&format!("${{{variable}}}"))
        });
        if is_secret {
            pause_if_visible(name, draft);
        }
    }
}

/// Pauses the monitor unless the control plane masks the query parameter, which it decides by name.
fn pause_if_visible(parameter: &str, draft: &mut Draft) {
    if redact_target(&format!("https://example.com/?{parameter}=sample")).ends_with("=sample") {
        draft.pause(&format!(
            "masking the query parameter `{parameter}`: viewers and alerts would see its value. \
             Before you apply, store the value as a secret, replace it with \
             `{{{{secret.NAME}}}}` and remove `enabled: false`"
        ));
    }
}

impl Settings {
    fn token_prefix(&self) -> &str {
        self.header_prefix.as_deref().map_or("Bearer", str::trim)
    }

    fn to_client(
        &self,
        variables: &mut Variables<'_>,
        draft: &mut Draft,
    ) -> Result<Oauth2, String> {
        if self.token_prefix() != "Bearer" || self.add_token_to == "queryParams" {
            draft
                .pause("`headerPrefix` and `addTokenTo`: renewed tokens are sent as bearer tokens");
        }
        let mut audiences = match &self.audience {
            Value::Object(by_id) => by_id.values().map(string_or_empty).collect(),
            single => vec![string_or_empty(single)],
        };
        for parameter in &self.token_request_params {
            match (parameter.key.as_str(), parameter.send_as.as_deref()) {
                (key, _) if key.is_empty() || parameter.enabled == Some(false) => {}
                ("audience", None | Some("request_body")) => {
                    audiences.push(parameter.value.clone())
                }
                (key, _) => draft.pause(&format!("`{key}` in `tokenRequestParams`")),
            }
        }
        audiences.retain(|audience| !audience.is_empty());
        audiences.dedup();
        if audiences.len() > 1 {
            draft.pause("more than one OAuth 2.0 `audience`");
        }

        Ok(Oauth2 {
            client_id: variables.expand_field(&self.client_id, true, draft)?,
            client_secret: variables.expand_field(&self.client_secret, true, draft)?,
            scopes: variables
                .expand_field(&self.scope, true, draft)?
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
            audience: audiences.first().map(|text| variables.expand(text, draft)).transpose()?,
            token_url: variables.expand(&self.access_token_url, draft)?,
        })
    }
}
