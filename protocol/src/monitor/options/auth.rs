//! Request credentials (`http.auth`).

use crate::json::trimmed;
use crate::placeholders::expand_template;
use serde::{Deserialize, Deserializer, Serialize};

/// The authentication method and credentials for a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Auth {
    /// HTTP Basic authentication (RFC 7617).
    Basic(Basic),
    /// A bearer token (RFC 6750).
    Bearer(String),
    /// HTTP Digest authentication (RFC 7616).
    Digest(Basic),
    /// An OAuth 2.0 token that the agent obtains with the client credentials grant (RFC 6749,
    /// section 4.4).
    Oauth2(Oauth2),
    /// AWS Signature Version 4.
    AwsSigv4(AwsSigv4),
}

impl Auth {
    /// Returns `true` if [`Auth::Bearer`] accepts `token`: any visible ASCII, except for `{{` and
    /// `${`, which indicate a placeholder or variable that wasn't expanded.
    pub(crate) fn is_valid_bearer_token(token: &str) -> bool {
        (1..=crate::limits::MAX_CREDENTIAL_BYTES).contains(&token.len())
            && token.bytes().all(|byte| byte.is_ascii_graphic())
            && !token.contains("{{")
            && !token.contains("${")
    }

    /// Returns `true` if `token` matches the `b64token` grammar (RFC 6750, section 2.1). Every
    /// supported agent accepts such a token, whereas others need a capability.
    pub fn is_rfc6750_token(token: &str) -> bool {
        (1..=crate::limits::MAX_CREDENTIAL_BYTES).contains(&token.len())
            && token.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._~+/=".contains(&b))
    }

    /// Returns the strings that may contain placeholders for values captured by earlier flow steps.
    pub fn templates(&self) -> impl Iterator<Item = &str> {
        let (first, second) = match self {
            Self::Basic(login) => (Some(&login.username), Some(&login.password)),
            Self::Bearer(token) => (Some(token), None),
            _ => (None, None),
        };
        first.into_iter().chain(second).map(String::as_str)
    }

    /// Returns a copy with each `{{name}}` in [`Self::templates`] replaced by `lookup(name)`.
    #[must_use]
    pub fn expand_placeholders(&self, lookup: impl Fn(&str) -> String) -> Self {
        match self {
            Self::Basic(login) => Self::Basic(Basic {
                username: expand_template(&login.username, &lookup),
                password: expand_template(&login.password, &lookup),
            }),
            Self::Bearer(token) => Self::Bearer(expand_template(token, lookup)),
            other => other.clone(),
        }
    }
}

/// A user name and password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Basic {
    pub username: String,
    pub password: String,
}

/// OAuth 2.0 client credentials.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Oauth2 {
    #[serde(deserialize_with = "trimmed")]
    pub token_url: String,
    #[serde(deserialize_with = "trimmed")]
    pub client_id: String,
    pub client_secret: String,
    /// The scopes to request, as a list or a space-separated string.
    #[serde(
        default,
        deserialize_with = "deserialize_scopes",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub scopes: Vec<String>,
    /// The API that the token is intended for. Required by some providers.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub audience: Option<String>,
}

/// AWS credentials, and the region and service to sign requests for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AwsSigv4 {
    #[serde(deserialize_with = "trimmed")]
    pub access_key_id: String,
    #[serde(deserialize_with = "trimmed")]
    pub secret_access_key: String,
    /// The session token. Required only for temporary credentials.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub session_token: Option<String>,
    /// The AWS region, for example `eu-west-1`.
    #[serde(deserialize_with = "trimmed")]
    pub region: String,
    /// The AWS service, for example `execute-api`, `lambda` or `s3`.
    #[serde(deserialize_with = "trimmed")]
    pub service: String,
}

fn deserialize_scopes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "must be a list of scopes")]
    enum Scopes {
        Text(String),
        List(Vec<String>),
    }

    let text = match Scopes::deserialize(deserializer)? {
        Scopes::Text(text) => text,
        Scopes::List(list) => list.join(" "),
    };
    Ok(text.split_whitespace().map(str::to_owned).collect())
}
