//! Optimistic concurrency control with `ETag` and `If-Match`.
//!
//! The tag is the row's revision. Without `If-Match`, the last write wins.

use super::{Api, Problem};
use axum::extract::FromRequestParts;
use http::HeaderValue;
use http::header::IF_MATCH;
use http::request::Parts;
use sha2::{Digest, Sha256};

/// The tags in the `If-Match` header, or `None` if it is absent.
#[derive(Debug, Clone)]
pub struct IfMatch(Option<Vec<String>>);

impl IfMatch {
    /// Fails with HTTP 412 if the header is present and does not match `revision`.
    pub fn require(&self, revision: i64) -> Result<(), Problem> {
        let Some(tags) = &self.0 else { return Ok(()) };
        let revisions: Vec<i64> = tags.iter().filter_map(|tag| parse_revision(tag)).collect();
        if tags.iter().any(|tag| tag == "*") || revisions.contains(&revision) {
            return Ok(());
        }
        Err(Problem::precondition_failed(if revisions.is_empty() {
            format!("If-Match must be the ETag of what you read; the present one is \"{revision}\"")
        } else {
            format!("the present revision is {revision}")
        }))
    }
}

impl FromRequestParts<Api> for IfMatch {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Api) -> Result<Self, Problem> {
        let Some(value) = parts.headers.get(IF_MATCH) else { return Ok(Self(None)) };
        let text = value.to_str().map_err(|_| Problem::malformed("If-Match cannot be read"))?;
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

/// Extracts the revision from a tag created by [`etag`] or [`etag_with_state`].
fn parse_revision(tag: &str) -> Option<i64> {
    tag.split('-').next()?.parse().ok()
}

/// Returns the `ETag` for `revision`.
pub fn etag(revision: i64) -> HeaderValue {
    HeaderValue::from_str(&format!("\"{revision}\""))
        .unwrap_or_else(|_| HeaderValue::from_static("\"\""))
}

/// Returns an `ETag` that also covers `state`, which can change without a new revision. `If-Match`
/// compares only the revision.
pub fn etag_with_state(revision: i64, state: &str) -> HeaderValue {
    HeaderValue::from_str(&format!("\"{revision}-{state}\"")).unwrap_or_else(|_| etag(revision))
}

/// Appends a hash of the resource's source to `tag`, because the source can change without a new
/// revision.
pub fn etag_with_source(tag: HeaderValue, source: Option<&String>) -> HeaderValue {
    let extended_etag = source.zip(tag.to_str().ok()).and_then(|(source, tag)| {
        let source = short_hash(std::slice::from_ref(source));
        HeaderValue::from_str(&format!("{}-{source}\"", tag.trim_end_matches('"'))).ok()
    });
    extended_etag.unwrap_or(tag)
}

/// Returns a short hash of `names` for use in an `ETag`.
pub fn short_hash(names: &[String]) -> String {
    hex::encode(&Sha256::digest(names.join(","))[..8])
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
