//! Posts on status pages, about incidents and planned work.

use crate::api::caller::{Editor, Viewer};
use crate::api::create::CreateRequest;
use crate::api::documentation::inputs;
use crate::api::input::{Id, JsonBody, Params};
use crate::api::page::{Page, PageQuery};
use crate::api::precondition::{IfMatch, etag};
use crate::api::resource::{self, Context, View};
use crate::api::{Api, Problem, Timestamp, returned};
use crate::limits;
use crate::store::status_pages::{self, STATUS_PAGES, STATUS_POSTS, StoredPost};
use crate::store::{StoreError, Table, status_subscribers};
use axum::extract::State;
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use hyperverge_control_core::status_page::{Post, PostKind, PostState, Update};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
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

/// A new update of a post.
#[derive(Clone, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewStatusUpdate)]
struct UpdateBody {
    /// The time of the update. The default is now.
    at: Option<Timestamp>,
    /// For an incident `looking`, `found`, `watching` or `over`. For planned work `planned`,
    /// `under_way` or `over`.
    #[schema(value_type = inputs::PostState, example = "over")]
    state: PostState,
    /// Plain text.
    #[schema(value_type = inputs::Text, example = "Card payments work again.")]
    text: String,
}

/// An update of a post.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = StatusUpdate)]
struct UpdateView {
    at: Timestamp,
    #[schema(value_type = inputs::PostState)]
    state: PostState,
    text: String,
}

/// A new post.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewStatusPost)]
struct PostBody {
    /// The name of the status page.
    #[schema(value_type = inputs::Slug, example = "store")]
    #[serde(deserialize_with = "slugs")]
    page: String,
    #[schema(value_type = inputs::PostKind, example = "incident")]
    kind: PostKind,
    #[schema(value_type = inputs::Title, example = "Card payments fail")]
    title: String,
    /// The names of the affected parts. The page shows them as disrupted, or with planned work, until
    /// the post is `over`.
    #[serde(default)]
    #[schema(max_items = 200, example = json!([]))]
    parts: Vec<String>,
    /// When the incident or the work starts. The default is now.
    starts_at: Option<Timestamp>,
    /// When the work ends. Only planned work needs it.
    ends_at: Option<Timestamp>,
    #[serde(default)]
    #[schema(max_items = 200)]
    updates: Vec<UpdateBody>,
}

/// The fields to change. Others keep their values.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct StatusPostChange {
    #[schema(value_type = Option<inputs::Title>)]
    title: Option<String>,
    #[schema(max_items = 200)]
    parts: Option<Vec<String>>,
    starts_at: Option<Timestamp>,
    ends_at: Option<Timestamp>,
    /// Replaces the whole list.
    #[schema(max_items = 200)]
    updates: Option<Vec<UpdateBody>>,
}

/// A post on a status page.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = StatusPost)]
struct PostView {
    id: Uuid,
    page: String,
    #[schema(value_type = inputs::PostKind)]
    kind: PostKind,
    title: String,
    parts: Vec<String>,
    starts_at: Timestamp,
    ends_at: Option<Timestamp>,
    /// The updates, the oldest first.
    updates: Vec<UpdateView>,
    /// Increases with each change.
    revision: i64,
    created_at: Timestamp,
    updated_at: Timestamp,
}

fn updates(bodies: Vec<UpdateBody>, now: i64) -> Vec<Update> {
    let at = |body: &UpdateBody| body.at.map_or(now, |at| at.0);
    let update = |body: UpdateBody| Update { at: at(&body), state: body.state, text: body.text };
    let mut updates: Vec<Update> = bodies.into_iter().map(update).collect();
    updates.sort_by_key(|update| update.at);
    updates
}

/// Notifies the subscribers of the page of an update, unless it is old.
async fn tell_subscribers(
    at: &mut Context<'_>,
    row: &StoredPost,
    said_at: i64,
) -> Result<(), StoreError> {
    let news = i64::try_from(limits::STATUS_NEWS.as_millis()).unwrap_or(i64::MAX);
    if said_at < at.now.saturating_sub(news) {
        return Ok(());
    }
    let what = (row.page_id, row.post.id);
    status_subscribers::tell(at.tx, at.caller.organisation, what, said_at, at.now).await
}

impl View for PostView {
    type Row = StoredPost;
    type New = PostBody;
    type Change = StatusPostChange;

    const TABLE: &'static Table<StoredPost> = &STATUS_POSTS;
    const NAME: &'static str = "status post";
    const LIMIT: (i64, &'static str) = (limits::STATUS_POSTS, "status posts");

    async fn create(at: &mut Context<'_>, new: PostBody) -> Result<StoredPost, Problem> {
        let page = status_pages::by_name(at.tx, &new.page).await?;
        let page = page.filter(|(organisation, _)| *organisation == at.caller.organisation);
        let Some((_, page)) = page else {
            return Err(Problem::field("page", "names a status page that does not exist"));
        };
        let now = at.now;
        let post = Post {
            id: crate::clock::new_id(),
            kind: new.kind,
            title: new.title,
            parts: new.parts,
            starts_at: new.starts_at.map_or(now, |at| at.0),
            ends_at: new.ends_at.map(|at| at.0),
            updates: updates(new.updates, now),
        };
        let said_at = post.changed_at();
        let row =
            StoredPost { page_id: page.id, post, revision: 1, created_at: now, updated_at: now };
        tell_subscribers(at, &row, said_at).await?;
        Ok(row)
    }

    fn change(
        row: &mut StoredPost,
        change: StatusPostChange,
        now: i64,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let post = row.post.clone();
        row.post = Post {
            title: change.title.unwrap_or(post.title),
            parts: change.parts.unwrap_or(post.parts),
            starts_at: change.starts_at.map_or(post.starts_at, |at| at.0),
            ends_at: change.ends_at.map(|at| at.0).or(post.ends_at),
            updates: change.updates.map_or(post.updates, |sent| updates(sent, now)),
            ..post
        };
        Ok(Vec::new())
    }

    async fn check(
        at: &mut Context<'_>,
        row: &StoredPost,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let mut problems = row.post.check();
        let page = STATUS_PAGES.get(at.tx, at.caller.organisation, row.page_id).await?;
        let is_there = |name: &String| {
            page.as_ref().is_some_and(|page| page.page.parts().any(|part| part.name == *name))
        };
        for (place, name) in row.post.parts.iter().enumerate() {
            if !is_there(name) {
                let rule = "names a part that the page does not have";
                problems.push(FieldProblem::new(format!("parts[{place}]"), rule));
            }
        }
        Ok(problems)
    }

    async fn show(at: &mut Context<'_>, rows: Vec<StoredPost>) -> Result<Vec<Self>, StoreError> {
        let organisation = at.caller.organisation;
        let pages = STATUS_PAGES.list(at.tx, organisation, None, limits::STATUS_PAGES, Vec::new());
        let names: BTreeMap<Uuid, String> =
            pages.await?.into_iter().map(|page| (page.id, page.page.name)).collect();
        let update = |Update { at, state, text }| UpdateView { at: Timestamp(at), state, text };
        let show = |stored: StoredPost| Self {
            id: stored.post.id,
            page: names.get(&stored.page_id).cloned().unwrap_or_default(),
            kind: stored.post.kind,
            title: stored.post.title,
            parts: stored.post.parts,
            starts_at: Timestamp(stored.post.starts_at),
            ends_at: stored.post.ends_at.map(Timestamp),
            updates: stored.post.updates.into_iter().map(update).collect(),
            revision: stored.revision,
            created_at: Timestamp(stored.created_at),
            updated_at: Timestamp(stored.updated_at),
        };
        Ok(rows.into_iter().map(show).collect())
    }

    fn etag(&self) -> HeaderValue {
        etag(self.revision)
    }
}

/// Lists posts of all status pages, the newest first.
#[utoipa::path(get, path = "/status-posts", tag = "status pages", operation_id = "list_status_posts",
    params(PageQuery), responses((status = 200, body = Page<PostView>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Page<PostView>, Problem> {
    resource::list(&api, caller, &query, |_| Vec::new()).await
}

/// Creates a post on a status page. It is independent of incidents in HyperVerge.
#[utoipa::path(post, path = "/status-posts", tag = "status pages", operation_id = "create_status_post",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = PostBody, responses((status = 201, body = PostView)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new = body.copied(&returned::STATUS_POST)?;
    let response = resource::create::<PostView>(&api, caller, request, &body.0, new).await?;
    api.shared.status_pages.outdate();
    api.shared.wake.tell_subscribers();
    Ok(response)
}

/// Returns a post.
#[utoipa::path(get, path = "/status-posts/{id}", tag = "status pages", operation_id = "get_status_post",
    params(("id" = Uuid, Path, description = "The post")),
    responses((status = 200, body = PostView, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id,
) -> Result<Response, Problem> {
    resource::get::<PostView>(&api, caller, id).await
}

/// Changes a post. Subscribers are not notified. To announce news, add an update.
#[utoipa::path(patch, path = "/status-posts/{id}", tag = "status pages", operation_id = "change_status_post",
    params(("id" = Uuid, Path, description = "The post"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = StatusPostChange, responses((status = 200, body = PostView)))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let change = body.returned(&returned::STATUS_POST, id)?;
    let response = resource::change::<PostView>(&api, caller, id, &preconditions, change).await?;
    api.shared.status_pages.outdate();
    Ok(response)
}

/// Adds an update to a post, and notifies subscribers. The state `over` moves the post to the past
/// ones.
#[utoipa::path(post, path = "/status-posts/{id}/updates", tag = "status pages", operation_id = "add_status_update",
    params(("id" = Uuid, Path, description = "The post")),
    request_body = UpdateBody, responses((status = 200, body = PostView)))]
async fn update(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new: UpdateBody = body.read()?;
    let mut tx = api.shared.store.begin().await?;
    let row = STATUS_POSTS.lock(&mut tx, caller.organisation, id).await?;
    let row = row.ok_or_else(|| Problem::not_found(PostView::NAME))?;
    let now = tx.now().await?;
    let problems =
        Update { at: now, state: new.state, text: new.text.clone() }.check("", row.post.kind);
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    let earlier = row.post.updates.iter().map(|update| UpdateBody {
        at: Some(Timestamp(update.at)),
        state: update.state,
        text: update.text.clone(),
    });
    let said_at = new.at.map_or(now, |at| at.0);
    let new = UpdateBody { at: Some(Timestamp(said_at)), ..new };
    let value = StatusPostChange {
        title: None,
        parts: None,
        starts_at: None,
        ends_at: None,
        updates: Some(earlier.chain([new]).collect()),
    };
    let mut at = Context { tx: &mut tx, caller, now };
    let (row, _) = resource::revise::<PostView>(&mut at, row, Draft { value, problems }).await?;
    tell_subscribers(&mut at, &row, said_at).await?;
    tx.commit().await?;
    api.shared.status_pages.outdate();
    api.shared.wake.tell_subscribers();
    resource::get::<PostView>(&api, caller, row.post.id).await
}

/// Deletes a post.
#[utoipa::path(delete, path = "/status-posts/{id}", tag = "status pages", operation_id = "delete_status_post",
    params(("id" = Uuid, Path, description = "The post"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<PostView>(&mut tx, caller, id, &preconditions).await?;
    resource::record_end::<PostView>(&mut tx, caller, row).await?;
    status_pages::delete_post(&mut tx, caller.organisation, id).await?;
    tx.commit().await?;
    api.shared.status_pages.outdate();
    Ok(StatusCode::NO_CONTENT)
}
