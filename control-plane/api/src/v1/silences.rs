//! Endpoints for silences, which suppress notifications about a known problem.

use super::suppressions::{
    self, KindSpecificFields, NewSuppression, SuppressionChange, SuppressionView, SuppressionsQuery,
};
use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params};
use crate::page::{Page, Paged};
use crate::precondition::IfMatch;
use crate::{Api, Problem, Timestamp as ApiTimestamp, resource, returned};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::ids::{IncidentId, SuppressionId};
use hyperverge_control_core::notification::suppression::SuppressionKind;
use serde::Deserialize;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list, create)).routes(routes!(get, patch, delete))
}

impl SuppressionView for types::Silence {
    const KIND: SuppressionKind = SuppressionKind::Silence;

    fn new(comment: String, common_fields: types::Suppression, extras: KindSpecificFields) -> Self {
        Self {
            comment,
            incident_id: extras.incident_id.map(IncidentId::as_uuid),
            shared: common_fields,
        }
    }

    fn common_fields(&self) -> &types::Suppression {
        &self.shared
    }

    fn next_starts_at(&self) -> Option<ApiTimestamp> {
        None
    }
}

/// The silence fields to update. Omitted fields are left unchanged.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct SilenceChange {
    /// The new end time, which must be in the future. To end the silence immediately, use `DELETE`.
    ends_at: Option<ApiTimestamp>,
    #[schema(value_type = Option<inputs::Line>)]
    comment: Option<String>,
    /// The monitors that the silence applies to. Optional, and cannot be changed.
    matchers: Option<types::Matchers>,
    /// The silenced incident. Optional, and cannot be changed.
    incident_id: Option<Uuid>,
    /// The start time. Optional, and cannot be changed.
    starts_at: Option<ApiTimestamp>,
}

/// Lists silences, newest first. Expired silences have the same retention period as check results.
#[utoipa::path(get, path = "/silences", tag = "notification", operation_id = "list_silences",
    params(SuppressionsQuery), responses((status = 200, body = Page<types::Silence>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<SuppressionsQuery>,
) -> Result<Paged<types::Silence>, Problem> {
    suppressions::list(&api, caller, query).await
}

/// Creates a silence. The silence also applies immediately to notifications that are already
/// pending.
#[utoipa::path(post, path = "/silences", tag = "notification", operation_id = "create_silence",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewSilence, responses((status = 201, body = types::Silence)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new_silence =
        body.parse_create(&returned::SILENCE)?.map(|new_silence: types::NewSilence| {
            NewSuppression {
                text: new_silence.comment,
                matchers: new_silence.matchers,
                incident_id: new_silence.incident_id.map(IncidentId::from_uuid),
                starts_at: new_silence.starts_at,
                ends_at: new_silence.ends_at,
                repeats: None,
            }
        });
    resource::create::<types::Silence>(&api, caller, request, &body.0, new_silence).await
}

/// Returns a silence.
#[utoipa::path(get, path = "/silences/{id}", tag = "notification", operation_id = "get_silence",
    params(("id" = Uuid, Path, description = "The silence")),
    responses((status = 200, body = types::Silence, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<SuppressionId>,
) -> Result<Response, Problem> {
    resource::get::<types::Silence>(&api, caller, id).await
}

/// Updates the end time or comment of a silence that has not yet ended.
#[utoipa::path(patch, path = "/silences/{id}", tag = "notification", operation_id = "change_silence",
    params(("id" = Uuid, Path, description = "The silence"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = SilenceChange,
    responses((status = 200, body = types::Silence), (status = 409, description = "It has ended already")))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SuppressionId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, change) = body.parse_update(&returned::SILENCE, id)?;
    let change = change.map(|change: SilenceChange| SuppressionChange {
        text: change.comment,
        matchers: change.matchers,
        incident_id: change.incident_id.map(IncidentId::from_uuid),
        is_from_file: false,
        starts_at: change.starts_at,
        ends_at: change.ends_at,
        repeats: None,
    });
    resource::update::<types::Silence>(&api, caller, id, &preconditions, (body_revision, change))
        .await
}

/// Ends a silence immediately. The silence remains listed as a record of why notifications were
/// suppressed.
#[utoipa::path(delete, path = "/silences/{id}", tag = "notification", operation_id = "end_silence",
    params(("id" = Uuid, Path, description = "The silence"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<SuppressionId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    suppressions::expire::<types::Silence>(&api, caller, id, &preconditions).await
}
