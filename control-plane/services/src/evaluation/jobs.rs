//! Evaluates heartbeat monitors, which receive pings from jobs instead of running checks.

use super::{EvaluationSummary, evaluate_locked};
use futures_util::future::BoxFuture;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::heartbeat::{JobStatus, PingHistory, job_status};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::NO_DATA_AFTER;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::heartbeats::JobReport;
use hyperverge_control_store::states::{self, MonitorState};
use hyperverge_control_store::{StoreError, Tx, heartbeats};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

/// Evaluates heartbeat monitors that the caller has locked. Also schedules each monitor's next
/// evaluation, for when its state could change if no ping arrives.
pub fn evaluate_jobs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    locked_states: Vec<MonitorState>,
    group_wait: TimeDelta,
    now: Timestamp,
) -> BoxFuture<'_, Result<EvaluationSummary, StoreError>> {
    Box::pin(async move {
        let ids: Vec<MonitorId> = locked_states.iter().map(|state| state.monitor_id).collect();
        let summary = evaluate_locked(tx, organisation_id, locked_states, group_wait, now).await?;

        let ping_states = heartbeats::load_states(tx, organisation_id, ids.clone()).await?;
        for (id, _, spec) in states::load_specs(tx, organisation_id, &ids).await? {
            let ping_state = ping_states.get(&id).filter(|_| spec.kind == Kind::Heartbeat);
            let next_due_at = ping_state.map_or(Timestamp::MAX, |state| {
                next_evaluation_at(&job_status(&spec, state, now), now)
            });
            heartbeats::schedule_next(tx, organisation_id, id, next_due_at).await?;
        }
        Ok(summary)
    })
}

/// Stores a ping with its arrival time and evaluates the monitor. Returns `None` if the monitor
/// doesn't exist.
pub async fn record_ping(
    tx: &mut Tx,
    job @ (organisation_id, _): (OrganisationId, MonitorId),
    report: &JobReport,
    group_wait: TimeDelta,
) -> Result<Option<EvaluationSummary>, StoreError> {
    let Some(LockedJob { locked_states, spec, mut ping_state, mut summary }) =
        lock_job(tx, job, group_wait, report.at).await?
    else {
        return Ok(None);
    };

    ping_state.record_ping(&spec, report.kind, report.exit_code, report.at);
    heartbeats::insert_report(tx, job, report, &ping_state).await?;
    let now = tx.now().await?.max(report.at);
    summary.merge(evaluate_jobs(tx, organisation_id, locked_states, group_wait, now).await?);
    Ok(Some(summary))
}

/// Locks a heartbeat monitor and loads its state, in preparation for a ping or an edit.
///
/// If the monitor was overdue at `as_of` but is still stored as up, it is evaluated first so that
/// the gap isn't counted as uptime.
pub async fn lock_job(
    tx: &mut Tx,
    (organisation_id, monitor_id): (OrganisationId, MonitorId),
    group_wait: TimeDelta,
    as_of: Timestamp,
) -> Result<Option<LockedJob>, StoreError> {
    let mut locked_states = states::lock(tx, organisation_id, vec![monitor_id]).await?;
    let ping_state =
        heartbeats::load_states(tx, organisation_id, vec![monitor_id]).await?.remove(&monitor_id);
    let spec = states::load_specs(tx, organisation_id, &[monitor_id]).await?.pop();
    let Some((ping_state, (.., spec))) = ping_state.zip(spec) else { return Ok(None) };

    let now = tx.now().await?;
    let mut summary = EvaluationSummary::default();
    let JobStatus { fault, no_data, .. } = job_status(&spec, &ping_state, as_of);
    let is_up = locked_states.iter().any(|state| state.verdict == Verdict::Up);
    if is_up && spec.kind == Kind::Heartbeat && (fault.is_some() || no_data.is_some()) {
        summary = evaluate_jobs(tx, organisation_id, locked_states, group_wait, now).await?;
        locked_states = states::lock(tx, organisation_id, vec![monitor_id]).await?;
    }
    Ok(Some(LockedJob { locked_states, spec, ping_state, summary }))
}

/// A heartbeat monitor locked by [`lock_job`], with any changes from evaluating it.
#[derive(Debug)]
pub struct LockedJob {
    pub locked_states: Vec<MonitorState>,
    pub spec: MonitorSpec,
    pub ping_state: PingHistory,
    pub summary: EvaluationSummary,
}

/// Returns the next time at which the job's state could change or a no-data notification is due.
fn next_evaluation_at(status: &JobStatus, now: Timestamp) -> Timestamp {
    let no_data = status.no_data.as_ref();
    let notify_at = no_data.map(|gap| gap.missing_since.saturating_add(NO_DATA_AFTER));
    notify_at
        .filter(|at| *at > now)
        .map_or(status.next_change_at, |at| at.min(status.next_change_at))
}
