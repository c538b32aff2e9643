//! `http.auth`: the credentials of a request.

use crate::json::trimmed;
use crate::placeholders::filled;
use serde::{Deserialize, Deserializer, Serialize};

/// Credentials of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Auth {
    /// RFC 7617.
    Basic(Basic),
    /// RFC 6750, with the token.
    Bearer(String),
    /// RFC 7616.
    Digest(Basic),
    /// A token that the agent fetches with client credentials (RFC 6749, section 4.4).
    Oauth2(Oauth2),
    /// AWS Signature Version 4.
    AwsSigv4(AwsSigv4),
}

impl Auth {
    /// The texts in which a step of a flow may use values of earlier steps.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let (first, second) = match self {
            Self::Basic(login) => (Some(&login.username), Some(&login.password)),
            Self::Bearer(token) => (Some(token), None),
            _ => (None, None),
        };
        first.into_iter().chain(second).map(String::as_str)
    }

    /// Replaces each `{{name}}` in [`Self::texts`] by its `value`.
    #[must_use]
    pub fn filled(&self, value: impl Fn(&str) -> String) -> Self {
        match self {
            Self::Basic(login) => Self::Basic(Basic {
                username: filled(&login.username, &value),
                password: filled(&login.password, &value),
            }),
            Self::Bearer(token) => Self::Bearer(filled(token, value)),
            other => other.clone(),
        }
    }
}

/// A user and a password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Basic {
    pub username: String,
    pub password: String,
}

/// A client of a token server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Oauth2 {
    #[serde(deserialize_with = "trimmed")]
    pub token_url: String,
    #[serde(deserialize_with = "trimmed")]
    pub client_id: String,
    pub client_secret: String,
    /// A list, or one text with spaces between them.
    #[serde(default, deserialize_with = "scopes", skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    /// The API that the token is for, if the provider asks for that.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub audience: Option<String>,
}

/// The keys of an AWS user, and what they sign for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AwsSigv4 {
    #[serde(deserialize_with = "trimmed")]
    pub access_key_id: String,
    #[serde(deserialize_with = "trimmed")]
    pub secret_access_key: String,
    /// Only temporary keys have one.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub session_token: Option<String>,
    /// For example `eu-west-1`.
    #[serde(deserialize_with = "trimmed")]
    pub region: String,
    /// For example `execute-api`, `lambda` or `s3`.
    #[serde(deserialize_with = "trimmed")]
    pub service: String,
}

fn scopes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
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
