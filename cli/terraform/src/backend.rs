//! What the provider needs from the CLI: its API client, and its rules for resource files.

use http::{Method, StatusCode};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::Value;

/// A kind of resource that `POST /apply` accepts.
#[derive(Debug, Clone, Copy)]
pub struct Kind {
    /// The name in `POST /apply`, such as `StatusPage`.
    pub name: &'static str,
    /// The collection's path, such as `status-pages`.
    pub path: &'static str,
}

/// A failed API request.
#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// The control plane rejected the request, and changed nothing.
    #[error("{detail}")]
    Rejected { status: StatusCode, detail: String, errors: Vec<FieldProblem> },
    /// There was no usable response, so the request may have taken effect.
    #[error("{0}")]
    Failed(String),
}

impl ApiError {
    pub(crate) fn has_status(&self, expected: StatusCode) -> bool {
        matches!(self, Self::Rejected { status, .. } if *status == expected)
    }
}

/// A client for one control plane. Paths are relative to `/api/v1`.
pub trait Backend: Sized + Send + Sync + 'static {
    /// Creates a client without sending a request. An empty argument is read from the environment.
    fn connect(url: &str, token: &str) -> anyhow::Result<Self>;

    fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> impl Future<Output = Result<Value, ApiError>> + Send;

    /// Returns the items of all pages of a list.
    fn list(&self, path: &str) -> impl Future<Output = Result<Vec<Value>, ApiError>> + Send;

    /// Validates a resource of `POST /apply` offline.
    fn validate(kind: Kind, resource: &Value) -> Vec<FieldProblem>;

    /// Removes a response's read-only fields and default values.
    fn minimal_settings(kind: Kind, response: Value) -> Value;

    /// Returns the form in which names are compared.
    fn normalise_name(kind: Kind, name: &str) -> String;
}
