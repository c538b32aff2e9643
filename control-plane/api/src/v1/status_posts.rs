//! Endpoints for status page posts, which announce incidents and scheduled maintenance.

use crate::caller::TeamEditor;
use crate::idempotency::PostRequest;
use crate::input::{Id, JsonBody};
use crate::precondition::IfMatch;
use crate::resource::table::{self, TableResource};
use crate::resource::{
    self, Access, Context, Endpoints, Identity, Input, Kind, ListFilter, Resource, Schemas, Stored,
    Writable,
};
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, StatusPageId, StatusPostId};
use hyperverge_control_core::status_page::{Post, StatusPage, Update};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::status_pages::{self, STATUS_PAGES, STATUS_POSTS, StoredPost};
use hyperverge_control_store::{
    StoreError, Table, Value, incidents, monitors, params, status_subscribers,
};
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) const KIND: Kind = Kind {
    audit_kind: "status-post",
    schemas: Some(Schemas {
        response: "StatusPost",
        request: "NewStatusPost",
        patch: "StatusPostChange",
    }),
    read_only_fields: &["from_window", "queued_notifications"],
    after_commit: |api| {
        api.shared.status_pages.invalidate();
        api.shared.wake_signals.notify_subscriber_queues();
    },
    ..Kind::new("/status-posts", "status post", "status pages")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::StatusPost>::new()
        .list("list_status_posts", "Lists posts across all status pages, newest first.")
        .create(
            "create_status_post",
            "Creates a status page post. Posts are not updated automatically when their \
             incident changes.",
        )
        .get("get_status_post", "Returns a status page post.")
        .put(
            "replace_status_post",
            "Replaces a post without notifying subscribers. Its page, kind and incident cannot \
             change.",
        )
        .patch(
            "change_status_post",
            "Edits a post without notifying subscribers. To notify them, add an update instead.",
        )
        .delete("delete_status_post", "Deletes a status page post.")
        .into_router()
        .routes(routes!(update))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PostFilter {
    /// Only include posts created from this incident.
    incident_id: Option<Uuid>,
}

impl ListFilter for PostFilter {
    fn table_params(&self, _: Timestamp) -> Vec<Value> {
        params![self.incident_id]
    }
}

/// Returns the default start time and affected components for a post, based on its incident if
/// it has one.
async fn post_defaults(
    ctx: &mut Context<'_>,
    page: &StatusPage,
    old_row: Option<&StoredPost>,
    incident_id: Option<IncidentId>,
) -> Result<(Timestamp, Vec<String>), Problem> {
    let created_at = old_row.map_or(ctx.now, |row| row.created_at);
    let Some(id) = incident_id else { return Ok((created_at, Vec::new())) };
    let Some(incident) = incidents::get(ctx.tx, ctx.organisation, id).await? else {
        // A post can outlive its incident.
        if let Some(row) = old_row {
            return Ok((row.post.starts_at, row.post.components.clone()));
        }
        return Err(Problem::invalid_field(
            "incident_id",
            "refers to an incident that does not exist",
        ));
    };

    let mut affected_monitors =
        monitors::ids_by_name(ctx.tx, ctx.organisation, Vec::from_iter(page.monitor_names()))
            .await?;
    affected_monitors.retain(|_, id| id.to_string() == incident.subject_id);
    let components = page.components().filter(|component| {
        component.monitors.iter().any(|name| affected_monitors.contains_key(name))
    });
    let start = incident.started_at.clamp(created_at - limits::MAX_POST_BACKDATE, created_at);
    Ok((start, components.map(|component| component.name.clone()).collect()))
}

fn build_update(body: types::NewStatusUpdate, now: Timestamp) -> Update {
    let types::NewStatusUpdate { at, state, text, cancelled, impact } = body;
    Update { at: at.map_or(now, Timestamp::from), state, text, cancelled, impact }
}

/// An update without a time keeps the time of the identical update in `old_row`, so that repeating a
/// request changes nothing.
fn build_updates(
    bodies: Vec<types::NewStatusUpdate>,
    old_row: Option<&StoredPost>,
    now: Timestamp,
) -> Vec<Update> {
    let mut unmatched = Vec::from_iter(old_row.into_iter().flat_map(|row| &row.post.updates));
    let mut updates = Vec::new();
    for body in bodies {
        let index =
            unmatched.iter().position(|old| old.state == body.state && old.text == body.text);
        updates.push(build_update(body, index.map_or(now, |index| unmatched.remove(index).at)));
    }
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
        ctx.organisation,
        row.page_id,
        row.post.id,
        posted_at,
        ctx.now,
    )
    .await
}

impl Resource for types::StatusPost {
    type Row = StoredPost;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.title, revision: self.revision }
    }

    fn has_live_state(&self) -> bool {
        self.queued_notifications.is_some()
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        let organisation = ctx.organisation;
        let pages =
            STATUS_PAGES.list(ctx.tx, organisation, None, limits::MAX_STATUS_PAGES, Vec::new());
        let page_names: BTreeMap<StatusPageId, String> =
            pages.await?.into_iter().map(|page| (page.id, page.page.name)).collect();
        let queued = status_subscribers::count_queued(ctx.tx, organisation).await?;

        let convert_update = |Update { at, state, text, cancelled, impact }| types::StatusUpdate {
            cancelled,
            at: ApiTimestamp::from(at),
            state: types::OpenEnum::Known(state),
            impact: impact.map(types::OpenEnum::Known),
            text,
        };
        let to_response = |row: StoredPost| Self {
            id: row.post.id.as_uuid(),
            incident_id: row.incident_id.map(IncidentId::as_uuid),
            from_window: row.post.from_window,
            queued_notifications: queued.get(&row.post.id).copied(),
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

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        status_pages::delete_post(ctx.tx, ctx.organisation, row.post.id).await?;
        Ok(true)
    }
}

impl Writable for types::StatusPost {
    type Request = types::NewStatusPost;
    type Prepared = ();

    fn kept_by_put(&self, _: &serde_json::Value) -> &'static [&'static str] {
        &["updates", "parts", "starts_at"]
    }

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let Draft { value: request, problems } = input.draft;
        let page = status_pages::find_by_name(ctx.tx, &request.page).await?;
        let Some((_, page)) = page.filter(|(organisation, _)| *organisation == ctx.organisation)
        else {
            return Err(Problem::invalid_field(
                "page",
                "refers to a status page that does not exist",
            ));
        };

        let incident_id = request.incident_id.map(IncidentId::from_uuid);
        let (starts_at, components) =
            post_defaults(ctx, &page.page, old_row.as_ref(), incident_id).await?;
        let post = Post {
            id: old_row.as_ref().map_or_else(clock::new_id, |row| row.post.id),
            kind: request.kind,
            title: request.title,
            components: request.parts.unwrap_or(components),
            starts_at: request.starts_at.map_or(starts_at, Timestamp::from),
            ends_at: request.ends_at.map(Timestamp::from),
            updates: build_updates(request.updates, old_row.as_ref(), ctx.now),
            from_window: old_row.as_ref().is_some_and(|row| row.post.from_window),
        }
        .normalised();

        let Some(old_row) = old_row else {
            let value = StoredPost {
                page_id: page.id,
                incident_id,
                post,
                revision: 1,
                created_at: ctx.now,
                updated_at: ctx.now,
            };
            notify_subscribers(ctx, &value, value.post.updated_at()).await?;
            return table::store::<Self>(ctx, None, Draft { value, problems }).await;
        };
        let errors = resource::immutable_field_errors(&[
            ("page", page.id != old_row.page_id),
            ("kind", post.kind != old_row.post.kind),
            ("incident_id", incident_id.is_some() && incident_id != old_row.incident_id),
        ]);
        let value = StoredPost { post, ..old_row };
        let draft = Draft { value, problems: merge_problems(problems, errors) };
        table::store::<Self>(ctx, Some(old_row), draft).await
    }
}

impl TableResource for types::StatusPost {
    type Filter = PostFilter;

    const TABLE: &'static Table<Self::Row> = &STATUS_POSTS;
    const LIMIT: i64 = limits::MAX_STATUS_POSTS;

    async fn validate(
        ctx: &mut Context<'_>,
        old_row: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let mut problems = row.post.validate();
        problems.extend(row.post.validate_times(old_row.map(|old| &old.post), ctx.now));
        let page = STATUS_PAGES.get(ctx.tx, ctx.organisation, row.page_id).await?;
        let component_exists = |name: &String| {
            page.as_ref()
                .is_some_and(|page| page.page.components().any(|component| component.name == *name))
        };

        // Allow components that the post already lists, so that it can still be resolved after a
        // component is renamed or removed.
        let stored_components = old_row.map_or(&[][..], |old_row| &old_row.post.components);
        for (index, name) in row.post.components.iter().enumerate() {
            if !component_exists(name) && !stored_components.contains(name) {
                let message = "refers to a component that is not on this page";
                problems.push(FieldProblem::new(format!("parts[{index}]"), message));
            }
        }
        Ok(problems)
    }
}

/// Adds an update to a post and notifies subscribers. An update with the state `over` resolves the
/// post and moves it to the page's history. Set `cancelled` to cancel scheduled maintenance.
#[utoipa::path(post, path = "/status-posts/{id}/updates", tag = "status pages", operation_id = "add_status_update",
    params(("id" = Uuid, Path, description = "The post ID"), IfMatch),
    request_body = types::NewStatusUpdate, responses((status = 200, body = types::StatusPost)))]
async fn update(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<StatusPostId>,
    if_match: IfMatch,
    request: PostRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new_update = body.parse()?;
    let mut tx = api.shared.store.begin().await?;
    let mut ctx = Context::new(&api, &mut tx, caller).await?;
    let old_row =
        resource::require::<types::StatusPost>(&mut ctx, id.as_uuid(), Access::LOCK).await?.row;
    if_match.require(old_row.revision)?;

    let update = build_update(new_update, ctx.now);
    let mut row = old_row.clone();
    row.post.updates.push(update.clone());
    row.post.updates.sort_by_key(|update| update.at);
    row.post = row.post.normalised();
    let errors = [
        update.validate("", row.post.kind),
        Vec::from_iter(update.validate_time("", ctx.now)),
        row.post.validate(),
    ];
    if let Some(problems) = errors.into_iter().find(|problems| !problems.is_empty()) {
        return Err(Problem::invalid(problems));
    }

    notify_subscribers(&mut ctx, &row, update.at).await?;
    let view: types::StatusPost = table::save_revision(&mut ctx, old_row, row).await?;
    let response = request.commit(&api, tx, StatusCode::OK, &view).await?;
    (KIND.after_commit)(&api);
    Ok(response)
}
