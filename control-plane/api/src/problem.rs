//! Converts errors to HTTP answers (RFC 9457).
//!
//! Handlers return a [`Problem`]. The log gets its internal cause with the id of the request, and
//! the client never sees it. `exchange` writes the body, because it knows the id of the request.
//! Until then, the extensions of the response hold the problem.
//!
//! | status | type (after `urn:hyperverge:problem:`) | the client should |
//! |---|---|---|
//! | 400 | `malformed` | send what the documentation shows |
//! | 401 | `unauthenticated` | sign in, or refresh the access token |
//! | 403 | `forbidden` | use an account with the role that `detail` names |
//! | 404 | `not-found` | check the path and the id; resources of other organisations are not found |
//! | 405 | `method-not-allowed` | use a method from `Allow` |
//! | 408 | `timed-out` | send the body faster, or a smaller one |
//! | 409 | `conflict` | read the present state and decide |
//! | 410 | `gone` | send the request without the value that is too old |
//! | 412 | `precondition-failed` | read the resource again, change it, and send the new `ETag` |
//! | 413 | `too-large` | send a smaller body |
//! | 415 | `unsupported-media-type` | send JSON with `Content-Type: application/json` |
//! | 422 | `invalid` | correct the fields in `errors` |
//! | 429 | `too-many-requests` | wait `Retry-After` seconds |
//! | 500 | `internal` | report it with the `instance` |
//! | 503 | `unavailable` | try again after `Retry-After` seconds |

use crate::limits::{ERROR_NAME_CHARS, ERRORS_LISTED};
use axum::response::{IntoResponse, Response};
use http::header::{CONTENT_TYPE, RETRY_AFTER, WWW_AUTHENTICATE};
use http::{HeaderValue, StatusCode};
use hyperverge_api_types::ProblemBody;
use hyperverge_control_store::StoreError;
use hyperverge_protocol::problem::FieldProblem;
use std::sync::Arc;
use std::time::Duration;

/// An error, and the answer to the client.
#[derive(Debug, Clone)]
pub struct Problem {
    status: StatusCode,
    detail: String,
    errors: Vec<FieldProblem>,
    retry_after: Option<Duration>,
    source: Option<Arc<dyn std::error::Error + Send + Sync>>,
}

impl Problem {
    fn new(status: StatusCode, detail: impl Into<String>) -> Self {
        Self { status, detail: detail.into(), errors: Vec::new(), retry_after: None, source: None }
    }

    /// 400: a request that cannot be read.
    pub fn malformed(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, detail)
    }

    /// 422: fields that break rules. It lists the first ones, and counts all.
    pub fn invalid(all: Vec<FieldProblem>) -> Self {
        let short = |one: &FieldProblem| FieldProblem {
            field: shortened(&one.field),
            rule: one.rule.clone(),
        };
        let errors: Vec<_> = all.iter().take(ERRORS_LISTED).map(short).collect();
        let detail = match errors.first() {
            Some(first) if errors.len() == 1 => first.to_string().trim().to_owned(),
            Some(first) => format!("{} (and {} more)", first.to_string().trim(), all.len() - 1),
            None => "the request is not valid".to_owned(),
        };
        Self { errors, ..Self::new(StatusCode::UNPROCESSABLE_ENTITY, detail) }
    }

    /// 422: one field that breaks a rule.
    pub fn field(field: impl AsRef<str>, rule: impl Into<String>) -> Self {
        Self::invalid(vec![FieldProblem::new(field, rule)])
    }

    /// 401.
    pub fn unauthenticated(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, detail)
    }

    /// 401 with the field that the client must add or correct.
    pub fn unauthenticated_field(field: &str, rule: &str) -> Self {
        Self { status: StatusCode::UNAUTHORIZED, ..Self::field(field, rule) }
    }

    /// 403.
    pub fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, detail)
    }

    /// 403 with the field that needs another role.
    pub fn forbidden_field(problem: FieldProblem) -> Self {
        Self { status: StatusCode::FORBIDDEN, ..Self::invalid(vec![problem]) }
    }

    /// 404: the caller's organisation has no such `thing`.
    pub fn not_found(thing: &str) -> Self {
        Self::new(StatusCode::NOT_FOUND, format!("there is no such {thing}"))
    }

    /// 408: the client took too long to send its request.
    pub fn timed_out(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::REQUEST_TIMEOUT, detail)
    }

    /// 409.
    pub fn conflict(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, detail)
    }

    /// 409 with the field whose value is taken.
    pub fn taken(field: &str, rule: impl Into<String>) -> Self {
        Self { status: StatusCode::CONFLICT, ..Self::field(field, rule) }
    }

    /// 410.
    pub fn gone(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::GONE, detail)
    }

    /// 412.
    pub fn precondition_failed(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::PRECONDITION_FAILED, detail)
    }

    /// 413.
    pub fn too_large(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, detail)
    }

    /// 415.
    pub fn unsupported_media_type(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail)
    }

    /// 429 after too many attempts.
    pub fn too_many_requests(wait: Duration) -> Self {
        Self::limited("too many attempts", wait)
    }

    /// 429 for another cause.
    pub(super) fn limited(cause: &str, wait: Duration) -> Self {
        let detail = match whole_seconds(wait) {
            1 => format!("{cause}; try again in 1 second"),
            seconds => format!("{cause}; try again in {seconds} seconds"),
        };
        Self { retry_after: Some(wait), ..Self::new(StatusCode::TOO_MANY_REQUESTS, detail) }
    }

    /// 503: a retry may succeed.
    pub fn unavailable(detail: impl Into<String>) -> Self {
        let retry_after = Some(Duration::from_secs(1));
        Self { retry_after, ..Self::new(StatusCode::SERVICE_UNAVAILABLE, detail) }
    }

    /// 500: the log gets `source`, and the client does not.
    pub fn internal(source: impl std::error::Error + Send + Sync + 'static) -> Self {
        let detail = "an internal error; the server's log has the details under this instance";
        let source: Arc<dyn std::error::Error + Send + Sync> = Arc::new(source);
        Self { source: Some(source), ..Self::new(StatusCode::INTERNAL_SERVER_ERROR, detail) }
    }

    /// The problem for a status without a body, which comes from the router or a layer.
    pub(super) fn from_status(status: StatusCode) -> Self {
        let detail = match status {
            StatusCode::NOT_FOUND => "there is nothing at this path",
            StatusCode::METHOD_NOT_ALLOWED => {
                "this path does not support this method; the header Allow lists those that it does"
            }
            StatusCode::SERVICE_UNAVAILABLE => "the request took too long and was cancelled",
            StatusCode::INTERNAL_SERVER_ERROR => {
                "an internal error; the server's log has the details under this instance"
            }
            _ => status.canonical_reason().unwrap_or("the request was refused"),
        };
        Self::new(status, detail)
    }

    /// The wrong fields with their rules. An error that concerns no field has an empty one. `Err`
    /// for server errors.
    pub fn into_errors(self) -> Result<Vec<FieldProblem>, Self> {
        match self.status.is_client_error() {
            true if self.errors.is_empty() => Ok(vec![FieldProblem::new("", self.detail)]),
            true => Ok(self.errors),
            false => Err(self),
        }
    }

    /// The internal error with its causes, for the log.
    pub(super) fn causes(&self) -> Option<String> {
        let mut next: Option<&dyn std::error::Error> = Some(self.source.as_deref()?);
        let mut causes = Vec::new();
        while let Some(error) = next {
            causes.push(error.to_string());
            next = error.source();
        }
        Some(causes.join(": "))
    }

    /// The answer's body.
    pub(super) fn body(&self, instance: &str) -> ProblemBody {
        let (kind, title) = describe(self.status);
        ProblemBody {
            kind: format!("urn:hyperverge:problem:{kind}"),
            title: title.to_owned(),
            status: self.status.as_u16(),
            detail: self.detail.clone(),
            instance: instance.to_owned(),
            errors: self.errors.clone(),
        }
    }
}

/// The start of a name, as much as an error repeats.
pub(super) fn shortened(name: &str) -> String {
    name.chars().take(ERROR_NAME_CHARS).collect()
}

/// The seconds for `Retry-After`, rounded up, and at least 1.
fn whole_seconds(wait: Duration) -> u128 {
    wait.as_millis().div_ceil(1_000).max(1)
}

fn describe(status: StatusCode) -> (&'static str, &'static str) {
    match status.as_u16() {
        401 => ("unauthenticated", "You are not signed in"),
        403 => ("forbidden", "You may not do this"),
        404 => ("not-found", "Not found"),
        405 => ("method-not-allowed", "Method not allowed"),
        408 => ("timed-out", "The request took too long to arrive"),
        409 => ("conflict", "Conflict with the present state"),
        410 => ("gone", "Not available any more"),
        412 => ("precondition-failed", "It has changed since you read it"),
        413 => ("too-large", "The request is too large"),
        415 => ("unsupported-media-type", "Unsupported media type"),
        422 => ("invalid", "The request breaks a rule"),
        429 => ("too-many-requests", "Too many requests"),
        503 => ("unavailable", "Unavailable for the moment"),
        500..=599 => ("internal", "Internal error"),
        _ => ("malformed", "The request cannot be understood"),
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let mut response = self.status.into_response();
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if let Some(wait) = self.retry_after
            && let Ok(value) = HeaderValue::from_str(&whole_seconds(wait).to_string())
        {
            headers.insert(RETRY_AFTER, value);
        }
        if self.status == StatusCode::UNAUTHORIZED {
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response.extensions_mut().insert(self);
        response
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        let problem = if let StoreError::Nul = error {
            return Self::field("", "a text must not contain the character U+0000");
        } else if error.is_transient() {
            Self::unavailable("another change happened at the same time; try again")
        } else if error.is_unavailable() {
            Self::unavailable("the database is not available; try again")
        } else {
            return Self::internal(error);
        };
        Self { source: Some(Arc::new(error)), ..problem }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_error_is_logged_and_not_shown() {
        let inner = std::io::Error::other("password=hunter2");
        let problem = Problem::internal(inner);
        assert!(problem.causes().expect("a cause").contains("hunter2"));
        let body = serde_json::to_string(&problem.body("r-1")).expect("serialises");
        assert!(!body.contains("hunter2") && body.contains("r-1"), "{body}");
    }

    #[test]
    fn a_database_that_is_away_is_no_internal_error_and_is_not_described() {
        let away = StoreError::NoServer("10.0.0.5:5432: Connection refused".into());
        let problem = Problem::from(away);
        assert_eq!(problem.status, StatusCode::SERVICE_UNAVAILABLE);
        let body = serde_json::to_string(&problem.body("r-1")).expect("serialises");
        assert!(!body.contains("10.0.0.5"), "{body}");
    }

    #[test]
    fn a_wait_is_never_zero_seconds() {
        for (wait, header, words) in [(3, "1", "in 1 second"), (11_001, "12", "in 12 seconds")] {
            let problem = Problem::too_many_requests(Duration::from_millis(wait));
            assert!(problem.detail.ends_with(words), "{}", problem.detail);
            assert_eq!(problem.into_response().headers()[RETRY_AFTER], header);
        }
    }
}
