//! Updates monitor states and incidents from newly ingested check results (steps 5 and 6).
//!
//! Most reports are *routine*: a scheduled check succeeded. A routine report can't change a monitor
//! that is steadily up, so one query per region filters those monitors out. Only the remaining
//! monitors are evaluated. They are locked in ID order to avoid deadlocks.

use super::{Source, lasting};
use hyperverge_control_core::correlation::{CheckReport, LatestCheck, SlotReport};
use hyperverge_control_core::evaluation::{OutdatedHistory, RegionReports, MonitorWithRegions, evaluate};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::confirm::{self, ConfirmationStats};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::spans::StoredChecks;
use hyperverge_control_store::confirmations::{self, RegionTally};
use hyperverge_control_store::{StoreError, Tx, record, results, states};
use hyperverge_protocol::outcome::Outcome;
use std::collections::{BTreeMap, BTreeSet};

/// An organisation ID and a region ID.
type Place = (OrganisationId, RegionId);
/// A monitor ID and a revision number.
type Question = (MonitorId, i64);
pub(super) type ReportsByMonitor = BTreeMap<Question, Vec<SlotReport>>;

/// The reports received in one ingest transaction, awaiting evaluation.
#[derive(Debug, Default)]
pub(super) struct GroupReports {
    by_place: BTreeMap<Place, ReportsByMonitor>,
    /// Maps each monitor with a non-routine report to the last agent that sent such a report.
    eventful: BTreeMap<Place, BTreeMap<MonitorId, String>>,
    /// Results of confirmation checks, keyed by organisation ID, round ID and region ID.
    answers: BTreeMap<OrganisationId, BTreeMap<ConfirmationId, BTreeMap<RegionId, RegionTally>>>,
    /// The latest check stored before each monitor's first non-routine report.
    newest: BTreeMap<Place, BTreeMap<Question, LatestCheck>>,
    /// Monitors already handled by `load_previous_checks`. A second lookup could return the very
    /// results that are awaiting evaluation.
    asked: BTreeSet<(Place, MonitorId)>,
    /// History invalidated by late reports, keyed by organisation ID and then by monitor ID.
    late: BTreeMap<OrganisationId, BTreeMap<MonitorId, OutdatedHistory>>,
    /// Results retained for trace export.
    pub(super) checks: StoredChecks,
}

impl GroupReports {
    /// Queues a report for evaluation.
    ///
    /// `report` is `None` if the result can't affect the monitor's current state, for example
    /// because the check is too old.
    pub(super) fn add(
        &mut self,
        source: &Source,
        monitor_id: MonitorId,
        revision: i64,
        report: Option<SlotReport>,
    ) {
        let Some(report) = report else { return };
        let place = (source.organisation_id, source.region_id);

        if !report.is_routine() {
            let eventful = self.eventful.entry(place).or_default();
            eventful.insert(monitor_id, source.agent_id.clone());
        }

        if let SlotReport::Check(CheckReport { confirmation: Some(mark), outcome, .. }) = &report {
            let confirmations = self.answers.entry(source.organisation_id).or_default();
            let regions = confirmations.entry(mark.id).or_default();
            let answer = regions.entry(source.region_id).or_default();
            match outcome {
                Outcome::Ok | Outcome::Degraded => answer.succeeded = true,
                _ => answer.failures += 1,
            }
        }

        let questions = self.by_place.entry(place).or_default();
        questions.entry((monitor_id, revision)).or_default().push(report);
    }

    /// Records that a report arrived late, so the monitor's history must be recalculated starting
    /// at `from`.
    pub(super) fn add_late(&mut self, source: &Source, monitor_id: MonitorId, from: Timestamp) {
        let monitors = self.late.entry(source.organisation_id).or_default();
        let known = monitors.entry(monitor_id).or_insert(OutdatedHistory { from, is_late: true });
        known.from = known.from.min(from);
    }

    /// Loads the latest stored check for monitors with a non-routine report. Each monitor is looked
    /// up only once.
    pub(super) async fn read_newest(
        &mut self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        region_id: RegionId,
    ) -> Result<(), StoreError> {
        let place = (organisation_id, region_id);
        let Some(eventful) = self.eventful.get(&place) else { return Ok(()) };
        let ids: Vec<MonitorId> =
            eventful.keys().filter(|id| self.asked.insert((place, **id))).copied().collect();
        if ids.is_empty() {
            return Ok(());
        }

        // A revision that is already failing needs no lookup, because its region state includes the
        // latest check.
        let failing = states::find_failing_in_region(tx, organisation_id, region_id, ids.clone()).await?;
        let reported = self.by_place.get(&place);
        let is_unknown = |id: &MonitorId| {
            let questions =
                reported.into_iter().flat_map(|it| it.range((*id, i64::MIN)..=(*id, i64::MAX)));
            questions.map(|(question, _)| question).any(|question| !failing.contains(question))
        };

        let ids: Vec<MonitorId> = ids.into_iter().filter(is_unknown).collect();
        if !ids.is_empty() {
            let found = results::load_latest_slots(tx, organisation_id, region_id, ids).await?;
            self.newest.entry(place).or_default().extend(found);
        }
        Ok(())
    }

    /// Evaluates the monitors whose state may have changed, and requests confirmation checks for
    /// monitors that have started failing.
    pub(super) async fn correlate(
        mut self,
        tx: &mut Tx,
        group_wait_ms: TimeDelta,
        now: Timestamp,
    ) -> Result<(EvaluationSummary, ConfirmationStats), StoreError> {
        let (mut summary, mut confirmed) = (EvaluationSummary::default(), ConfirmationStats::default());
        let organisations: BTreeSet<OrganisationId> =
            self.by_place.keys().map(|(id, _)| id).chain(self.late.keys()).copied().collect();

        for organisation_id in organisations {
            let mut late = self.late.remove(&organisation_id).unwrap_or_default();
            let locked = self.lock_changing(tx, organisation_id, now).await?;

            let mut monitors = Vec::new();
            if !locked.is_empty() {
                monitors = evaluation::load(tx, organisation_id, locked).await?;
                for one in &mut monitors {
                    let reports = self.take(organisation_id, &one.snapshot.monitor);
                    one.changes = evaluate(&mut one.snapshot, &reports, group_wait_ms, now);
                    if let Some(changed) = one.changes.outdated_history {
                        one.changes.outdated_history =
                            changed.merge(late.remove(&one.snapshot.state.monitor_id));
                    }
                }
                summary.merge(
                    evaluation::apply(tx, organisation_id, &mut monitors, group_wait_ms, now)
                        .await?,
                );
            }

            record::mark_outdated(tx, organisation_id, &late, record::MarkReason::Backlog, now).await?;
            if let Some(answers) = self.answers.remove(&organisation_id) {
                confirmed.completed +=
                    confirmations::record_results(tx, organisation_id, &answers, now).await?;
            }
            confirmed.add(confirm::request_checks(tx, organisation_id, &monitors, now).await?);
        }

        Ok((summary, confirmed))
    }

    /// Locks the monitors that the reports could affect, and returns those that need evaluating.
    async fn lock_changing(
        &self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        now: Timestamp,
    ) -> Result<Vec<states::MonitorState>, StoreError> {
        let (mut unsteady, mut by_region) = (BTreeSet::new(), Vec::new());
        for ((organisation, region_id), questions) in &self.by_place {
            if *organisation != organisation_id {
                continue;
            }

            let place = (organisation_id, *region_id);
            let eventful = self.eventful.get(&place).cloned().unwrap_or_default();
            let plain: BTreeSet<MonitorId> = questions
                .keys()
                .map(|(monitor_id, _)| *monitor_id)
                .filter(|id| !eventful.contains_key(id))
                .collect();
            let plain = plain.into_iter().collect();
            unsteady.extend(states::find_unsteady(tx, organisation_id, *region_id, plain, now).await?);
            unsteady.extend(eventful.into_keys());
            by_region.push((*region_id, questions));
        }

        if unsteady.is_empty() {
            return Ok(Vec::new());
        }
        lasting::lock_changing(tx, organisation_id, unsteady.into_iter().collect(), by_region, now)
            .await
    }

    /// Removes and returns each region's reports for the monitor's current revision.
    fn take(
        &mut self,
        organisation_id: OrganisationId,
        monitor: &MonitorWithRegions,
    ) -> Vec<RegionReports> {
        let question = (monitor.monitor_id, monitor.revision);
        let regions = monitor.regions.iter().filter_map(|seat| seat.region_id);
        let reports = regions.filter_map(|region_id| {
            let place = (organisation_id, region_id);
            let newest = self.newest.get(&place);
            let eventful = self.eventful.get(&place);
            Some(RegionReports {
                region_id,
                reports: self.by_place.get_mut(&place)?.remove(&question)?,
                previous_check: newest.and_then(|all| all.get(&question)).copied(),
                failing_agent: eventful.and_then(|all| all.get(&monitor.monitor_id)).cloned(),
            })
        });
        reports.collect()
    }
}
