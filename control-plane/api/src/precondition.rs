//! Optimistic concurrency control with `ETag` and `If-Match`.
//!
//! The tag is the row's revision. Without `If-Match`, the last write wins.
//!
//! Every resource starts at revision 1, so the tag also contains the resource's ID if another
//! resource has had the same name.

use super::{Api, Problem};
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use http::HeaderValue;
use http::header::{CONTENT_TYPE, ETAG, IF_MATCH};
use http::request::Parts;
use serde::Serialize;
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// The version of a resource that an `ETag` identifies.
#[derive(Clone, Copy)]
pub(crate) struct Version {
    pub revision: i64,
    /// Set if the resource's name has been reused.
    pub id: Option<Uuid>,
}

impl From<i64> for Version {
    fn from(revision: i64) -> Self {
        Self { revision, id: None }
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.revision)?;
        self.id.map_or(Ok(()), |id| write!(f, "-{}", id.simple()))
    }
}

/// The tags in the `If-Match` header, or `None` if it is absent.
#[derive(Debug, Clone, utoipa::IntoParams)]
#[into_params(names("If-Match"), parameter_in = Header)]
pub struct IfMatch(
    /// The `ETag` from a previous response. The request fails with HTTP 412 if the resource has
    /// been modified since then.
    #[param(value_type = Option<String>, nullable = true)]
    Option<Vec<String>>,
);

impl IfMatch {
    /// Fails with HTTP 412 if the header is present and does not match `revision`.
    pub fn require(&self, revision: i64) -> Result<(), Problem> {
        let Some(tags) = &self.0 else { return Ok(()) };
        let revisions: Vec<i64> = tags.iter().filter_map(|tag| parse_revision(tag)).collect();
        if tags.iter().any(|tag| tag == "*") || revisions.contains(&revision) {
            return Ok(());
        }
        if revisions.is_empty() {
            let detail =
                format!("If-Match must contain the resource's ETag, such as \"{revision}\"");
            return Err(Problem::precondition_failed(detail));
        }
        Err(Problem::stale_revision(revision))
    }

    /// Like [`Self::require`], but also fails if the tag may come from another resource that had
    /// the same name.
    pub(crate) fn require_version(&self, version: Version) -> Result<(), Problem> {
        self.require(version.revision)?;
        let (Some(tags), Some(_)) = (&self.0, version.id) else { return Ok(()) };
        let prefix = version.to_string();
        if tags.iter().any(|tag| tag == "*" || tag.starts_with(&prefix)) {
            return Ok(());
        }
        Err(Problem::precondition_failed(
            "another resource has had this name, and If-Match may refer to that resource; reload \
             this resource and send its whole ETag, or use its ID in the URL",
        ))
    }
}

impl FromRequestParts<Api> for IfMatch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Api) -> Result<Self, Problem> {
        let Some(value) = parts.headers.get(IF_MATCH) else { return Ok(Self(None)) };
        let text = value
            .to_str()
            .map_err(|_| Problem::malformed("the If-Match header contains invalid characters"))?;
        Ok(Self(Some(split_etags(text).map(str::to_owned).collect())))
    }
}

/// Splits a list of entity tags, removing the quotes and the `W/` prefix that compression adds.
fn split_etags(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(|tag| tag.trim().trim_start_matches("W/").trim_matches('"'))
}

/// Returns `true` if any of the `If-None-Match` values matches `tag`.
pub(super) fn matches_any_etag(values: &[HeaderValue], tag: &HeaderValue) -> bool {
    let current_etag = tag.to_str().ok().and_then(|tag| split_etags(tag).next());
    let mut client_tags =
        values.iter().filter_map(|value| value.to_str().ok()).flat_map(split_etags);
    client_tags.any(|tag| tag == "*" || Some(tag) == current_etag)
}

/// Extracts the revision from a tag created by [`etag`] or [`versioned_response`].
fn parse_revision(tag: &str) -> Option<i64> {
    tag.split('-').next()?.parse().ok()
}

/// Returns the `ETag` for `version`.
pub(crate) fn etag(version: Version) -> HeaderValue {
    HeaderValue::from_str(&format!("\"{version}\""))
        .unwrap_or_else(|_| HeaderValue::from_static("\"\""))
}

/// Builds the response to a `GET` request for a resource.
///
/// If the body can change without a new revision, the `ETag` also contains its hash, for the sake
/// of `If-None-Match`. `If-Match` ignores the hash.
pub(crate) fn versioned_response(
    body: &impl Serialize,
    version: impl Into<Version>,
    has_live_state: bool,
) -> Result<Response, Problem> {
    let json = serde_json::to_string(body).map_err(Problem::internal)?;
    let suffix =
        if has_live_state { format!("-{:x}", content_revision(&json)) } else { String::new() };
    let tag = format!("\"{}{suffix}\"", version.into());
    Ok(([(ETAG, tag.as_str()), (CONTENT_TYPE, "application/json")], json).into_response())
}

/// Hashes `content` to a positive number. This serves as the revision of a resource that has a
/// single editable field and no revision column.
pub(crate) fn content_revision(content: &str) -> i64 {
    Sha256::digest(content)[..7].iter().fold(0, |hash, byte| hash << 8 | i64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn if_match_accepts_only_current_revision() {
        let if_match = |text: &str| IfMatch(Some(split_etags(text).map(str::to_owned).collect()));
        assert!(IfMatch(None).require(3).is_ok());
        assert!(if_match("\"3\"").require(3).is_ok() && if_match("*").require(3).is_ok());
        for matching_header in ["3", "W/\"3\"", "\"2\", \"3\"", "\"3-down\""] {
            assert!(if_match(matching_header).require(3).is_ok(), "{matching_header}");
        }
        for mismatching_header in ["\"2\"", "33", "abc", "\"\"", "-3"] {
            assert!(if_match(mismatching_header).require(3).is_err(), "{mismatching_header}");
        }
    }
}
