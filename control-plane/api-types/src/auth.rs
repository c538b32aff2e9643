//! Authentication and the current account.

use crate::OpenEnum;
use hyperverge_control_core::people::Role;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Credentials for signing in or registering.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Credentials {
    #[cfg_attr(
        feature = "openapi",
        schema(format = "email", max_length = 254, example = "ann@example.com")
    )]
    pub email: String,
    /// The password, which must be at least 8 characters and at most 1024 bytes long.
    #[cfg_attr(feature = "openapi", schema(format = Password, min_length = 8, max_length = 1024))]
    pub password: String,
    /// If `true`, the refresh token is returned in a cookie that scripts cannot read, instead of in
    /// the response body. Intended for browsers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cookie: bool,
    /// A six-digit authenticator code or a recovery code. Required if the account uses two-factor
    /// authentication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The code from the setup URL printed by a single-host installation. Required to register on
    /// such an installation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup_code: Option<String>,
    /// The name of your organisation, shown in invitations and reports. Only used when registering.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = "Example Store", max_length = 100))]
    pub organisation: Option<String>,
}
debug_without_fields!(Credentials);

/// A session's access and refresh tokens.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TokenPair {
    /// An alias for `access_token`.
    pub token: String,
    /// The token to send in the `Authorization: Bearer …` header.
    pub access_token: String,
    /// A single-use token that you can exchange for new tokens at `POST /auth/refresh`. Empty if it
    /// was returned in a cookie.
    pub refresh_token: String,
    #[cfg_attr(feature = "openapi", schema(example = "Bearer"))]
    pub token_type: String,
    /// Seconds until the access token expires.
    pub expires_in: u64,
}
debug_without_fields!(TokenPair);

/// A request containing a refresh token.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct RefreshRequest {
    /// The refresh token. Omit it if the browser sends it in a cookie.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refresh_token: Option<String>,
}
debug_without_fields!(RefreshRequest);

/// The authenticated user or API token.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Me))]
pub struct Account {
    pub id: Uuid,
    /// Your email address. Empty for an API token.
    pub email: String,
    /// The name of the API token. Null for a user.
    pub token: Option<String>,
    /// Whether two-factor authentication is enabled for your account.
    pub second_factor: bool,
    /// Whether this session is limited to setting up two-factor authentication, because your
    /// organisation requires it.
    pub must_set_up_second_factor: bool,
    /// Whether your account has a password. Accounts created through SSO do not.
    pub has_password: bool,
    /// The name of your organisation's SSO provider. Null if SSO is not configured.
    pub provider: Option<String>,
    /// Whether your account is linked to the SSO provider.
    pub linked: bool,
    #[cfg_attr(feature = "openapi", schema(value_type = Role, example = "admin"))]
    pub role: OpenEnum<Role>,
    pub organisation: Organisation,
    /// Your teams. A viewer can change the resources that belong to these teams.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub teams: Vec<String>,
    /// Every team that has a user, invitation or API token. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub all_teams: Vec<String>,
    /// True for an owner who still has to store the generated backup passphrase.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub must_store_backup_passphrase: bool,
    /// True if this installation was restored with `--drill`, and so checks and sends nothing.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub drill: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Organisation {
    pub id: Uuid,
    pub name: String,
    /// Whether users who sign in with a password must use two-factor authentication.
    pub require_second_factor: bool,
}

/// A request to change an organisation. Omitted fields stay unchanged.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct OrganisationChange {
    #[cfg_attr(
        feature = "openapi",
        schema(example = "Example Store", min_length = 1, max_length = 100)
    )]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Whether users who sign in with a password must use two-factor authentication. Only an owner
    /// can change this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub require_second_factor: Option<bool>,
}
