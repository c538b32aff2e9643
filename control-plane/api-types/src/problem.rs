//! The body of an error response.

use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// An error response in the problem details format (RFC 9457).
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Problem))]
pub struct ProblemBody {
    /// The error type, such as `urn:hyperverge:problem:invalid`.
    #[serde(rename = "type")]
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub kind: String,
    /// A human-readable summary of the error type.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub title: String,
    /// The HTTP status.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub status: u16,
    /// An explanation specific to this occurrence of the error.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub detail: String,
    /// The request ID, which also appears in the server log and the `X-Request-Id` header.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub instance: String,
    /// Validation errors for up to 100 fields.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub errors: Vec<FieldProblem>,
}
