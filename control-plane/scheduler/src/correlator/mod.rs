//! Decides which of an organisation's agents to trust and which notifications to send (steps 5 to 7
//! in `ARCHITECTURE.md`).
//!
//! Only the correlator that holds an organisation's lease processes it. Each run performs three
//! steps in one transaction:
//!
//! 1. `trust` finds agents that report failures for targets that other agents see as healthy. Their
//!    monitors are re-evaluated before anyone is notified.
//! 2. `announce` processes the pending notifications that are due. `load` reads them, and `lock`
//!    then locks their monitors.
//! 3. `alerts` reconciles the alerts for those incidents and enqueues the deliveries.
//!
//! In a large outage the plan is split into batches (`BatchedPlan`), each of which repeats steps 2 and 3
//! in a separate transaction.
//!
//! Locks follow the global order: the lease, then agents, then monitors by ID. While a monitor is
//! locked, no other transaction can change its incidents.

mod alerts;
mod announce;
mod apply;
mod candidates;
mod causes;
mod fleet;
pub mod follow_ups;
mod history;
mod large_groups;
mod load;
mod lock;
mod neighbours;
mod offline;
pub mod pause;
pub mod replay;
mod report;
mod routers;
mod trust;

pub(crate) use trust::load_networks;

use crate::limits;
use crate::table::CORRELATOR;
use crate::task::{TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use fleet::LazyFleet;
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::DISTRUSTED;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId, ProcessId};
use hyperverge_control_core::paging::QueuedNotification;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::vantage::{MIN_UNRELATED_TARGETS, TrustChanges};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::metrics::labels::RetrySource;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::intents;
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, Tx, groups, incidents, states, target_observations};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tracing::warn;

/// Minimum and maximum interval between routine scans for agents that report false failures. The
/// interval grows as long as the scans find nothing.
///
/// It doesn't apply when a notification is due, because suspicious agents are always examined
/// before sending.
const TRUST_CHECK_BACKOFF: (TimeDelta, TimeDelta) =
    (TimeDelta::from_secs(1), TimeDelta::from_secs(10));

/// Maximum interval between scans for unreliable agents in a large organisation, where each scan
/// samples a thousand monitors.
const SAMPLED_TRUST_CHECK_INTERVAL: TimeDelta = TimeDelta::from_secs(30);

/// Correlator state that is kept in memory between runs.
#[derive(Debug)]
pub struct Correlator {
    process_id: ProcessId,
    /// When each organisation was last scanned for unreliable agents, and how long that result
    /// stays valid.
    last_trust_checks: BTreeMap<OrganisationId, (Timestamp, TimeDelta)>,
    /// Delay before the next run: the longest that any organisation requested.
    pause: Duration,
}

impl Correlator {
    /// Creates a correlator that acquires its leases under `process_id`.
    pub fn new(process_id: ProcessId) -> Self {
        Self { process_id, last_trust_checks: BTreeMap::new(), pause: Duration::ZERO }
    }
}

pub(crate) fn worker(context: &TaskContext) -> Box<dyn Worker> {
    Box::new(Correlator::new(context.shared.instance_id))
}

#[async_trait]
impl Worker for Correlator {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        Ok(run_once(&context.shared, self).await?.into())
    }

    fn take_pause(&mut self) -> Duration {
        std::mem::take(&mut self.pause)
    }
}

/// Processes every organisation with pending work. Continues after an error, and returns the first
/// error.
pub async fn run_once(shared: &Shared, correlator: &mut Correlator) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let min_failing_monitors = i64::try_from(MIN_UNRELATED_TARGETS).unwrap_or(i64::MAX);
    let limit = limits::MAX_CORRELATED_ORGANISATIONS;
    let organisation_ids =
        intents::organisations_with_work(&mut tx, now, min_failing_monitors, limit).await?;
    drop(tx);

    let mut result = Ok(());
    for organisation_id in organisation_ids {
        result = result.and(process_organisation(shared, correlator, organisation_id, now).await);
    }
    result
}

async fn process_organisation(
    shared: &Shared,
    correlator: &mut Correlator,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin_unsynced().await?;
    let process_id = correlator.process_id;
    let lease = CORRELATOR.acquire_organisation_lease(&mut tx, organisation_id, process_id).await?;
    tx.commit().await?;
    let Some(lease) = lease else { return Ok(()) };
    let Some(check_trust) = check_for_work(shared, correlator, organisation_id, now).await? else {
        return Ok(());
    };

    let started_at = clock::monotonic();
    let result = correlate_organisation(shared, &lease, check_trust).await;
    shared.metrics.correlator_duration_seconds.observe(started_at.elapsed().as_secs_f64());

    match result {
        // The transaction conflicted with a concurrent transaction. Retry on the next run.
        Err(error) if error.is_transient() => {
            shared
                .metrics
                .store_transactions_retried_total
                .with_label_values(&[RetrySource::Correlator])
                .inc();
            shared.wake_signals.correlator.notify_one();
            Ok(())
        }
        result => result.map(|pause| correlator.pause = correlator.pause.max(pause)),
    }
}

/// Returns `None` if the organisation has no pending work. Otherwise, returns whether its agents
/// must be checked for false failure reports.
async fn check_for_work(
    shared: &Shared,
    correlator: &mut Correlator,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Option<bool>, StoreError> {
    let mut tx = shared.store.read().await?;
    let min_failing_monitors = i64::try_from(MIN_UNRELATED_TARGETS).unwrap_or(i64::MAX);
    let has_suspicious_agents = target_observations::needs_trust_evaluation(
        &mut tx,
        organisation_id,
        DISTRUSTED,
        min_failing_monitors,
    )
    .await?;
    if intents::any_due(&mut tx, organisation_id, now).await?
        || !groups::list_ready_to_close(&mut tx, organisation_id, 1).await?.is_empty()
    {
        return Ok(Some(has_suspicious_agents));
    }

    let last_check = correlator.last_trust_checks.get(&organisation_id).copied();
    if !has_suspicious_agents {
        correlator.last_trust_checks.remove(&organisation_id);
        return Ok(None);
    }
    let Some(interval) = next_check_interval(last_check, now) else { return Ok(None) };

    let mut lazy_fleet = LazyFleet::default();
    let has_changes = !trust::plan_trust_changes(&mut tx, organisation_id, &mut lazy_fleet, now)
        .await?
        .plan
        .is_empty();
    let interval = match has_changes {
        true => TRUST_CHECK_BACKOFF.0,
        false if lazy_fleet.is_sample() && interval == TRUST_CHECK_BACKOFF.1 => {
            SAMPLED_TRUST_CHECK_INTERVAL
        }
        false => interval,
    };
    correlator.last_trust_checks.insert(organisation_id, (now, interval));
    Ok(has_changes.then_some(true))
}

/// Returns `None` if no scan for unreliable agents is due at `now`. Otherwise, returns how long to
/// wait after this scan.
///
/// The wait doubles each time, because an agent may report the same few failures for days. A scan
/// is always due if the clock has gone backwards.
fn next_check_interval(
    last_check: Option<(Timestamp, TimeDelta)>,
    now: Timestamp,
) -> Option<TimeDelta> {
    let (min_interval, max_interval) = TRUST_CHECK_BACKOFF;
    let Some((checked_at, interval)) = last_check else { return Some(min_interval) };
    (!(checked_at..checked_at + interval).contains(&now)).then(|| (2 * interval).min(max_interval))
}

/// Runs the correlator once for an organisation and returns the delay before the next run.
///
/// Agents are checked for false failure reports if `check_trust` is set. Nothing is written if
/// another process holds the lease.
pub async fn correlate_organisation(
    shared: &Shared,
    lease: &Lease,
    check_trust: bool,
) -> Result<Duration, StoreError> {
    let started_at = clock::monotonic();
    let organisation_id = lease.organisation_id;
    let group_wait = shared.settings().correlator.group_wait();

    let mut tx = shared.store.begin().await?;
    let Some(current_lease) =
        CORRELATOR.acquire_organisation_lease(&mut tx, organisation_id, lease.holder).await?
    else {
        return Ok(Duration::ZERO);
    };
    let now = tx.now().await?;

    let mut lazy_fleet = LazyFleet::default();
    let trust_changes = if check_trust {
        trust::plan_trust_changes(&mut tx, organisation_id, &mut lazy_fleet, now).await?
    } else {
        TrustChanges::default()
    };
    let summary =
        apply_trust_changes(&mut tx, organisation_id, &trust_changes, group_wait, now).await?;

    let url = &shared.settings().server.public_url;
    let mut notification_run = announce::NotificationRun::prepare(
        &mut tx,
        organisation_id,
        &mut lazy_fleet,
        url,
        group_wait,
        now,
    )
    .await?;
    let outcome = notification_run.write_first_batch(&mut tx).await?;
    let mut pause =
        pause::extend_lease_for_pause(&mut tx, &current_lease, started_at.elapsed()).await?;
    tx.commit().await?;
    report_trust_changes(shared, &trust_changes, &summary);
    report::record_announcements(shared, &outcome);

    for batch in notification_run.plan.deferred_batches() {
        let mut tx = shared.store.begin().await?;
        // Stop if another replica has held the lease in the meantime, because the plan is then
        // stale.
        let renewed_lease = CORRELATOR
            .acquire_organisation_lease(&mut tx, organisation_id, current_lease.holder)
            .await?;
        if renewed_lease
            .is_none_or(|new_lease| new_lease.fencing_token != current_lease.fencing_token)
        {
            break;
        }

        let outcome = notification_run.write_deferred_batch(&mut tx, batch).await?;
        pause =
            pause::extend_lease_for_pause(&mut tx, &current_lease, started_at.elapsed()).await?;
        tx.commit().await?;
        report::record_announcements(shared, &outcome);
    }
    Ok(pause)
}

/// Writes the changes in agent trust and re-evaluates the affected monitors.
async fn apply_trust_changes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    trust_changes: &TrustChanges,
    group_wait: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    trust::update_agents(tx, organisation_id, trust_changes, now).await?;

    let mut locked_states = Vec::new();
    if !trust_changes.affected_monitors.is_empty() {
        // Also lock the monitors with pending notifications now, because locking them later could
        // deadlock.
        let pending_notifications =
            candidates::load_pending_notifications(tx, organisation_id, now).await?;
        let mut monitors = monitors_to_lock(tx, organisation_id, &pending_notifications).await?;
        monitors.extend(&trust_changes.affected_monitors);
        locked_states = states::lock(tx, organisation_id, monitors.into_iter().collect()).await?;
    }

    trust::reset_states(tx, organisation_id, trust_changes, now).await?;
    let mut summary =
        trust::write_incidents(tx, organisation_id, trust_changes, group_wait, now).await?;
    locked_states.retain(|state| trust_changes.affected_monitors.contains(&state.monitor_id));
    summary.merge(
        evaluation::evaluate_locked(tx, organisation_id, locked_states, group_wait, now).await?,
    );
    Ok(summary)
}

/// Returns the monitors that have a pending notification. For incidents in a group, also returns
/// the monitor of the group's primary incident.
async fn monitors_to_lock(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    pending_notifications: &[QueuedNotification],
) -> Result<BTreeSet<MonitorId>, StoreError> {
    let ids: BTreeSet<IncidentId> =
        pending_notifications.iter().map(|entry| entry.incident_id).collect();
    let ids: Vec<IncidentId> = ids.into_iter().collect();
    let mut monitors = incidents::affected_monitor_ids(tx, organisation_id, ids.clone()).await?;
    monitors.extend(groups::primary_incident_monitor_ids(tx, organisation_id, ids).await?);
    Ok(monitors)
}

/// Records metrics, and logs the agents and regions newly flagged as unreliable. Call this after
/// the commit.
fn report_trust_changes(
    shared: &Shared,
    trust_changes: &TrustChanges,
    summary: &EvaluationSummary,
) {
    let metrics = &shared.metrics;
    summary.record_metrics(metrics);
    for fault in &trust_changes.plan.incidents_to_open {
        metrics.agent_faults_total.with_label_values(&[fault.subject.as_str()]).inc();
        warn!(
            subject = %fault.subject, id = fault.id, arithmetic = fault.explanation(),
            "agent or region marked unreliable"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_reliability_checks_back_off_while_nothing_changes() {
        let mut last_check = None;
        let mut check_times = Vec::new();
        for now in (0..60_000).step_by(500).map(Timestamp::from_millis) {
            if let Some(interval) = next_check_interval(last_check, now) {
                last_check = Some((now, interval));
                check_times.push(now.as_millis());
            }
        }
        assert_eq!(check_times, [0, 1_000, 3_000, 7_000, 15_000, 25_000, 35_000, 45_000, 55_000]);
        assert!(
            next_check_interval(
                Some((Timestamp::from_millis(9_000), TimeDelta::from_secs(4))),
                Timestamp::from_millis(8_999)
            )
            .is_some(),
            "the clock was set back"
        );
    }
}
