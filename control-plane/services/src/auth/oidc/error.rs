//! Errors from communicating with an OpenID Connect provider.

use crate::notify::FetchError;
use http::StatusCode;
use openidconnect::ConfigurationError;

/// The reason a request to the provider failed, or its response was rejected.
///
/// The string payloads contain the OIDC library's error together with all of its causes.
#[derive(Debug, thiserror::Error)]
pub enum OidcError {
    #[error("SSO provider error: {0}")]
    Discovery(String),
    #[error("{0}")]
    TokenRequest(String),
    #[error("{message}")]
    CodeRejected { code: String, message: String },
    #[error("{0}")]
    InvalidIdToken(String),
    #[error("the SSO provider did not return an ID token")]
    MissingIdToken,
    #[error(
        "the ID token has multiple audiences, and its `azp` claim does not match the client ID"
    )]
    WrongAuthorizedParty,
    #[error("the ID token has no valid `sub` claim")]
    InvalidSubject,
    #[error("the ID token's `sub` claim does not match the linked user")]
    IdTokenSubjectMismatch,
    #[error("the UserInfo response is not JSON; disable signed UserInfo responses")]
    UserInfoNotJson,
    #[error("the UserInfo `sub` claim does not match the ID token")]
    UserInfoSubjectMismatch,
    #[error("the UserInfo endpoint returned HTTP {0}")]
    UserInfoStatus(StatusCode),
    #[error(transparent)]
    Configuration(#[from] ConfigurationError),
    #[error(transparent)]
    InvalidRequest(#[from] http::Error),
    #[error(transparent)]
    Fetch(#[from] FetchError),
}
