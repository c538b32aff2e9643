//! `POST /apply`: makes the resources match those of files. It makes all changes or none.
//!
//! To add a kind of resource, implement [`Applied`] for it, and add it to `kind.rs`.

mod answer;
mod kind;
mod order;
mod request;
mod work;

use crate::api::admission::Memory;
use crate::api::caller::Editor;
use crate::api::{Api, Problem, body, input::JsonBody};
use crate::limits::APPLY_BYTES;
use crate::store::Tx;
use crate::store::audit::Changes;
use answer::{Answer, Came};
use axum::extract::{Request, State};
use axum::response::Response;
use hyperverge_control_core::people::Caller;
use kind::Kind;
use serde::Deserialize;
use serde::de::IgnoredAny;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(apply))
}

/// Resources to create or change.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct Wanted {
    /// A name for the origin of the resources, such as their Git repository. It is stored with each resource.
    #[schema(example = "monitoring", min_length = 1, max_length = 200)]
    source: String,
    /// Each resource has a `kind`: `Monitor`, `Channel`, `Route`, `MaintenanceWindow` or `StatusPage`.
    /// Its other fields are those of the `POST` request for this kind. If that has a `kind` too, such as
    /// `http` or `webhook`, it is called `type` here. A request may have as many of each kind as an organisation.
    #[schema(value_type = Vec<Object>)]
    #[expect(dead_code, reason = "`request.rs` takes the resources out before this is parsed")]
    resources: Vec<IgnoredAny>,
    /// Also deletes resources of the same source that are missing in this request.
    #[serde(default)]
    prune: bool,
    /// Only returns what would change.
    #[serde(default)]
    dry_run: bool,
}

/// A resource that was created, changed or left as it was.
pub(in crate::api) struct Put {
    pub(in crate::api) id: Uuid,
    pub(in crate::api) name: String,
    pub(in crate::api) is_new: bool,
    /// Empty if the resource needed no change.
    pub(in crate::api) changes: Changes,
}

/// A kind of resource that can be applied by name.
pub(super) trait Applied {
    /// Creates the resource, or changes the one with the same name.
    async fn put(tx: &mut Tx, api: &Api, caller: Caller, body: JsonBody) -> Result<Put, Problem>;

    /// Deletes a resource. Returns its name, or `None` if it does not exist.
    async fn end(tx: &mut Tx, caller: Caller, id: Uuid) -> Result<Option<String>, Problem>;
}

/// Creates and changes resources as files describe them. Makes all changes or none.
#[utoipa::path(post, path = "/apply", tag = "monitors", operation_id = "apply",
    request_body = Wanted, responses((status = 200, body = Came)))]
async fn apply(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: Request,
) -> Result<Response, Problem> {
    let memory = Memory::of(&request, &api);
    let body = body::read(request, APPLY_BYTES, |bytes| memory.reserve(bytes)).await?;
    let (settings, reserved) = (api.shared.settings(), memory.clone());
    let read = body::scan(body, move |body| request::read(body, &settings.limits, &reserved));
    let (wanted, resources) = read.await??;
    let source = wanted.source.trim().to_owned();
    if source.is_empty() || source.chars().count() > 200 || source.chars().any(char::is_control) {
        return Err(Problem::field("source", "must be 1 to 200 characters of one line"));
    }
    if resources.is_empty() && wanted.prune {
        let rule = "must not be empty with `prune`: that would delete everything of this source";
        return Err(Problem::field("resources", rule));
    }
    let wanted = Wanted { source, ..wanted };
    let mut answer = Answer::new(memory);
    let (_bulk, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    work::all(&mut tx, &api, caller, (&wanted, &resources), &mut answer).await?;
    let applies = !wanted.dry_run && !answer.is_refused();
    if applies {
        tx.commit().await?;
        for wake in
            [&api.shared.wake.planner, &api.shared.wake.correlator, &api.shared.wake.delivery]
        {
            wake.notify_one();
        }
    }
    answer.finish(applies)
}
