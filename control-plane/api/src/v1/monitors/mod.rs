//! Endpoints for managing monitors, reading their states and results, and running on-demand checks.

mod applied;
mod capabilities;
mod check;
mod create;
mod delete;
mod egress;
pub(super) mod filter;
mod gate;
mod get;
mod heartbeat;
mod list;
mod measurements;
mod new_monitors;
mod overview;
mod patch;
mod patch_many;
mod pending_check;
mod preview;
mod prune;
mod put;
mod references;
mod referrers;
mod region_states;
mod regions;
mod rename;
mod renamed_entry;
pub(super) mod results;
mod secrets;
mod series;
mod trace;
mod trial;

use crate::from_stored::FromStored;
use crate::precondition::{etag, etag_with_source, etag_with_state};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use http::HeaderValue;
use hyperverge_api_types as types;
use hyperverge_api_types::OpenEnum;
use hyperverge_control_base::spec_validation;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::secrets::named::validate_monitor;
use hyperverge_control_core::secrets::restore;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::monitors::Monitor;
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::monitor::MonitorSpec;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) use applied::Monitors;
pub(super) use new_monitors::MonitorBatch;
pub(super) use patch::merge_patch;
pub(super) use prune::{PruneOutcome, prune};
pub(super) use references::unknown_dependency_error;
pub(super) use referrers::Referrers;
pub(super) use renamed_entry::{NameListField, rename_in_monitors};

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list, create::create))
        .routes(routes!(get::get, put::put, patch::patch, delete::delete))
        .routes(routes!(regions::regions))
        .routes(routes!(results::results))
}

/// Returns the routes that are only served under the `/api/v1` prefix.
pub(super) fn overview_router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(overview::overview))
        .routes(routes!(series::series))
        .routes(routes!(measurements::measurements))
        .routes(routes!(referrers::references))
        .routes(routes!(trial::check))
        .routes(routes!(gate::test))
        .routes(routes!(check::check))
        .routes(routes!(trace::trace))
        .routes(routes!(heartbeat::heartbeat))
        .routes(routes!(heartbeat::rotate_key))
        .routes(routes!(patch_many::patch_many))
}

impl FromStored<Monitor> for types::Monitor {
    fn from_stored(monitor: Monitor) -> Self {
        Self {
            id: monitor.id.as_uuid(),
            spec: monitor.spec,
            revision: monitor.revision,
            created_at: ApiTimestamp::from(monitor.created_at),
            updated_at: ApiTimestamp::from(monitor.updated_at),
            state: types::MonitorState {
                verdict: OpenEnum::parse(monitor.verdict),
                scope: monitor.scope.map(OpenEnum::parse),
                failing_unconfirmed: monitor.is_failing_unconfirmed,
            },
            warnings: Vec::new(),
            source: monitor.source,
        }
    }
}

/// Returns the monitor's ETag, built from its revision and any known verdict. The verdict is
/// included because it changes without a new revision.
fn monitor_etag(monitor: &types::Monitor) -> HeaderValue {
    let types::MonitorState { verdict, scope, failing_unconfirmed } = &monitor.state;
    let suffix = if *failing_unconfirmed { "-failing" } else { "" };
    let tag = match scope {
        None if verdict.is(Verdict::Unknown) => etag(monitor.revision),
        None => etag_with_state(monitor.revision, &format!("{verdict}{suffix}")),
        Some(scope) => etag_with_state(monitor.revision, &format!("{verdict}-{scope}{suffix}")),
    };
    etag_with_source(tag, monitor.source.as_ref())
}

/// Replaces `__redacted__` placeholders with the secrets from `stored_spec`, then validates all
/// fields.
fn validate_draft(
    draft: Draft<MonitorSpec>,
    stored_spec: Option<&MonitorSpec>,
) -> Draft<MonitorSpec> {
    let Draft { value: spec, problems } = draft;
    let (value, problems) = match restore(spec.clone(), stored_spec) {
        Ok(restored_spec) => (restored_spec, problems),
        Err(errors) => (spec, merge_problems(problems, errors)),
    };
    let problems = validate_monitor(&value, stored_spec, problems);
    let problems = merge_problems(problems, spec_validation::validate(&value, stored_spec));
    Draft { problems, value }
}

/// Maps a unique constraint violation to an error on the `name` field.
fn map_name_conflict(error: StoreError) -> Problem {
    match error {
        StoreError::Conflict => Problem::field_conflict("name", "is the name of another monitor"),
        other => other.into(),
    }
}

/// Wakes the background tasks that react to monitor changes. Must be called after the transaction
/// commits.
fn wake_background_tasks(api: &Api) {
    api.shared.wake_signals.planner.notify_one();
    api.shared.wake_signals.correlator.notify_one();
}
