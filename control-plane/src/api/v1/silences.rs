//! Silences: they suppress notifications about a known problem.

use super::suppressions::{
    self, Change, MatchersBody, New, Shared, SuppressionView, SuppressionsQuery,
};
use crate::api::caller::{Editor, Viewer};
use crate::api::create::CreateRequest;
use crate::api::documentation::inputs;
use crate::api::input::{Id, JsonBody, Params};
use crate::api::page::Page;
use crate::api::precondition::IfMatch;
use crate::api::{Api, Problem, Timestamp, resource, returned};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use serde::{Deserialize, Serialize};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list, create)).routes(routes!(get, patch, delete))
}

/// A silence. It suppresses notifications that a matching incident begins or gets worse. When it
/// ends, you are notified of what still fails. Checks continue. If you were notified of a beginning
/// before, you are also notified of the end.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Silence)]
struct SilenceView {
    /// The reason.
    comment: String,
    #[serde(flatten)]
    #[schema(inline)]
    shared: Shared,
}

impl SuppressionView for SilenceView {
    const KIND: SuppressionKind = SuppressionKind::Silence;

    fn with_text(comment: String, shared: Shared) -> Self {
        Self { comment, shared }
    }

    fn shared(&self) -> &Shared {
        &self.shared
    }
}

/// A new silence.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct NewSilence {
    /// The reason.
    #[schema(value_type = inputs::Line)]
    comment: String,
    matchers: MatchersBody,
    /// The start. The default is now, which also replaces a time in the past.
    #[serde(default)]
    starts_at: Option<Timestamp>,
    /// The end.
    ends_at: Timestamp,
}

/// The fields to change. Others keep their values.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct SilenceChange {
    /// The new end, which must be in the future. To end the silence now, use `DELETE`.
    ends_at: Option<Timestamp>,
    #[schema(value_type = Option<inputs::Line>)]
    comment: Option<String>,
    /// Cannot change. You can leave it out.
    matchers: Option<MatchersBody>,
    /// Cannot change. You can leave it out.
    starts_at: Option<Timestamp>,
}

/// Lists silences, the newest first. Ended ones are kept as long as results.
#[utoipa::path(get, path = "/silences", tag = "notification", operation_id = "list_silences",
    params(SuppressionsQuery), responses((status = 200, body = Page<SilenceView>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<SuppressionsQuery>,
) -> Result<Page<SilenceView>, Problem> {
    suppressions::list(&api, caller, query).await
}

/// Creates a silence. It applies to waiting notifications at once.
#[utoipa::path(post, path = "/silences", tag = "notification", operation_id = "create_silence",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = NewSilence, responses((status = 201, body = SilenceView)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new = body.copied(&returned::SILENCE)?.map(|new: NewSilence| New {
        text: new.comment,
        matchers: new.matchers,
        starts_at: new.starts_at,
        ends_at: new.ends_at,
        repeats: None,
    });
    resource::create::<SilenceView>(&api, caller, request, &body.0, new).await
}

/// Returns a silence.
#[utoipa::path(get, path = "/silences/{id}", tag = "notification", operation_id = "get_silence",
    params(("id" = Uuid, Path, description = "The silence")),
    responses((status = 200, body = SilenceView, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id,
) -> Result<Response, Problem> {
    resource::get::<SilenceView>(&api, caller, id).await
}

/// Changes the end or the text of a silence that has not ended.
#[utoipa::path(patch, path = "/silences/{id}", tag = "notification", operation_id = "change_silence",
    params(("id" = Uuid, Path, description = "The silence"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = SilenceChange,
    responses((status = 200, body = SilenceView), (status = 409, description = "It has ended already")))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (seen, change) = body.returned(&returned::SILENCE, id)?;
    let change = change.map(|change: SilenceChange| Change {
        text: change.comment,
        matchers: change.matchers,
        starts_at: change.starts_at,
        ends_at: change.ends_at,
        repeats: None,
    });
    resource::change::<SilenceView>(&api, caller, id, &preconditions, (seen, change)).await
}

/// Ends a silence now. It stays in the list, to explain later why nobody was notified.
#[utoipa::path(delete, path = "/silences/{id}", tag = "notification", operation_id = "end_silence",
    params(("id" = Uuid, Path, description = "The silence"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    suppressions::end::<SilenceView>(&api, caller, id, &preconditions).await
}
