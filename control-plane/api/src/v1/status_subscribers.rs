//! Endpoints for listing and removing status page subscribers.

use crate::caller::TeamEditor;
use crate::input::{Id, Params};
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem, Timestamp as ApiTimestamp, teams};
use axum::extract::State;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::SubscriberId;
use hyperverge_control_store::status_subscribers::ListedSubscriber;
use hyperverge_control_store::{audit, names, status_subscribers};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list)).routes(routes!(delete))
}

/// Lists subscribers across all status pages, oldest first. Team editors only see the subscribers
/// of their teams' status pages, so a page of results may be short even if it isn't the last.
#[utoipa::path(get, path = "/status-subscribers", tag = "status pages", operation_id = "list_status_subscribers",
    params(PageQuery), responses((status = 200, body = Page<types::StatusSubscriber>)))]
async fn list(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::StatusSubscriber>, Problem> {
    let after_id = query.cursor_id()?;
    let fetch_limit = query.fetch_limit()?;
    let mut tx = api.shared.store.read().await?;
    let subscribers = status_subscribers::list_page(
        &mut tx,
        &api.shared.keys,
        caller.organisation,
        after_id,
        fetch_limit,
    )
    .await?;
    let mut page = Paged::new(subscribers, &query, |item| item.subscriber.id.to_string())?;
    for item in std::mem::take(&mut page.0.items) {
        if teams::is_authorised(&mut tx, caller, &item.subscriber.page_id).await? {
            page.0.items.push(item);
        }
    }
    Ok(page.map(|ListedSubscriber { subscriber, page_name, last_error }| types::StatusSubscriber {
        id: subscriber.id.as_uuid(),
        page: page_name,
        last_error,
        kind: subscriber.kind.into(),
        address: subscriber.address,
        created_at: ApiTimestamp::from(subscriber.created_at),
    }))
}

/// Removes a subscriber from a status page.
#[utoipa::path(delete, path = "/status-subscribers/{id}", tag = "status pages", operation_id = "delete_status_subscriber",
    params(("id" = Uuid, Path, description = "The subscriber ID")), responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<SubscriberId>,
) -> Result<StatusCode, Problem> {
    const RESOURCE_NAME: &str = "status subscriber";
    let mut tx = api.shared.store.begin().await?;
    let page_id = status_subscribers::remove(&mut tx, caller.organisation, id).await?;
    let page_id = page_id.ok_or_else(|| Problem::not_found(RESOURCE_NAME))?;
    teams::authorise(&mut tx, caller, &page_id).await?;
    // The subject is the page, to keep the subscriber's address out of the audit log.
    let page = names::STATUS_PAGES.find_name(&mut tx, caller.organisation, page_id).await?;
    let page = page.unwrap_or_default();
    audit::record_action(&mut tx, &caller, "deleted", ("status-subscriber", id, &page)).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
