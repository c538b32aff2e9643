//! Steps 5 to 7 for a whole organisation: which agents to trust, and whom to notify of what.
//!
//! One correlator at a time holds the lease of an organisation. A round has three steps, in one
//! transaction. In a large outage, each of the plan's `LaterParts` repeats the last two in its own.
//!
//! 1. `trust.rs` finds agents that fail what others see healthy. Their monitors are evaluated again
//!    before anybody is notified.
//! 2. `announce.rs` decides about the intents that are due. `load.rs` reads them, and `lock.rs`
//!    then locks their monitors.
//! 3. `alerts.rs` compares the alerts of these incidents, and stores the deliveries.
//!
//! Locks are taken in the same order as everywhere: the lease, agents, monitors by id. After that,
//! nobody else can change the incidents of these monitors.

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
use hyperverge_control_core::vantage::{TrustChanges, UNRELATED};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::metrics::labels::Retrying;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::intents::{self, Waiting};
use hyperverge_control_store::leases::Lease;
use hyperverge_control_store::{StoreError, Tx, groups, incidents, sightings, states};
use hyperverge_logging::warn;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The shortest and the longest pause between two comparisons of agents while no notification is
/// due, ms. It grows while they find nothing. Before anybody is notified, suspicious agents are
/// always compared.
const COMPARE_EVERY_MS: (TimeDelta, TimeDelta) =
    (TimeDelta::from_secs(1), TimeDelta::from_secs(10));

/// The longest such pause in a large organisation, whose comparison reads a thousand monitors, ms.
const COMPARE_SAMPLE_EVERY_MS: TimeDelta = TimeDelta::from_secs(30);
/// How long a comparison from before the transaction is valid, ms.
const FLEET_VALID_MS: TimeDelta = TimeDelta::from_secs(2);

/// What a correlator remembers between rounds.
#[derive(Debug)]
pub struct Correlator {
    holder: ProcessId,
    /// When each organisation's agents were compared, and for how many ms that is valid.
    compared: BTreeMap<OrganisationId, (Timestamp, TimeDelta)>,
    /// The longest pause that an organisation needs after its last round.
    pause: Duration,
}

impl Correlator {
    /// Creates a correlator that holds its leases as `holder`.
    pub fn new(holder: ProcessId) -> Self {
        Self { holder, compared: BTreeMap::new(), pause: Duration::ZERO }
    }
}

pub(crate) fn worker(process: &Process) -> Box<dyn Worker> {
    Box::new(Correlator::new(process.shared.run))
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

/// Handles every organisation with work. A failure in one does not stop the others. Returns the
/// first failure.
pub async fn round(shared: &Shared, correlator: &mut Correlator) -> Result<(), StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let failing = i64::try_from(UNRELATED).unwrap_or(i64::MAX);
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
        // Another commit was first. The next round tries again.
        Err(error) if error.is_transient() => {
            shared
                .metrics
                .store_transactions_retried_total
                .with_label_values(&[Retrying::Correlator])
                .inc();
            shared.wake.correlator.notify_one();
            Ok(())
        }
        settled => settled.map(|pause| correlator.pause = correlator.pause.max(pause)),
    }
}

/// Whether a round would write anything, and if so, whether it must compare agents.
async fn worth_it(
    shared: &Shared,
    correlator: &mut Correlator,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Option<bool>, StoreError> {
    let mut tx = shared.store.read().await?;
    let failing = i64::try_from(UNRELATED).unwrap_or(i64::MAX);
    let suspicious = sightings::suspicious(&mut tx, organisation_id, DISTRUSTED, failing).await?;
    if intents::any_due(&mut tx, organisation_id, now).await?
        || !groups::over(&mut tx, organisation_id, 1).await?.is_empty()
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

/// How long a comparison at `now` is valid if it finds nothing, in ms; `None` while the `last` one
/// is still valid. The time doubles, because an agent may fail a few targets for days. A clock that
/// was set back makes the last comparison invalid.
fn good_for(last: Option<(Timestamp, TimeDelta)>, now: Timestamp) -> Option<TimeDelta> {
    let (least, most) = COMPARE_EVERY_MS;
    let Some((at, good_for)) = last else { return Some(least) };
    (!(at..at + good_for).contains(&now)).then(|| (2 * good_for).min(most))
}

/// Runs one round of an organisation. Writes nothing if another process has the lease.
/// Compares the agents if `suspicious`. Returns how long the next round should wait.
pub async fn settle(
    shared: &Shared,
    lease: &Lease,
    suspicious: bool,
) -> Result<Duration, StoreError> {
    let began = clock::monotonic();
    let organisation_id = lease.organisation_id;
    let wait = shared.settings().correlator.group_wait_ms();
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
    if !compared.affected.is_empty() {
        // Lock the monitors of waiting incidents too. A second, later lock could deadlock.
        let waiting = candidates::intents(&mut tx, organisation_id, now).await?;
        let mut monitors = subjects(&mut tx, organisation_id, &waiting).await?;
        monitors.extend(&compared.affected);
        locked = states::lock(&mut tx, organisation_id, monitors.into_iter().collect()).await?;
    }
    trust::reset_states(&mut tx, organisation_id, &compared).await?;
    let mut turned = trust::write_incidents(&mut tx, organisation_id, &compared, wait, now).await?;
    locked.retain(|state| compared.affected.contains(&state.monitor_id));
    turned.add(evaluation::evaluate_locked(&mut tx, organisation_id, locked, wait, now).await?);
    let url = &shared.settings().server.public_url;
    let mut round = announce::Round::read(&mut tx, organisation_id, &mut seen, url, now).await?;
    let written = round.write_first(&mut tx).await?;
    let mut pause = pause::reserve(&mut tx, &held, began.elapsed()).await?;
    tx.commit().await?;
    report_trust(shared, &compared, &turned);
    report::announcements(shared, &written);
    for part in &round.later.parts {
        let mut tx = shared.store.begin().await?;
        // After the round of another replica, this plan is out of date.
        let renewed = CORRELATOR.lease_of(&mut tx, organisation_id, held.holder).await?;
        if renewed.is_none_or(|it| it.fence != held.fence) {
            break;
        }
        let written = round.write_later(&mut tx, part).await?;
        pause = pause::reserve(&mut tx, &held, began.elapsed()).await?;
        tx.commit().await?;
        report::announcements(shared, &written);
    }
    Ok(pause)
}

/// The monitors whose incidents have a pending notification, and those that lead the group of such
/// an incident.
async fn subjects(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    waiting: &[Waiting],
) -> Result<BTreeSet<MonitorId>, StoreError> {
    let ids: BTreeSet<IncidentId> = waiting.iter().map(|one| one.intent.incident_id).collect();
    let ids: Vec<IncidentId> = ids.into_iter().collect();
    let mut monitors = incidents::monitors_of(tx, organisation_id, ids.clone()).await?;
    monitors.extend(groups::leads(tx, organisation_id, ids).await?);
    Ok(monitors)
}

/// Call this after the commit.
fn report_trust(shared: &Shared, compared: &TrustChanges, turned: &EvaluationSummary) {
    let metrics = &shared.metrics;
    turned.count(metrics);
    for fault in &compared.plan.open {
        metrics.vantage_faults_total.with_label_values(&[fault.subject.as_str()]).inc();
        warn!(
            subject = %fault.subject, id = fault.id, arithmetic = fault.arithmetic(),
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
