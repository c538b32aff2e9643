//! `POST /apply`, which atomically updates resources to match configuration files.
//!
//! To support a new kind of resource, implement [`ManagedResource`] for it and add it to `kind.rs`.

mod answer;
mod batch;
mod kind;
mod one;
mod order;
mod prune;
mod request;
mod unchanged;
mod work;

use crate::admission::Memory;
use crate::caller::Viewer;
use crate::input::JsonBody;
use crate::limits::{APPLY_BYTES, SOURCE_PATHS};
use crate::{Api, Problem, body};
use answer::Answer;
use axum::extract::{Request, State};
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_store::Tx;
use hyperverge_control_store::audit::Changes;
use kind::Kind;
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
pub(crate) struct Put {
    /// The resource's ID, or `None` for a maintenance window that has already ended and so was not
    /// stored.
    pub(crate) id: Option<Uuid>,
    pub(crate) name: String,
    pub(crate) is_new: bool,
    /// The changed fields. Empty if the resource was already up to date.
    pub(crate) changes: Changes,
}

/// A kind of resource that can be managed as code, and is identified by name.
pub(super) trait Applied {
    type Id;

    /// Updates the `existing` resource, or creates it if there is none.
    async fn put(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        present: Option<Self::Id>,
    ) -> Result<Put, Problem>;

    /// Deletes a resource. Returns its name, or `None` if it does not exist.
    async fn end(tx: &mut Tx, caller: Caller, id: Self::Id) -> Result<Option<String>, Problem>;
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
    let memory = Memory::of(&request, &api);
    let body = body::read(request, APPLY_BYTES, |bytes| memory.reserve(bytes)).await?;
    let (settings, reserved) = (api.shared.settings(), memory.clone());
    let read = body::scan(body, move |body| request::read(body, &settings.limits, &reserved));
    let (wanted, resources) = read.await??;

    if caller.role < Role::Editor && !wanted.dry_run {
        return Err(Problem::forbidden(
            "this needs the role editor; a viewer can only compare, with `dry_run`",
        ));
    }

    let source = super::sources::name("source", &wanted.source)?;
    let repository = wanted.repository.as_ref().map(|it| super::sources::name("repository", it));
    let repository = repository.transpose()?;
    let (paths, bytes) = SOURCE_PATHS;
    if wanted.paths.len() > paths || wanted.paths.iter().map(String::len).sum::<usize>() > bytes {
        return Err(Problem::field(
            "paths",
            format!("must be at most {paths}, with {bytes} bytes together"),
        ));
    }
    if resources.is_empty() && wanted.prune {
        let rule = "must not be empty with `prune`: that would delete everything of this source";
        return Err(Problem::field("resources", rule));
    }
    let wanted = ApplyOptions { source, repository, ..wanted };

    let mut answer = Answer::new(memory);
    let sources = resources.iter().filter_map(|one| one.secret_source.clone()).collect();
    let values = super::secrets::fetch(&api, caller, sources).await;
    let unchanged = &unchanged::find(&api, caller, &resources).await?;

    let (_bulk, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    let work = one::Work { api: &api, caller, wanted: &wanted, values: &values, unchanged };
    work::all(&mut tx, work, &resources, &mut answer).await?;

    let applies = !wanted.dry_run && !answer.is_refused();
    if applies {
        tx.commit().await?;
        api.shared.status_pages.invalidate();
        api.shared.wake.objectives.notify_one();
        for wake in
            [&api.shared.wake.planner, &api.shared.wake.correlator, &api.shared.wake.delivery]
        {
            wake.notify_one();
        }
    }
    answer.finish(applies)
}
