//! Endpoints for status page posts, which announce incidents and scheduled maintenance.

use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params};
use crate::page::{Page, PageQuery, Paged};
use crate::precondition::{IfMatch, etag};
use crate::resource::{self, Context, CrudResource};
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits, returned};
use axum::extract::State;
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::ids::{IncidentId, StatusPageId, StatusPostId};
use hyperverge_control_core::status_page::{Post, StatusPage, Update};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::status_pages::{self, STATUS_PAGES, STATUS_POSTS, StoredPost};
use hyperverge_control_store::{
    StoreError, Table, incidents, monitors, params, status_subscribers,
};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list, create))
        .routes(routes!(get, patch, delete))
        .routes(routes!(update))
}

/// The post fields to update. Omitted fields are left unchanged.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusPostChange {
    #[schema(value_type = Option<inputs::Title>)]
    title: Option<String>,
    #[schema(max_items = 200)]
    parts: Option<Vec<String>>,
    starts_at: Option<ApiTimestamp>,
    ends_at: Option<ApiTimestamp>,
    /// Replaces all of the post's updates.
    #[schema(max_items = 200)]
    updates: Option<Vec<types::NewStatusUpdate>>,
}

/// Pagination and filter parameters.
#[derive(Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct PostsQuery {
    /// Maximum number of items per page, from 1 to 200.
    #[param(default = 50, minimum = 1, maximum = 200)]
    limit: Option<i64>,
    /// The `next_cursor` from the previous page. Omit to get the first page.
    cursor: Option<String>,
    /// Only include posts created from this incident.
    incident_id: Option<Uuid>,
}

/// Returns the default start time and affected components for a new post, based on its incident if
/// it has one.
async fn post_defaults(
    ctx: &mut Context<'_>,
    page: &StatusPage,
    incident_id: Option<IncidentId>,
) -> Result<(Timestamp, Vec<String>), Problem> {
    let Some(id) = incident_id else { return Ok((ctx.now, Vec::new())) };
    let Some(incident) = incidents::get(ctx.tx, ctx.caller.organisation, id).await? else {
        return Err(Problem::invalid_field("incident_id", "names an incident that does not exist"));
    };

    let mut affected_monitors = monitors::ids_by_name(
        ctx.tx,
        ctx.caller.organisation,
        Vec::from_iter(page.monitor_names()),
    )
    .await?;
    affected_monitors.retain(|_, id| id.to_string() == incident.subject_id);
    let components = page.components().filter(|component| {
        component.monitors.iter().any(|name| affected_monitors.contains_key(name))
    });
    let start = incident.started_at.clamp(ctx.now - limits::MAX_POST_BACKDATE, ctx.now);
    Ok((start, components.map(|component| component.name.clone()).collect()))
}

fn build_updates(bodies: Vec<types::NewStatusUpdate>, now: Timestamp) -> Vec<Update> {
    let timestamp = |update: &types::NewStatusUpdate| update.at.map_or(now, Timestamp::from);
    let to_update = |body: types::NewStatusUpdate| Update {
        at: timestamp(&body),
        state: body.state,
        text: body.text,
        cancelled: body.cancelled,
    };
    let mut updates: Vec<Update> = bodies.into_iter().map(to_update).collect();
    updates.sort_by_key(|update| update.at);
    updates
}

/// Queues a notification to the page's subscribers, unless the update is too old to announce.
async fn notify_subscribers(
    ctx: &mut Context<'_>,
    row: &StoredPost,
    posted_at: Timestamp,
) -> Result<(), StoreError> {
    let max_age = TimeDelta::from_std(limits::MAX_NOTIFIABLE_UPDATE_AGE);
    if posted_at < ctx.now.saturating_sub(max_age) {
        return Ok(());
    }
    status_subscribers::enqueue_update(
        ctx.tx,
        ctx.caller.organisation,
        row.page_id,
        row.post.id,
        posted_at,
        ctx.now,
    )
    .await
}

impl CrudResource for types::StatusPost {
    type Row = StoredPost;
    type New = types::NewStatusPost;
    type Update = StatusPostChange;

    const TABLE: &'static Table<StoredPost> = &STATUS_POSTS;
    const NAME: &'static str = "status post";
    const LIMIT: (i64, &'static str) = (limits::MAX_STATUS_POSTS, "status posts");

    async fn build_row(
        ctx: &mut Context<'_>,
        request: types::NewStatusPost,
    ) -> Result<StoredPost, Problem> {
        let page = status_pages::find_by_name(ctx.tx, &request.page).await?;
        let page = page.filter(|(organisation, _)| *organisation == ctx.caller.organisation);
        let Some((_, page)) = page else {
            return Err(Problem::invalid_field("page", "names a status page that does not exist"));
        };

        let now = ctx.now;
        let (starts_at, components) =
            post_defaults(ctx, &page.page, request.incident_id.map(IncidentId::from_uuid)).await?;
        let post = Post {
            id: hyperverge_control_base::clock::new_id(),
            kind: request.kind,
            title: request.title,
            components: request.parts.unwrap_or(components),
            starts_at: request.starts_at.map_or(starts_at, Timestamp::from),
            ends_at: request.ends_at.map(Timestamp::from),
            updates: build_updates(request.updates, now),
            from_window: false,
        }
        .normalised();

        let posted_at = post.updated_at();
        let row = StoredPost {
            page_id: page.id,
            incident_id: request.incident_id.map(IncidentId::from_uuid),
            post,
            revision: 1,
            created_at: now,
            updated_at: now,
        };
        notify_subscribers(ctx, &row, posted_at).await?;
        Ok(row)
    }

    fn apply_update(
        row: &mut StoredPost,
        change: StatusPostChange,
        now: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let post = row.post.clone();
        row.post = Post {
            title: change.title.unwrap_or(post.title),
            components: change.parts.unwrap_or(post.components),
            starts_at: change.starts_at.map_or(post.starts_at, Timestamp::from),
            ends_at: change.ends_at.map(Timestamp::from).or(post.ends_at),
            updates: change
                .updates
                .map_or(post.updates, |new_updates| build_updates(new_updates, now)),
            ..post
        }
        .normalised();
        Ok(Vec::new())
    }

    async fn validate(
        ctx: &mut Context<'_>,
        row: &StoredPost,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let mut problems = row.post.validate();
        let page = STATUS_PAGES.get(ctx.tx, ctx.caller.organisation, row.page_id).await?;
        let component_exists = |name: &String| {
            page.as_ref()
                .is_some_and(|page| page.page.components().any(|component| component.name == *name))
        };

        // Allow components that the post already lists, so that it can still be resolved after a
        // component is renamed or removed.
        let stored_row = STATUS_POSTS.get(ctx.tx, ctx.caller.organisation, row.post.id).await?;
        let stored_components =
            stored_row.map(|old_row| old_row.post.components).unwrap_or_default();
        for (index, name) in row.post.components.iter().enumerate() {
            if !component_exists(name) && !stored_components.contains(name) {
                let message = "names a component that the page does not have";
                problems.push(FieldProblem::new(format!("parts[{index}]"), message));
            }
        }
        Ok(problems)
    }

    async fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<StoredPost>,
    ) -> Result<Vec<Self>, StoreError> {
        let organisation = ctx.caller.organisation;
        let pages =
            STATUS_PAGES.list(ctx.tx, organisation, None, limits::MAX_STATUS_PAGES, Vec::new());
        let page_names: BTreeMap<StatusPageId, String> =
            pages.await?.into_iter().map(|page| (page.id, page.page.name)).collect();

        let convert_update = |Update { at, state, text, cancelled }| types::StatusUpdate {
            cancelled,
            at: ApiTimestamp::from(at),
            state: types::OpenEnum::Known(state),
            text,
        };
        let to_response = |row: StoredPost| Self {
            id: row.post.id.as_uuid(),
            incident_id: row.incident_id.map(IncidentId::as_uuid),
            from_window: row.post.from_window,
            page: page_names.get(&row.page_id).cloned().unwrap_or_default(),
            kind: row.post.kind.into(),
            title: row.post.title,
            parts: row.post.components,
            starts_at: ApiTimestamp::from(row.post.starts_at),
            ends_at: row.post.ends_at.map(ApiTimestamp::from),
            updates: row.post.updates.into_iter().map(convert_update).collect(),
            revision: row.revision,
            created_at: ApiTimestamp::from(row.created_at),
            updated_at: ApiTimestamp::from(row.updated_at),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn etag(&self) -> HeaderValue {
        etag(self.revision)
    }
}

/// Lists posts across all status pages, newest first.
#[utoipa::path(get, path = "/status-posts", tag = "status pages", operation_id = "list_status_posts",
    params(PostsQuery), responses((status = 200, body = Page<types::StatusPost>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PostsQuery>,
) -> Result<Paged<types::StatusPost>, Problem> {
    let page = PageQuery { limit: query.limit, cursor: query.cursor };
    resource::list(&api, caller, &page, |_| params![query.incident_id]).await
}

/// Creates a status page post. Posts are not updated automatically when their incident changes.
#[utoipa::path(post, path = "/status-posts", tag = "status pages", operation_id = "create_status_post",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewStatusPost, responses((status = 201, body = types::StatusPost)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft = body.parse_create(&returned::STATUS_POST)?;
    let response =
        resource::create::<types::StatusPost>(&api, caller, request, &body.0, draft).await?;
    api.shared.status_pages.invalidate();
    api.shared.wake_signals.notify_subscriber_queues();
    Ok(response)
}

/// Returns a status page post.
#[utoipa::path(get, path = "/status-posts/{id}", tag = "status pages", operation_id = "get_status_post",
    params(("id" = Uuid, Path, description = "The post")),
    responses((status = 200, body = types::StatusPost, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<StatusPostId>,
) -> Result<Response, Problem> {
    resource::get::<types::StatusPost>(&api, caller, id).await
}

/// Edits a post without notifying subscribers. To notify them, add an update instead.
#[utoipa::path(patch, path = "/status-posts/{id}", tag = "status pages", operation_id = "change_status_post",
    params(("id" = Uuid, Path, description = "The post"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = StatusPostChange, responses((status = 200, body = types::StatusPost)))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<StatusPostId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let change = body.parse_update(&returned::STATUS_POST, id)?;
    let response =
        resource::update::<types::StatusPost>(&api, caller, id, &preconditions, change).await?;
    api.shared.status_pages.invalidate();
    Ok(response)
}

/// Adds an update to a post and notifies subscribers. An update with the state `over` resolves the
/// post and moves it to the page's history. Set `cancelled` to cancel scheduled maintenance.
#[utoipa::path(post, path = "/status-posts/{id}/updates", tag = "status pages", operation_id = "add_status_update",
    params(("id" = Uuid, Path, description = "The post")),
    request_body = types::NewStatusUpdate, responses((status = 200, body = types::StatusPost)))]
async fn update(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<StatusPostId>,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new_update: types::NewStatusUpdate = body.parse()?;
    let mut tx = api.shared.store.begin().await?;
    let row = STATUS_POSTS.lock(&mut tx, caller.organisation, id).await?;
    let row = row.ok_or_else(|| Problem::not_found(types::StatusPost::NAME))?;

    let now = tx.now().await?;
    let update = Update {
        at: now,
        state: new_update.state,
        text: new_update.text.clone(),
        cancelled: new_update.cancelled,
    };
    let problems = update.validate("", row.post.kind);
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }

    let existing_updates = row.post.updates.iter().map(|update| types::NewStatusUpdate {
        at: Some(ApiTimestamp::from(update.at)),
        state: update.state,
        cancelled: update.cancelled,
        text: update.text.clone(),
    });
    let posted_at = new_update.at.map_or(now, Timestamp::from);
    let new_update =
        types::NewStatusUpdate { at: Some(ApiTimestamp::from(posted_at)), ..new_update };
    let value = StatusPostChange {
        title: None,
        parts: None,
        starts_at: None,
        ends_at: None,
        updates: Some(existing_updates.chain([new_update]).collect()),
    };

    let mut ctx = Context { tx: &mut tx, caller, now };
    let (row, _) =
        resource::update_locked_row::<types::StatusPost>(&mut ctx, row, Draft { value, problems })
            .await?;
    notify_subscribers(&mut ctx, &row, posted_at).await?;
    tx.commit().await?;

    api.shared.status_pages.invalidate();
    api.shared.wake_signals.notify_subscriber_queues();
    resource::get::<types::StatusPost>(&api, caller, row.post.id).await
}

/// Deletes a status page post.
#[utoipa::path(delete, path = "/status-posts/{id}", tag = "status pages", operation_id = "delete_status_post",
    params(("id" = Uuid, Path, description = "The post"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<StatusPostId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<types::StatusPost>(&mut tx, caller, id, &preconditions).await?;
    resource::audit_deletion::<types::StatusPost>(&mut tx, caller, row).await?;
    status_pages::delete_post(&mut tx, caller.organisation, id).await?;
    tx.commit().await?;
    api.shared.status_pages.invalidate();
    Ok(StatusCode::NO_CONTENT)
}
