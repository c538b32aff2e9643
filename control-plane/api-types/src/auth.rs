//! Signing in, and the account that is signed in.

use crate::Word;
use hyperverge_control_core::people::Role;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// E-mail and password.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Credentials {
    #[cfg_attr(
        feature = "openapi",
        schema(format = "email", max_length = 254, example = "ann@example.com")
    )]
    pub email: String,
    /// At least 8 characters, and at most 1024 bytes.
    #[cfg_attr(feature = "openapi", schema(format = Password, min_length = 8, max_length = 1024))]
    pub password: String,
    /// For browsers: `true` returns the refresh token as a cookie, which scripts cannot read, and
    /// not in the answer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cookie: bool,
    /// Needed for accounts with a second factor: the six digits of the authenticator, or a recovery
    /// code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// Needed to register at an installation on one host: the code in the address that it printed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup_code: Option<String>,
}
debug_without_fields!(Credentials);

/// The two tokens of a session.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TokenPair {
    /// The same as `access_token`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub token: String,
    /// Send it as `Authorization: Bearer …`.
    pub access_token: String,
    /// Send it to `POST /auth/refresh` to get new tokens. It works once. Empty if it is in a
    /// cookie.
    pub refresh_token: String,
    #[cfg_attr(feature = "openapi", schema(example = "Bearer"))]
    pub token_type: String,
    /// Seconds until the access token expires.
    pub expires_in: u64,
}
debug_without_fields!(TokenPair);

/// The refresh token.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RefreshRequest {
    /// Leave it out if the browser has it in a cookie.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refresh_token: Option<String>,
}
debug_without_fields!(RefreshRequest);

/// Your account, or your API token.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Me))]
pub struct Account {
    pub id: Uuid,
    /// Empty for an API token.
    pub email: String,
    /// The name of the API token. Null for a person.
    pub token: Option<String>,
    /// Whether you need a code of an authenticator to sign in.
    pub second_factor: bool,
    /// Whether your account has a password. One that the sign-in provider created has none.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub has_password: bool,
    /// The name of your organisation's sign-in provider. Null if it has none.
    pub provider: Option<String>,
    /// Whether your account is linked to that provider.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub linked: bool,
    #[cfg_attr(feature = "openapi", schema(value_type = Role, example = "admin"))]
    pub role: Word<Role>,
    pub organisation: Organisation,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Organisation {
    pub id: Uuid,
    pub name: String,
}

/// The new name of an organisation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct OrganisationChange {
    #[cfg_attr(
        feature = "openapi",
        schema(example = "Example Store", min_length = 1, max_length = 100)
    )]
    pub name: String,
}
