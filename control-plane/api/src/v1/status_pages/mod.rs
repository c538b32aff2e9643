//! Endpoints for managing customer-facing status pages.

mod body;
mod password;
mod view;

pub(super) use view::propagate_region_rename;

use crate::caller::TeamEditor;
use crate::input::JsonBody;
use crate::resource::{Endpoints, Kind, Schemas};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use body::CreateStatusPage;
use hyperverge_api_types as types;
use hyperverge_control_core::status_page::StatusPage;
use hyperverge_control_services::status;
use hyperverge_control_store::names;
use serde::Serialize;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) const KIND: Kind = Kind {
    audit_kind: "status-page",
    schemas: Some(Schemas {
        response: "StatusPage",
        request: "NewStatusPage",
        patch: "StatusPageChange",
    }),
    file_kind: "StatusPage",
    names: Some(&names::STATUS_PAGES),
    post_paths: &["preview"],
    read_only_fields: &["source", "unknown_monitors", "password_changed_at", "subscribers"],
    kept_by_apply: &["title"],
    after_commit: |api| {
        api.shared.status_pages.invalidate();
        api.shared.wake_signals.page_domains.notify_one();
        api.shared.wake_signals.correlator.notify_one();
    },
    ..Kind::new("/status-pages", "status page", "status pages")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::StatusPage>::new()
        .list("list_status_pages", "Lists status pages, oldest first.")
        .create("create_status_page", "Creates a status page.")
        .get("get_status_page", "Returns a status page.")
        .put(
            "replace_status_page",
            "Replaces a status page. Omitted fields are reset to their defaults, except for the \
             password.",
        )
        .patch(
            "change_status_page",
            "Updates a status page. Changes are visible to visitors within 15 seconds. If the \
             page is renamed, its old URL redirects to the new one.",
        )
        .delete("delete_status_page", "Deletes a status page, with its posts and subscribers.")
        .into_router()
        .routes(routes!(preview))
}

/// A rendered preview of a status page.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = StatusPagePreview)]
struct PreviewView {
    /// The page as an HTML document. Links are relative to `/status/`.
    html: String,
}

/// Renders a preview of a status page without saving it.
#[utoipa::path(post, path = "/status-pages/preview", tag = "status pages", operation_id = "preview_status_page",
    request_body = CreateStatusPage, responses((status = 200, body = PreviewView)))]
async fn preview(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    body: JsonBody,
) -> Result<Json<PreviewView>, Problem> {
    let draft = KIND.parse::<CreateStatusPage>(&body)?.draft;
    let password_problem = password::validate_preview(&draft.value);
    let page: StatusPage = draft.into_result(Vec::new()).map_err(Problem::invalid)?.into();
    let mut problems = page.validate();
    problems.extend(password_problem);
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    let mut tx = api.shared.store.read().await?;
    let settings = api.shared.settings();
    let public_url = settings.server.status_base_url();
    let html = status::preview(&mut tx, caller.organisation, &page, public_url).await?;
    Ok(Json(PreviewView { html }))
}
