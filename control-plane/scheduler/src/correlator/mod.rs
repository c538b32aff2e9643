//! Decides which of an organisation's agents to trust and which notifications to send (steps 5 to 7
//! in `ARCHITECTURE.md`).
//!
//! Only the correlator that holds an organisation's lease processes it. Each round runs three steps
//! in one transaction:
//!
//! 1. `trust` finds agents that report failures for targets that other agents see as healthy. Their
//!    monitors are re-evaluated before anyone is notified.
//! 2. `announce` processes the notification intents that are due. `load` reads them, and `lock`
//!    then locks their monitors.
//! 3. `alerts` reconciles the alerts for those incidents and enqueues the deliveries.
//!
//! In a large outage the plan is split, and each of its `LaterParts` repeats steps 2 and 3 in a
//! separate transaction.
//!
//! Locks follow the global order: the lease, then agents, then monitors by ID. While a monitor is
//! locked, no other transaction can change its incidents.

mod alerts;
mod announce;
mod apply;
mod candidates;
mod covered;
mod fleet;
pub mod follow_ups;
mod large_groups;
mod load;
mod lock;
mod neighbours;
mod offline;
pub mod pause;
mod report;
mod routers;
mod trust;

use crate::limits;
use crate::table::CORRELATOR;
use crate::task::{Outcome, Process, Worker};
use async_trait::async_trait;
use fleet::LazyFleet;
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::DISTRUSTED;
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId, ProcessId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::vantage::{TrustChanges, MIN_UNRELATED_TARGETS};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::metrics::labels::RetrySource;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::intents::{self, PendingIntentRow};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, Tx, groups, incidents, sightings, states};
use hyperverge_logging::warn;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Minimum and maximum interval between agent trust checks while no notification is due.
///
/// The interval grows as long as the checks find nothing. Suspicious agents are always checked
/// before a notification is sent.
const COMPARE_EVERY_MS: (TimeDelta, TimeDelta) = (TimeDelta::from_secs(1), TimeDelta::from_secs(10));

/// Maximum interval between trust checks in a large organisation, where each check samples a
/// thousand monitors.
const COMPARE_SAMPLE_EVERY_MS: TimeDelta = TimeDelta::from_secs(30);
/// How long a trust check made before the write transaction remains valid.
const FLEET_VALID_MS: TimeDelta = TimeDelta::from_secs(2);

/// Correlator state that is kept in memory between rounds.
#[derive(Debug)]
pub struct Correlator {
    holder: ProcessId,
    /// The time and validity period of the last trust check, keyed by organisation ID.
    compared: BTreeMap<OrganisationId, (Timestamp, TimeDelta)>,
    /// Delay before the next round: the longest that any organisation requested.
    pause: Duration,
}

impl Correlator {
    /// Creates a correlator that holds its leases as `holder`.
    pub fn new(holder: ProcessId) -> Self {
        Self { holder, compared: BTreeMap::new(), pause: Duration::ZERO }
    }
}

pub(crate) fn worker(process: &Process) -> Box<dyn Worker> {
    Box::new(Correlator::new(process.shared.instance_id))
}

#[async_trait]
impl Worker for Correlator {
    async fn round(&mut self, process: &Process) -> Outcome {
        Ok(round(&process.shared, self).await?.into())
    }

    fn take_pause(&mut self) -> Duration {
        std::mem::take(&mut self.pause)
    }
}

/// Processes every organisation with pending work. Continues after an error, and returns the first
/// error.
pub async fn round(shared: &Shared, correlator: &mut Correlator) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let failing = i64::try_from(MIN_UNRELATED_TARGETS).unwrap_or(i64::MAX);
    let limit = limits::CORRELATED_ORGANISATIONS;
    let busy = intents::organisations_with_work(&mut tx, now, failing, limit).await?;
    drop(tx);

    let mut failed = Ok(());
    for organisation_id in busy {
        failed = failed.and(organisation(shared, correlator, organisation_id, now).await);
    }
    failed
}

async fn organisation(
    shared: &Shared,
    correlator: &mut Correlator,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let holder = correlator.holder;
    let lease = CORRELATOR.lease_of(&mut tx, organisation_id, holder).await?;
    tx.commit().await?;
    let Some(lease) = lease else { return Ok(()) };
    let Some(suspicious) = worth_it(shared, correlator, organisation_id, now).await? else {
        return Ok(());
    };

    let began = clock::monotonic();
    let settled = settle(shared, &lease, suspicious).await;
    shared.metrics.correlator_duration_seconds.observe(began.elapsed().as_secs_f64());

    match settled {
        // The transaction conflicted with another. Retry in the next round.
        Err(error) if error.is_transient() => {
            shared
                .metrics
                .store_transactions_retried_total
                .with_label_values(&[RetrySource::Correlator])
                .inc();
            shared.wake.correlator.notify_one();
            Ok(())
        }
        settled => settled.map(|pause| correlator.pause = correlator.pause.max(pause)),
    }
}

/// Returns `None` if a round would have nothing to write. Otherwise, returns whether the round must
/// check agent trust.
async fn worth_it(
    shared: &Shared,
    correlator: &mut Correlator,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Option<bool>, StoreError> {
    let mut tx = shared.store.read().await?;
    let failing = i64::try_from(MIN_UNRELATED_TARGETS).unwrap_or(i64::MAX);
    let suspicious = sightings::needs_trust_evaluation(&mut tx, organisation_id, DISTRUSTED, failing).await?;
    if intents::any_due(&mut tx, organisation_id, now).await?
        || !groups::list_ready_to_close(&mut tx, organisation_id, 1).await?.is_empty()
    {
        return Ok(Some(suspicious));
    }

    let last = correlator.compared.get(&organisation_id).copied();
    if !suspicious {
        correlator.compared.remove(&organisation_id);
        return Ok(None);
    }
    let Some(rest) = good_for(last, now) else { return Ok(None) };

    let mut seen = LazyFleet::default();
    let found = !trust::compare(&mut tx, organisation_id, &mut seen, now).await?.plan.is_empty();
    let rest = match found {
        true => COMPARE_EVERY_MS.0,
        false if seen.is_sample() && rest == COMPARE_EVERY_MS.1 => COMPARE_SAMPLE_EVERY_MS,
        false => rest,
    };
    correlator.compared.insert(organisation_id, (now, rest));
    Ok(found.then_some(true))
}

/// Returns how long a trust check at `now` stays valid if it finds nothing, or `None` if
/// `last_check` is still valid.
///
/// The interval doubles each time, because an agent may fail a few targets for days. The last check
/// is invalidated if the clock has gone backwards.
fn good_for(last: Option<(Timestamp, TimeDelta)>, now: Timestamp) -> Option<TimeDelta> {
    let (least, most) = COMPARE_EVERY_MS;
    let Some((at, good_for)) = last else { return Some(least) };
    (!(at..at + good_for).contains(&now)).then(|| (2 * good_for).min(most))
}

/// Runs one round for an organisation and returns the delay before the next round.
///
/// Agent trust is re-evaluated if `check_trust` is set. Nothing is written if another process holds
/// the lease.
pub async fn settle(
    shared: &Shared,
    lease: &Lease,
    suspicious: bool,
) -> Result<Duration, StoreError> {
    let began = clock::monotonic();
    let organisation_id = lease.organisation_id;
    let wait = shared.settings().correlator.group_wait();
    let early = match suspicious {
        true => trust::compare_early(&shared.store, organisation_id).await?,
        false => None,
    };

    let mut tx = shared.store.begin().await?;
    let Some(held) = CORRELATOR.lease_of(&mut tx, organisation_id, lease.holder).await? else {
        return Ok(Duration::ZERO);
    };
    let now = tx.now().await?;

    let early = early.filter(|(at, _)| (*at..*at + FLEET_VALID_MS).contains(&now));
    let must_compare = suspicious && early.is_none();
    let mut seen = early.map(|(_, seen)| seen).unwrap_or_default();
    let compared = match must_compare {
        true => trust::compare(&mut tx, organisation_id, &mut seen, now).await?,
        false => TrustChanges::default(),
    };
    trust::write_votes(&mut tx, organisation_id, &compared, now).await?;

    let mut locked = Vec::new();
    if !compared.affected_monitors.is_empty() {
        // Also lock the monitors with pending notifications now, because locking them later could
        // deadlock.
        let waiting = candidates::intents(&mut tx, organisation_id, now).await?;
        let mut monitors = subjects(&mut tx, organisation_id, &waiting).await?;
        monitors.extend(&compared.affected_monitors);
        locked = states::lock(&mut tx, organisation_id, monitors.into_iter().collect()).await?;
    }

    trust::reset_states(&mut tx, organisation_id, &compared).await?;
    let mut turned = trust::write_incidents(&mut tx, organisation_id, &compared, wait, now).await?;
    locked.retain(|state| compared.affected_monitors.contains(&state.monitor_id));
    turned.merge(evaluation::evaluate_locked(&mut tx, organisation_id, locked, wait, now).await?);

    let url = &shared.settings().server.public_url;
    let mut round = announce::Round::read(&mut tx, organisation_id, &mut seen, url, now).await?;
    let written = round.write_first(&mut tx).await?;
    let mut pause = pause::reserve(&mut tx, &held, began.elapsed()).await?;
    tx.commit().await?;
    report_trust(shared, &compared, &turned);
    report::announcements(shared, &written);

    for part in &round.later.batches {
        let mut tx = shared.store.begin().await?;
        // Stop if another replica has run a round in the meantime, because the plan is then stale.
        let renewed = CORRELATOR.lease_of(&mut tx, organisation_id, held.holder).await?;
        if renewed.is_none_or(|it| it.fencing_token != held.fencing_token) {
            break;
        }

        let written = round.write_later(&mut tx, part).await?;
        pause = pause::reserve(&mut tx, &held, began.elapsed()).await?;
        tx.commit().await?;
        report::announcements(shared, &written);
    }
    Ok(pause)
}

/// Returns the monitors whose incidents have a pending notification or lead a group that contains
/// such an incident.
async fn subjects(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    waiting: &[PendingIntentRow],
) -> Result<BTreeSet<MonitorId>, StoreError> {
    let ids: BTreeSet<IncidentId> = waiting.iter().map(|one| one.intent.incident_id).collect();
    let ids: Vec<IncidentId> = ids.into_iter().collect();
    let mut monitors = incidents::affected_monitor_ids(tx, organisation_id, ids.clone()).await?;
    monitors.extend(groups::lead_monitor_ids(tx, organisation_id, ids).await?);
    Ok(monitors)
}

/// Records metrics and logs newly distrusted agents and regions. Call this after the commit.
fn report_trust(shared: &Shared, compared: &TrustChanges, turned: &EvaluationSummary) {
    let metrics = &shared.metrics;
    turned.record_metrics(metrics);
    for fault in &compared.plan.incidents_to_open {
        metrics.vantage_faults_total.with_label_values(&[fault.subject.as_str()]).inc();
        warn!(
            subject = %fault.subject, id = fault.id, arithmetic = fault.explanation(),
            "an agent or a region is distrusted"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_as_it_was_is_compared_less_and_less_often() {
        let (mut last, mut at) = (None, Vec::new());
        for now in (0..60_000).step_by(500).map(Timestamp::from_millis) {
            if let Some(rest) = good_for(last, now) {
                last = Some((now, rest));
                at.push(now.as_millis());
            }
        }
        assert_eq!(at, [0, 1_000, 3_000, 7_000, 15_000, 25_000, 35_000, 45_000, 55_000]);
        assert!(
            good_for(
                Some((Timestamp::from_millis(9_000), TimeDelta::from_secs(4))),
                Timestamp::from_millis(8_999)
            )
            .is_some(),
            "the clock was set back"
        );
    }
}
