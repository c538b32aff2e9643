//! Parses requests for a resource.
//!
//! A client can fetch a resource, modify it and send it back without removing the read-only fields.

use super::{Identity, Kind};
use crate::caller::require_role_or_team;
use crate::idempotency::PostRequest;
use crate::input::{IdOrName, JsonBody, body_error};
use crate::precondition::IfMatch;
use crate::{Api, Problem, id};
use axum::extract::{FromRequestParts, Request};
use http::Uri;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_protocol::json::{Document, Draft};
use hyperverge_protocol::problem::FieldProblem;
use serde::de::DeserializeOwned;
use uuid::Uuid;

/// An authorised request, without its body.
pub(crate) struct ResourceRequest {
    pub api: Api,
    pub caller: Caller,
    /// The resource in the path, or the nil UUID in a request for the collection.
    pub id: Uuid,
    pub uri: Uri,
    pub(super) if_match: IfMatch,
    pub(super) post: PostRequest,
}

impl ResourceRequest {
    /// Checks the caller's role and resolves the path. Also returns the request, for its body.
    pub(super) async fn extract(
        api: Api,
        kind: &Kind,
        role: Role,
        request: Request,
    ) -> Result<(Self, Request), Problem> {
        let (mut parts, body) = request.into_parts();
        let caller =
            require_role_or_team(Caller::from_request_parts(&mut parts, &api).await?, role)?;
        let uri = parts.uri.clone();

        let id = match uri.path().strip_prefix(kind.path).and_then(|rest| rest.strip_prefix('/')) {
            None => Uuid::nil(),
            Some(rest) => {
                // A name that collides with a fixed path has its own route, without a parameter.
                let parameter = IdOrName::from_request_parts(&mut parts, &api).await;
                let segment = parameter.as_ref().map_or(rest, |IdOrName(segment)| segment);
                id::resolve(&api, caller, kind, segment).await?
            }
        };

        let if_match = IfMatch::from_request_parts(&mut parts, &api).await?;
        let Ok(post) = PostRequest::from_request_parts(&mut parts, &api).await;
        Ok((Self { api, caller, id, uri, if_match, post }, Request::from_parts(parts, body)))
    }
}

/// A request body, split into its writable fields and the resource that it was copied from.
pub(crate) struct ParsedBody<T> {
    pub id: Option<Uuid>,
    pub revision: Option<i64>,
    pub draft: Draft<T>,
}

impl<T> ParsedBody<T> {
    /// Checks that the body wasn't copied from another resource or from an outdated revision.
    pub(crate) fn for_update(mut self, current: Identity<'_>) -> Result<Draft<T>, Problem> {
        if self.revision.is_some_and(|revision| revision != current.revision) {
            return Err(Problem::stale_revision(current.revision));
        }
        if self.id.is_some_and(|id| id != current.id) {
            let rule = "belongs to a different resource, which may have had the same name; fetch \
                        this resource again, or omit `id` to overwrite it";
            self.draft.problems.push(FieldProblem::new("id", rule));
        }
        Ok(self.draft)
    }
}

impl Kind {
    pub(crate) fn parse<T: DeserializeOwned>(
        &self,
        body: &JsonBody,
    ) -> Result<ParsedBody<T>, Problem> {
        let ParsedBody { id, revision, draft: document } = self.split_body(body)?;
        let Draft { value, problems } = document.value.draft().map_err(body_error)?;
        let problems = [document.problems, problems].concat();
        Ok(ParsedBody { id, revision, draft: Draft { value, problems } })
    }

    fn split_body(&self, body: &JsonBody) -> Result<ParsedBody<Document>, Problem> {
        let mut document = body.parse_document()?;
        let mut problems = Vec::new();
        let id = take_field(&mut document, "id", &mut problems).flatten();
        let revision = take_field(&mut document, "revision", &mut problems).flatten();
        for field in self.all_read_only_fields() {
            document.take(field);
        }
        (self.normalise)(&mut document);
        Ok(ParsedBody { id, revision, draft: Draft { value: document, problems } })
    }
}

impl JsonBody {
    /// Returns a top-level string field. Errors are left for the full parse to report.
    pub(crate) fn string_field(&self, field: &str) -> Option<String> {
        take_field(&mut self.parse_document().ok()?, field, &mut Vec::new())
    }
}

/// Removes `field` from the document and parses it, appending any errors to `problems`.
fn take_field<T: DeserializeOwned>(
    document: &mut Document,
    field: &str,
    problems: &mut Vec<FieldProblem>,
) -> Option<T> {
    let parsed = document.take(field)?.draft::<T>();
    match parsed.and_then(|draft| draft.into_result(Vec::new())) {
        Ok(value) => Some(value),
        Err(errors) => {
            problems.extend(errors.into_iter().map(|error| FieldProblem::new(field, error.rule)));
            None
        }
    }
}

/// Returns an error for each `(field, is_changed)` pair whose field has changed.
pub(crate) fn immutable_field_errors(fields: &[(&str, bool)]) -> Vec<FieldProblem> {
    let changed_fields = fields.iter().filter(|(_, is_changed)| *is_changed);
    changed_fields
        .map(|(field, _)| {
            FieldProblem::new(field, "cannot be changed; create a new resource instead")
        })
        .collect()
}
