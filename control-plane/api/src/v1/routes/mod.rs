//! Endpoints for notification routes, which send incidents to channels in addition to those listed
//! by the monitor.

mod test;

use super::apply::{ManagedResource, UpsertOutcome};
use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params, null_as_default};
use crate::limits;
use crate::page::{Page, PageQuery, Paged};
use crate::precondition::{IfMatch, etag, etag_with_source};
use crate::resource::{self, Context, CrudResource};
use crate::{Api, Problem, Timestamp as ApiTimestamp, returned};
use axum::extract::State;
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::ids::RouteId;
use hyperverge_control_core::notification::escalation::EscalationStep;
use hyperverge_control_core::notification::hours::Hours;
use hyperverge_control_core::notification::limits::MAX_ESCALATION_STEPS;
use hyperverge_control_core::notification::route::{Route, RouteMatcher};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::routes::{self, ROUTES, StoredRoute};
use hyperverge_control_store::{StoreError, Table, Tx, channels};
use hyperverge_protocol::json::merge_problems;
use hyperverge_protocol::names::{slugs, to_slug};
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;
use serde_json::Value;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list, create))
        .routes(routes!(test::test))
        .routes(routes!(get, put, patch, delete))
}

/// A new route.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewRoute)]
pub(crate) struct RouteBody {
    /// A name of up to 63 letters, digits and hyphens. Must be unique within the organisation.
    #[schema(value_type = inputs::Slug, example = "payments")]
    #[serde(deserialize_with = "slugs")]
    name: String,
    #[serde(rename = "match", default)]
    matches: types::RouteMatch,
    /// The names of the channels to notify.
    #[schema(value_type = Vec<inputs::Slug>, min_items = 1, max_items = 32, example = json!(["payments-oncall"]))]
    #[serde(deserialize_with = "slugs")]
    channels: Vec<String>,
    /// Escalation steps that notify additional channels while an incident is unacknowledged.
    #[schema(max_items = 10)]
    #[serde(default)]
    escalate: Vec<EscalationStep>,
    /// The hours during which the route is active. By default, the route is always active.
    #[schema(max_items = 32)]
    #[serde(default)]
    hours: Vec<Hours>,
}

/// The route fields to update. Omitted fields are left unchanged.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RouteChange {
    #[schema(value_type = Option<inputs::Slug>)]
    #[serde(default, deserialize_with = "slugs")]
    name: Option<String>,
    /// Replaces all match conditions.
    #[serde(rename = "match", default, deserialize_with = "null_as_default")]
    matches: Option<types::RouteMatch>,
    /// Replaces the list of channels.
    #[schema(value_type = Option<Vec<inputs::Slug>>, min_items = 1, max_items = 32)]
    #[serde(default, deserialize_with = "slugs")]
    channels: Option<Vec<String>>,
    /// Replaces the escalation steps.
    #[schema(max_items = 10)]
    #[serde(default, deserialize_with = "null_as_default")]
    escalate: Option<Vec<EscalationStep>>,
    /// Replaces the route's active hours.
    #[schema(max_items = 32)]
    #[serde(default, deserialize_with = "null_as_default")]
    hours: Option<Vec<Hours>>,
}

fn convert_match(body: types::RouteMatch) -> RouteMatcher {
    let types::RouteMatch { labels, severity, scope, subject } = body;
    RouteMatcher { labels, severity, scope, subject }
}

impl CrudResource for types::Route {
    type Row = StoredRoute;
    type New = RouteBody;
    type Update = RouteChange;

    const TABLE: &'static Table<StoredRoute> = &ROUTES;
    const NAME: &'static str = "route";
    const LIMIT: (i64, &'static str) = (limits::MAX_ROUTES, "routes");

    async fn build_row(ctx: &mut Context<'_>, request: RouteBody) -> Result<StoredRoute, Problem> {
        let RouteBody { name, matches, channels, escalate, hours } = request;
        let route = Route { name, matcher: convert_match(matches), channels, escalate, hours };
        let id = hyperverge_control_base::clock::new_id();
        let now = ctx.now;
        Ok(StoredRoute { id, route, revision: 1, created_at: now, updated_at: now })
    }

    fn apply_update(
        row: &mut StoredRoute,
        change: RouteChange,
        _: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let route = row.route.clone();
        row.route = Route {
            name: change.name.unwrap_or(route.name),
            matcher: change.matches.map_or(route.matcher, convert_match),
            channels: change.channels.unwrap_or(route.channels),
            escalate: change.escalate.unwrap_or(route.escalate),
            hours: change.hours.unwrap_or(route.hours),
        };
        Ok(Vec::new())
    }

    /// Validates the route, locking its channels so that they can't be deleted before the
    /// transaction commits.
    async fn validate(
        ctx: &mut Context<'_>,
        row: &StoredRoute,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let mut reference_errors = Vec::new();
        let lists: Vec<_> = row.route.channel_lists().take(MAX_ESCALATION_STEPS + 1).collect();
        for (field, names) in lists {
            for index in channels::lock_by_names(ctx.tx, ctx.caller.organisation, names).await? {
                let field = format!("{field}[{index}]");
                reference_errors
                    .push(FieldProblem::new(field, "names a channel that does not exist"));
            }
        }
        Ok(merge_problems(row.route.validate(), reference_errors))
    }

    async fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<StoredRoute>,
    ) -> Result<Vec<Self>, StoreError> {
        let owners = ctx.load_sources("Route", &rows).await?;
        let to_response = |row: StoredRoute| Self {
            id: row.id.as_uuid(),
            source: owners.get(&row.id).cloned(),
            name: row.route.name,
            matches: row.route.matcher.into(),
            channels: row.route.channels,
            escalate: row.route.escalate.into(),
            hours: row.route.hours.into(),
            revision: row.revision,
            created_at: ApiTimestamp::from(row.created_at),
            updated_at: ApiTimestamp::from(row.updated_at),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn etag(&self) -> HeaderValue {
        etag_with_source(etag(self.revision), self.source.as_ref())
    }
}

/// Lists routes, oldest first. Route order does not affect matching.
#[utoipa::path(get, path = "/routes", tag = "notification", operation_id = "list_routes",
    params(PageQuery), responses((status = 200, body = Page<types::Route>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::Route>, Problem> {
    resource::list(&api, caller, &query, |_| Vec::new()).await
}

/// Creates a route. The route also applies immediately to notifications that are already pending.
#[utoipa::path(post, path = "/routes", tag = "notification", operation_id = "create_route",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = RouteBody, responses((status = 201, body = types::Route)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft = body.parse_create(&returned::ROUTE)?;
    resource::create::<types::Route>(&api, caller, request, &body.0, draft).await
}

/// Returns a route.
#[utoipa::path(get, path = "/routes/{id}", tag = "notification", operation_id = "get_route",
    params(("id" = Uuid, Path, description = "The route")),
    responses((status = 200, body = types::Route, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<RouteId>,
) -> Result<Response, Problem> {
    resource::get::<types::Route>(&api, caller, id).await
}

/// Replaces a route. Omitted fields are reset to their defaults.
#[utoipa::path(put, path = "/routes/{id}", tag = "notification", operation_id = "replace_route",
    params(("id" = Uuid, Path, description = "The route"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = RouteBody, responses((status = 200, body = types::Route)))]
async fn put(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<RouteId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let (body_revision, route) = body.parse_update(&returned::ROUTE, id)?;
    let change = route.map(|route: RouteBody| RouteChange {
        name: Some(route.name),
        matches: Some(route.matches),
        channels: Some(route.channels),
        escalate: Some(route.escalate),
        hours: Some(route.hours),
    });
    resource::update::<types::Route>(&api, caller, id, &preconditions, (body_revision, change))
        .await
}

/// Updates a route.
#[utoipa::path(patch, path = "/routes/{id}", tag = "notification", operation_id = "change_route",
    params(("id" = Uuid, Path, description = "The route"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = RouteChange, responses((status = 200, body = types::Route)))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<RouteId>,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let change = body.parse_update(&returned::ROUTE, id)?;
    resource::update::<types::Route>(&api, caller, id, &preconditions, change).await
}

/// Deletes a route. Channels that were notified of an incident through the route still receive its
/// recovery notification.
#[utoipa::path(delete, path = "/routes/{id}", tag = "notification", operation_id = "delete_route",
    params(("id" = Uuid, Path, description = "The route"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<RouteId>,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<types::Route>(&mut tx, caller, id, &preconditions).await?;
    delete_locked_route(&mut tx, caller, row).await?;
    tx.commit().await?;
    api.shared.wake_signals.correlator.notify_one();
    Ok(StatusCode::NO_CONTENT)
}

async fn delete_locked_route(tx: &mut Tx, caller: Caller, row: StoredRoute) -> Result<(), Problem> {
    let id = row.id;
    resource::audit_deletion::<types::Route>(tx, caller, row).await?;
    routes::delete(tx, caller.organisation, id).await?;
    Ok(())
}

/// Applies routes defined in configuration files.
pub(super) struct Routes;

impl ManagedResource for Routes {
    type Id = RouteId;

    async fn upsert(
        tx: &mut Tx,
        _: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<RouteId>,
    ) -> Result<UpsertOutcome, Problem> {
        let mut desired_route: Value = body.parse()?;
        let name = to_slug(desired_route["name"].as_str().unwrap_or_default().to_owned());
        let existing_row = ROUTES.lock_optional(tx, caller.organisation, existing_id).await?;

        // Reset fields that the file omits to their defaults.
        for field in ["match", "escalate", "hours"] {
            if desired_route.get(field).is_none() {
                desired_route[field] = Value::Null;
            }
        }

        let change_body = JsonBody(desired_route.to_string().into());
        let parse_new = || body.parse_create(&returned::ROUTE);
        let parse_change = |id| Ok(change_body.parse_update(&returned::ROUTE, id)?.1);
        resource::upsert::<types::Route>(tx, caller, name, existing_row, (parse_new, parse_change))
            .await
    }

    async fn delete(tx: &mut Tx, caller: Caller, id: RouteId) -> Result<Option<String>, Problem> {
        let Some(row) = ROUTES.lock(tx, caller.organisation, id).await? else { return Ok(None) };
        let name = row.route.name.clone();
        delete_locked_route(tx, caller, row).await?;
        Ok(Some(name))
    }
}
