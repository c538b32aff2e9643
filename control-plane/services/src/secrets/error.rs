//! Errors from reading a secret from a secret manager.

use crate::limits::SECRET_READ_TIMEOUT;
use http::StatusCode;
use hyperverge_control_core::secrets::named::SecretValueError;
use hyperverge_control_core::secrets::source::SelectKeyError;
use hyperverge_protocol::egress::UrlError;
use std::error::Error;
use std::sync::Arc;

/// The reason a secret couldn't be read. The message never contains the secret's value.
#[derive(Debug, Clone, thiserror::Error)]
pub enum SecretReadError {
    #[error(
        "this path is not allowed for your organisation; ask your operator to add it to \
         `[secrets] allow`, with your organisation's ID"
    )]
    NotAllowed,
    #[error("the secret manager is not configured; ask your operator to set {0} in `[secrets]`")]
    MissingSettings(&'static str),
    #[error("timed out after {}s", SECRET_READ_TIMEOUT.as_secs())]
    Timeout,
    #[error("the secret's value {0}")]
    InvalidValue(SecretValueError),
    #[error(transparent)]
    SelectKey(SelectKeyError),
    #[error("{setting}: {error}")]
    TokenFile { setting: &'static str, error: Box<Self> },
    #[error("failed to build the request: {0}")]
    InvalidRequest(Arc<http::Error>),
    #[error("aws_url {0}")]
    InvalidAwsUrl(UrlError),
    #[error("{service} returned HTTP {}", format!("{status} {code}").trim_end())]
    AwsStatus { service: &'static str, status: StatusCode, code: String },
    #[error("the secret has no SecretString; binary secrets are not supported")]
    MissingSecretString,
    #[error("Vault returned HTTP {status}{advice}")]
    VaultStatus { status: StatusCode, advice: &'static str },
    #[error("the response is not a Vault secret; check vault_url and the path")]
    InvalidVaultResponse,
    #[error("internal error while reading the secret")]
    ThreadPanicked,
    #[error(transparent)]
    Io(Arc<dyn Error + Send + Sync>),
}

impl SecretReadError {
    /// Wraps a file system, network or TLS error.
    pub(super) fn io(error: impl Error + Send + Sync + 'static) -> Self {
        Self::Io(Arc::new(error))
    }

    /// Attributes this error to the token file that `setting` specifies.
    pub(super) fn in_token_file(self, setting: &'static str) -> Self {
        Self::TokenFile { setting, error: Box::new(self) }
    }
}
