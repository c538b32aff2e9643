//! The subscribers of status pages.

use crate::api::caller::Editor;
use crate::api::input::{Id, Params};
use crate::api::page::{Page, PageQuery};
use crate::api::resource::record;
use crate::api::{Api, Problem, Timestamp};
use crate::store::status_subscribers;
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::status_page::SubscriberKind;
use serde::Serialize;
use serde_json::json;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list)).routes(routes!(delete))
}

/// A subscriber who has confirmed the subscription.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = StatusSubscriber)]
struct SubscriberView {
    id: Uuid,
    /// The name of the status page.
    page: String,
    /// `email` or `webhook`.
    #[schema(value_type = String)]
    kind: SubscriberKind,
    address: String,
    created_at: Timestamp,
}

/// Lists subscribers of all status pages, the oldest first.
#[utoipa::path(get, path = "/status-subscribers", tag = "status pages", operation_id = "list_status_subscribers",
    params(PageQuery), responses((status = 200, body = Page<SubscriberView>)))]
async fn list(
    State(api): State<Api>,
    Editor(caller): Editor,
    Params(query): Params<PageQuery>,
) -> Result<Page<SubscriberView>, Problem> {
    let (after, rows) = (query.after_id()?, query.rows()?);
    let mut tx = api.shared.store.read().await?;
    let found =
        status_subscribers::page(&mut tx, &api.shared.keys, caller.organisation, after, rows)
            .await?;
    let page = Page::new(found, &query, |(one, _)| one.id.to_string())?;
    Ok(page.map(|(one, page)| SubscriberView {
        id: one.id,
        page,
        kind: one.kind,
        address: one.address,
        created_at: Timestamp(one.created_at),
    }))
}

/// Ends a subscription.
#[utoipa::path(delete, path = "/status-subscribers/{id}", tag = "status pages", operation_id = "delete_status_subscriber",
    params(("id" = Uuid, Path, description = "The subscriber")), responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
) -> Result<StatusCode, Problem> {
    const NAME: &str = "status subscriber";
    let mut tx = api.shared.store.begin().await?;
    if !status_subscribers::remove(&mut tx, caller.organisation, id).await? {
        return Err(Problem::not_found(NAME));
    }
    // The audit log does not store the address.
    record(&mut tx, &caller, "deleted", NAME, &json!({ "id": id }), Default::default()).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
