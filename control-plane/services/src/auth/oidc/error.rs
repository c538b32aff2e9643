//! Errors from communicating with an OpenID Connect provider.

use crate::notify::FetchError;
use http::StatusCode;
use openidconnect::ConfigurationError;

/// The reason a request to the provider failed, or its response was rejected.
///
/// The string payloads contain the OIDC library's error together with all of its causes.
#[derive(Debug, thiserror::Error)]
pub enum OidcError {
    #[error("the sign-in provider: {0}")]
    Discovery(String),
    #[error("{0}")]
    TokenRequest(String),
    #[error("{0}")]
    InvalidIdToken(String),
    #[error("the sign-in provider sent no ID token")]
    MissingIdToken,
    #[error("the ID token has several audiences, and its `azp` is not our client")]
    WrongAuthorizedParty,
    #[error("the ID token has no usable `sub`")]
    InvalidSubject,
    #[error("the ID token describes another subject")]
    IdTokenSubjectMismatch,
    #[error("its answer is not JSON; turn off signed UserInfo")]
    UserInfoNotJson,
    #[error("it describes another subject")]
    UserInfoSubjectMismatch,
    #[error("it answered {0}")]
    UserInfoStatus(StatusCode),
    #[error(transparent)]
    Configuration(#[from] ConfigurationError),
    #[error(transparent)]
    InvalidRequest(#[from] http::Error),
    #[error(transparent)]
    Fetch(#[from] FetchError),
}
