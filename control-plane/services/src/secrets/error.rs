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
    #[error("the operator's `[secrets] allow` does not list this path for your organisation")]
    NotAllowed,
    #[error("the operator's `[secrets]` needs {0}")]
    MissingSettings(&'static str),
    #[error("no answer within {} s", SECRET_READ_TIMEOUT.as_secs())]
    Timeout,
    #[error("its value {0}")]
    InvalidValue(SecretValueError),
    #[error(transparent)]
    SelectKey(SelectKeyError),
    #[error("{setting}: {error}")]
    TokenFile { setting: &'static str, error: Box<Self> },
    #[error("no request: {0}")]
    InvalidRequest(Arc<http::Error>),
    #[error("aws_url {0}")]
    InvalidAwsUrl(UrlError),
    #[error("{service} answered {}", format!("{status} {code}").trim_end())]
    AwsStatus { service: &'static str, status: StatusCode, code: String },
    #[error("it has no SecretString")]
    MissingSecretString,
    #[error("Vault answered {status}{advice}")]
    VaultStatus { status: StatusCode, advice: &'static str },
    #[error("the answer is not a secret of Vault")]
    InvalidVaultResponse,
    #[error("the thread that reads it has ended")]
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
