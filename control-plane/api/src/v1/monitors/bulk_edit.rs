//! Runs a bulk edit to its end, without blocking other writers.
//!
//! One transaction would stall ingest for a large edit. So the edit is stored first, and each batch
//! commits together with the edit's progress. If the process stops, [`resume_bulk_edits`] continues from
//! there. An organisation runs one stored edit at a time, so that a later edit can't overtake an earlier one.

use crate::limits::{
    BULK_UPDATE_BATCH_SIZE, BULK_UPDATE_QUEUE_POLL_INTERVAL, BULK_UPDATE_QUEUE_TIMEOUT,
    BULK_UPDATE_STALL_TIMEOUT,
};
use crate::problem::ErrorBudget;
use crate::resource::{self, Access, Context, Input, Loaded, Saved};
use crate::{Api, Problem};
use futures_util::future::{BoxFuture, join_all};
use hyperverge_api_types::Monitor;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::audit::Diff;
use hyperverge_control_store::bulk_edits::{self, Progress};
use hyperverge_control_store::{BulkWrites, StoreError, Tx, monitor_revisions, monitors};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::sync::Arc;
use tracing::{error, info, warn};
use utoipa::ToSchema;
use uuid::Uuid;

/// How many revisions of a monitor are searched for the one at the start of a bulk edit.
const MAX_NEWER_EDITS: i64 = 100;

/// The result of a bulk update.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = ManyMonitorsChanged)]
pub(super) struct BulkUpdateResponse {
    /// The number of monitors that changed.
    changed: u32,
    /// The monitors that were not updated because validation failed.
    pub(super) refused: Vec<RejectedMonitor>,
    /// The number of selected monitors that each source manages. The source's next `apply`
    /// overwrites this update. Omitted if no selected monitor has a source.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    managed: BTreeMap<String, u32>,
}

/// A monitor that could not be updated.
#[derive(Serialize, ToSchema)]
#[schema(as = RefusedMonitor)]
pub(super) struct RejectedMonitor {
    id: Uuid,
    /// The monitor's name, or an empty string if it does not exist.
    name: String,
    /// The validation errors. Once the response contains 1,000 errors, only the first error is
    /// listed for each remaining monitor.
    errors: Vec<FieldProblem>,
}

impl RejectedMonitor {
    fn not_found(id: Uuid) -> Self {
        Self { id, name: String::new(), errors: vec![FieldProblem::new("", "monitor not found")] }
    }
}

/// An edit of many monitors. This is also its stored format.
#[derive(Serialize, Deserialize)]
pub(super) struct BulkEdit {
    pub(super) caller: Caller,
    pub(super) changes: Vec<Map<String, Value>>,
    /// Each monitor and the index of its change. They are sorted by ID, so that concurrent edits take
    /// their locks in the same order.
    pub(super) monitors: Vec<(MonitorId, usize)>,
    /// When the edit was stored. Fields that are edited after this keep their newer values.
    pub(super) started_at: Option<Timestamp>,
}

/// The outcome of the batches so far.
#[derive(Default)]
struct Report {
    response: BulkUpdateResponse,
    error_budget: ErrorBudget,
}

impl BulkEdit {
    /// Removes and returns the monitors that don't exist, so that the monitor limit bounds the
    /// edit's size and its number of transactions.
    pub(super) async fn take_missing(
        &mut self,
        api: &Api,
    ) -> Result<Vec<RejectedMonitor>, Problem> {
        let ids = self.monitors.iter().map(|(id, _)| *id).collect();
        let mut tx = api.shared.store.read().await?;
        let existing = monitors::names_by_id(&mut tx, self.caller.organisation, ids).await?;
        let missing = self.monitors.extract_if(.., |(id, _)| !existing.contains_key(id));
        Ok(missing.map(|(id, _)| RejectedMonitor::not_found(id.as_uuid())).collect())
    }

    pub(super) async fn dry_run(&self, api: &Api) -> Result<BulkUpdateResponse, Problem> {
        let mut report = Report::default();
        for batch in self.monitors.chunks(BULK_UPDATE_BATCH_SIZE) {
            let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
            self.apply_batch(api, &mut tx, batch, &mut report).await?;
        }
        Ok(report.response)
    }

    /// Makes the edit, and waits for its end.
    pub(super) async fn start(mut self, api: Api) -> Result<BulkUpdateResponse, Problem> {
        // One batch is atomic by itself.
        if self.monitors.len() <= BULK_UPDATE_BATCH_SIZE {
            let mut report = Report::default();
            let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
            self.apply_batch(&api, &mut tx, &self.monitors, &mut report).await?;
            tx.commit().await?;
            (super::KIND.after_commit)(&api);
            return Ok(report.response);
        }

        let progress = self.store(&api).await?;
        // A separate task isn't cancelled if the client disconnects or times out.
        let task = tokio::spawn(async move { self.run(&api, progress).await });
        task.await.map_err(Problem::internal)?
    }

    /// Stores the edit, once the organisation's previous one has finished.
    async fn store(&mut self, api: &Api) -> Result<Progress, Problem> {
        let organisation_id = self.caller.organisation;
        let progress = Progress { organisation_id, id: clock::new_id(), done: 0 };

        let queued_at = clock::monotonic();
        while queued_at.elapsed() < BULK_UPDATE_QUEUE_TIMEOUT {
            if self.try_store(api, progress).await? {
                return Ok(progress);
            }
            tokio::time::sleep(BULK_UPDATE_QUEUE_POLL_INTERVAL).await;
        }
        Err(Problem::conflict(
            "another bulk update is still running, so nothing was changed; try again later",
        ))
    }

    /// Returns `false` if the organisation has another edit. Waiting and encoding happen outside the
    /// write transaction, which blocks ingest on SQLite.
    async fn try_store(&mut self, api: &Api, progress: Progress) -> Result<bool, Problem> {
        let store = &api.shared.store;
        if bulk_edits::is_running(&mut store.read().await?, progress.organisation_id).await? {
            return Ok(false);
        }

        self.started_at = Some(store.now().await?);
        let json = serde_json::to_vec(self).map_err(Problem::internal)?;
        let context = bulk_edits::encryption_context(progress.organisation_id, progress.id);
        let sealed = api.shared.keys.encrypt(context.as_bytes(), &json);

        let (_bulk_permit, mut tx) = api.bulk_writes.begin(store).await?;
        let is_stored = bulk_edits::insert(&mut tx, progress, &sealed).await?;
        tx.commit().await?;
        Ok(is_stored)
    }

    /// Processes the remaining monitors of a stored edit.
    async fn run(&self, api: &Api, mut progress: Progress) -> Result<BulkUpdateResponse, Problem> {
        let mut report = Report::default();
        let result = self.commit_batches(api, &mut progress, &mut report).await;
        (super::KIND.after_commit)(api);
        let Err(problem) = result else { return Ok(report.response) };

        // The caller lost access during the edit, so repeating the batch would never help.
        if problem.is_forbidden() {
            discard(api, progress).await?;
            return Err(problem);
        }
        warn!(error = problem.error_chain(), "a bulk update was interrupted; will resume");
        Err(Problem::unavailable(format!(
            "the update was interrupted after {} of {} monitors, and continues in the background",
            progress.done,
            self.monitors.len()
        )))
    }

    async fn commit_batches(
        &self,
        api: &Api,
        progress: &mut Progress,
        report: &mut Report,
    ) -> Result<(), Problem> {
        let remaining = self.monitors.get(progress.done as usize..).unwrap_or_default();
        for batch in remaining.chunks(BULK_UPDATE_BATCH_SIZE) {
            let done = progress.done + batch.len() as i64;
            let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
            if !bulk_edits::advance(&mut tx, *progress, done).await? {
                return Err(Problem::unavailable("another task has resumed the update"));
            }
            self.apply_batch(api, &mut tx, batch, report).await?;
            if done == self.monitors.len() as i64 {
                bulk_edits::delete(&mut tx, *progress).await?;
            }
            tx.commit().await?;
            progress.done = done;
        }
        Ok(())
    }

    async fn apply_batch(
        &self,
        api: &Api,
        tx: &mut Tx,
        batch: &[(MonitorId, usize)],
        report: &mut Report,
    ) -> Result<(), Problem> {
        let Report { response, error_budget } = report;
        let mut ctx = Context::new(api, tx, self.caller).await?;
        for (id, change) in batch {
            let id = id.as_uuid();
            let Some(monitor) = resource::load::<Monitor>(&mut ctx, id, Access::LOCK).await? else {
                response.refused.push(RejectedMonitor::not_found(id));
                continue;
            };

            if let Some(source) = &monitor.view.source {
                *response.managed.entry(source.clone()).or_default() += 1;
            }
            let name = monitor.row.spec.name.clone();
            let mut patch = self.changes[*change].clone();
            for path in self.newer_changes(ctx.tx, &monitor).await?.keys() {
                remove_path(&mut patch, path);
            }
            match patch_one(&mut ctx, monitor, patch).await {
                Ok(saved) => response.changed += u32::from(saved.is_changed),
                // A denied change has already been written, so the batch must roll back.
                Err(problem) if self.caller.is_team_editor && problem.is_forbidden() => {
                    return Err(problem);
                }
                Err(problem) => {
                    let errors = error_budget.admit(problem.into_field_errors()?);
                    response.refused.push(RejectedMonitor { id, name, errors });
                }
            }
        }
        Ok(())
    }

    /// Returns the changes that others have made to a monitor since this edit started.
    async fn newer_changes(
        &self,
        tx: &mut Tx,
        Loaded { row, .. }: &Loaded<Monitor>,
    ) -> Result<Diff, StoreError> {
        let Some(started_at) = self.started_at.filter(|time| *time < row.updated_at) else {
            return Ok(Diff::default());
        };
        let organisation = self.caller.organisation;
        let revisions =
            monitor_revisions::list_page(tx, organisation, row.id, row.revision, MAX_NEWER_EDITS)
                .await?;
        let original = revisions.iter().find(|revision| revision.created_at <= started_at);
        Ok(original.map_or_else(Diff::default, |original| Diff::between(&original.spec, &row.spec)))
    }
}

/// Removes a field such as `labels.team` from a patch. The last name may itself contain dots.
fn remove_path(patch: &mut Map<String, Value>, path: &str) {
    if patch.remove(path).is_none()
        && let Some((name, rest)) = path.split_once('.')
        && let Some(Value::Object(fields)) = patch.get_mut(name)
    {
        remove_path(fields, rest);
    }
}

async fn patch_one(
    ctx: &mut Context<'_>,
    monitor: Loaded<Monitor>,
    patch: Map<String, Value>,
) -> Result<Saved<Monitor>, Problem> {
    let draft = resource::apply_patch(&monitor.view, Draft { value: patch, problems: Vec::new() })?;
    resource::save(ctx, Some(monitor), Input { draft, is_patch: true, prepared: None }).await
}

async fn discard(api: &Api, progress: Progress) -> Result<(), StoreError> {
    let mut tx = api.shared.store.begin().await?;
    bulk_edits::delete(&mut tx, progress).await?;
    tx.commit().await
}

/// Finishes the bulk edits that any process has abandoned. Never returns, and is safe to cancel.
pub fn resume_bulk_edits(
    shared: Arc<Shared>,
    bulk_writes: Arc<BulkWrites>,
) -> BoxFuture<'static, ()> {
    let api = Api { bulk_writes, ..Api::new(shared) };
    Box::pin(async move {
        loop {
            // Other tasks already report an unavailable database.
            let edits = claim_abandoned(&api).await.unwrap_or_default();
            join_all(edits.into_iter().map(|(progress, sealed)| resume(&api, progress, sealed)))
                .await;
            tokio::time::sleep(BULK_UPDATE_STALL_TIMEOUT).await;
        }
    })
}

async fn claim_abandoned(api: &Api) -> Result<Vec<(Progress, Vec<u8>)>, StoreError> {
    if !bulk_edits::exists(&mut api.shared.store.read().await?).await? {
        return Ok(Vec::new());
    }
    let mut tx = api.shared.store.begin().await?;
    let timeout = TimeDelta::from_std(BULK_UPDATE_STALL_TIMEOUT);
    let edits = bulk_edits::claim_abandoned(&mut tx, timeout).await?;
    tx.commit().await?;
    Ok(edits)
}

async fn resume(api: &Api, progress: Progress, sealed: Vec<u8>) {
    let context = bulk_edits::encryption_context(progress.organisation_id, progress.id);
    let json = api.shared.keys.decrypt(context.as_bytes(), &sealed).unwrap_or_default();
    let Ok(edit) = serde_json::from_slice::<BulkEdit>(&json) else {
        error!(done = progress.done, "discarding an unfinished bulk update that cannot be read");
        discard(api, progress).await.ok();
        return;
    };
    if let Ok(BulkUpdateResponse { changed, refused, .. }) = edit.run(api, progress).await {
        info!(changed, refused = refused.len(), "finished an interrupted bulk update");
    }
}
