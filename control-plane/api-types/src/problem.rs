//! The body of an error.

use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// An error (RFC 9457).
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Problem))]
pub struct ProblemBody {
    /// The kind of error, such as `urn:hyperverge:problem:invalid`.
    #[serde(rename = "type")]
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub kind: String,
    /// The kind of error in words.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub title: String,
    /// The HTTP status.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub status: u16,
    /// What happened this time.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub detail: String,
    /// The id of the request, which the server's log and the header `X-Request-Id` have too.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub instance: String,
    /// The first 100 wrong fields, each with the rule that it breaks.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub errors: Vec<FieldProblem>,
}
