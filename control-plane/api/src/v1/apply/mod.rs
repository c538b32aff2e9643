//! `POST /apply`, which atomically updates resources to match configuration files.
//!
//! To support a new kind of resource, implement [`ManagedResource`] for it and add it to `kind.rs`.

mod batch;
mod execute;
mod kind;
mod one;
mod order;
mod prune;
mod request;
mod response;
mod unchanged;

use crate::admission::RequestMemory;
use crate::caller::Viewer;
use crate::input::JsonBody;
use crate::limits::{MAX_APPLY_BYTES, SOURCE_PATH_LIMITS};
use crate::{Api, Problem, body};
use axum::extract::{Request, State};
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_store::Tx;
use hyperverge_control_store::audit::Changes;
use kind::ResourceKind;
use response::ResponseBuilder;
use serde::de::IgnoredAny;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(apply))
}

/// An apply request without its resources, which `request.rs` extracts before parsing the rest.
type ApplyOptions = types::ApplyRequest<IgnoredAny>;

/// The result of applying one resource, which was created, updated or left unchanged.
pub(crate) struct UpsertOutcome {
    /// The resource's ID, or `None` for a maintenance window that has already ended and so was not
    /// stored.
    pub(crate) id: Option<Uuid>,
    pub(crate) name: String,
    pub(crate) is_new: bool,
    /// The changed fields. Empty if the resource was already up to date.
    pub(crate) changes: Changes,
}

/// A kind of resource that can be managed as code, and is identified by name.
pub(super) trait ManagedResource {
    type Id;

    /// Updates the resource `existing_id`, or creates a new resource if that is `None`.
    async fn upsert(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<Self::Id>,
    ) -> Result<UpsertOutcome, Problem>;

    /// Deletes a resource. Returns its name, or `None` if it does not exist.
    async fn delete(tx: &mut Tx, caller: Caller, id: Self::Id) -> Result<Option<String>, Problem>;
}

/// Creates and updates resources to match your configuration files. Either all changes are applied
/// or none are.
#[utoipa::path(post, path = "/apply", tag = "monitors", operation_id = "apply",
    request_body = types::ApplyRequest, responses((status = 200, body = types::ApplyResult)))]
async fn apply(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    request: Request,
) -> Result<Response, Problem> {
    let memory = RequestMemory::for_request(&request, &api);
    let body = body::read(request, MAX_APPLY_BYTES, |bytes| memory.reserve(bytes)).await?;
    let settings = api.shared.settings();
    let parse_memory = memory.clone();
    let parse_task =
        body::process(body, move |body| request::parse(body, &settings.limits, &parse_memory));
    let (options, resources) = parse_task.await??;

    if caller.role < Role::Editor && !options.dry_run {
        return Err(Problem::forbidden(
            "this needs the role editor; a viewer can only compare, with `dry_run`",
        ));
    }

    let source = super::sources::parse_name("source", &options.source)?;
    let repository =
        options.repository.as_ref().map(|name| super::sources::parse_name("repository", name));
    let repository = repository.transpose()?;
    let (max_paths, max_bytes) = SOURCE_PATH_LIMITS;
    if options.paths.len() > max_paths
        || options.paths.iter().map(String::len).sum::<usize>() > max_bytes
    {
        return Err(Problem::invalid_field(
            "paths",
            format!("must be at most {max_paths}, with {max_bytes} bytes together"),
        ));
    }
    if resources.is_empty() && options.prune {
        let message = "must not be empty with `prune`: that would delete everything of this source";
        return Err(Problem::invalid_field("resources", message));
    }
    let options = ApplyOptions { source, repository, ..options };

    let mut response = ResponseBuilder::new(memory);
    let secret_sources =
        resources.iter().filter_map(|resource| resource.secret_source.clone()).collect();
    let secret_values = super::secrets::fetch_external_values(&api, caller, secret_sources).await;
    let unchanged_monitors = &unchanged::find(&api, caller, &resources).await?;

    let (_bulk_guard, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    let ctx = one::ApplyContext {
        api: &api,
        caller,
        options: &options,
        secret_values: &secret_values,
        unchanged_monitors,
    };
    execute::apply_all(&mut tx, ctx, &resources, &mut response).await?;

    let should_commit = !options.dry_run && !response.has_errors();
    if should_commit {
        tx.commit().await?;
        api.shared.status_pages.invalidate();
        api.shared.wake_signals.objectives.notify_one();
        for wake in [
            &api.shared.wake_signals.planner,
            &api.shared.wake_signals.correlator,
            &api.shared.wake_signals.delivery,
        ] {
            wake.notify_one();
        }
    }
    response.finish(should_commit)
}
