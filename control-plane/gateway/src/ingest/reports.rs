//! Steps 5 and 6 for the results of a group of batches.
//!
//! Most monitors are healthy and stay so. One query finds the others. Only those, and monitors with
//! any result other than a plain success, are locked in the order of their ids and evaluated.

use super::{Source, lasting};
use hyperverge_control_core::correlation::{CheckReport, Newest, SlotReport};
use hyperverge_control_core::evaluation::{Outdated, RegionReports, WatchedMonitor, evaluate};
use hyperverge_control_core::ids::{ConfirmationId, MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::confirm::{self, Confirmed};
use hyperverge_control_services::evaluation::{self, EvaluationSummary};
use hyperverge_control_services::spans::StoredChecks;
use hyperverge_control_store::confirmations::{self, Answer};
use hyperverge_control_store::{StoreError, Tx, record, results, states};
use hyperverge_protocol::outcome::Outcome;
use std::collections::{BTreeMap, BTreeSet};

/// A region of an organisation.
type Place = (OrganisationId, RegionId);
/// A monitor and its revision.
type Question = (MonitorId, i64);
pub(super) type ReportsByMonitor = BTreeMap<Question, Vec<SlotReport>>;

/// What the batches of a group report, by region.
#[derive(Debug, Default)]
pub(super) struct GroupReports {
    by_place: BTreeMap<Place, ReportsByMonitor>,
    /// Monitors with a result other than a plain success, and the agent that sent it.
    eventful: BTreeMap<Place, BTreeMap<MonitorId, String>>,
    /// Answers to confirmation checks, by organisation, round and region.
    answers: BTreeMap<OrganisationId, BTreeMap<ConfirmationId, BTreeMap<RegionId, Answer>>>,
    /// The newest checks of the `eventful` monitors from before this group. They are read once.
    newest: BTreeMap<Place, BTreeMap<Question, Newest>>,
    asked: BTreeSet<(Place, MonitorId)>,
    /// Monitors with late results, by organisation.
    late: BTreeMap<OrganisationId, BTreeMap<MonitorId, Outdated>>,
    pub(super) checks: StoredChecks,
}

impl GroupReports {
    /// Adds the report of one row, if it has one that counts.
    pub(super) fn add(
        &mut self,
        source: &Source,
        monitor_id: MonitorId,
        revision: i64,
        report: Option<SlotReport>,
    ) {
        let Some(report) = report else { return };
        let place = (source.organisation_id, source.region_id);
        if !report.is_plain() {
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

    /// Notes that a report about the time from `from` on came late.
    pub(super) fn add_late(&mut self, source: &Source, monitor_id: MonitorId, from: Timestamp) {
        let monitors = self.late.entry(source.organisation_id).or_default();
        let known = monitors.entry(monitor_id).or_insert(Outdated { from, is_late: true });
        known.from = known.from.min(from);
    }

    /// Reads the newest checks of `eventful` monitors that were not read yet.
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
        // The state of a region that fails has its newest check.
        let failing = states::failing_in(tx, organisation_id, region_id, ids.clone()).await?;
        let reported = self.by_place.get(&place);
        let is_unknown = |id: &MonitorId| {
            let questions =
                reported.into_iter().flat_map(|it| it.range((*id, i64::MIN)..=(*id, i64::MAX)));
            questions.map(|(question, _)| question).any(|question| !failing.contains(question))
        };
        let ids: Vec<MonitorId> = ids.into_iter().filter(is_unknown).collect();
        if !ids.is_empty() {
            let found = results::newest(tx, organisation_id, region_id, ids).await?;
            self.newest.entry(place).or_default().extend(found);
        }
        Ok(())
    }

    /// Evaluates the monitors whose state may change, and asks for confirmation checks of those
    /// that began to fail.
    pub(super) async fn correlate(
        mut self,
        tx: &mut Tx,
        group_wait_ms: TimeDelta,
        now: Timestamp,
    ) -> Result<(EvaluationSummary, Confirmed), StoreError> {
        let (mut summary, mut confirmed) = (EvaluationSummary::default(), Confirmed::default());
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
                    if let Some(changed) = one.changes.outdated {
                        one.changes.outdated =
                            changed.and(late.remove(&one.snapshot.state.monitor_id));
                    }
                }
                summary.add(
                    evaluation::apply(tx, organisation_id, &mut monitors, group_wait_ms, now)
                        .await?,
                );
            }
            record::mark(tx, organisation_id, &late, record::MarkReason::Backlog, now).await?;
            if let Some(answers) = self.answers.remove(&organisation_id) {
                confirmed.settled +=
                    confirmations::answer(tx, organisation_id, &answers, now).await?;
            }
            confirmed.add(confirm::ask(tx, organisation_id, &monitors, now).await?);
        }
        Ok((summary, confirmed))
    }

    /// Locks the monitors to evaluate.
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
            unsteady.extend(states::unsteady(tx, organisation_id, *region_id, plain, now).await?);
            unsteady.extend(eventful.into_keys());
            by_region.push((*region_id, questions));
        }
        if unsteady.is_empty() {
            return Ok(Vec::new());
        }
        lasting::lock_changing(tx, organisation_id, unsteady.into_iter().collect(), by_region, now)
            .await
    }

    /// Removes and returns what the regions reported about the monitor's present revision.
    fn take(
        &mut self,
        organisation_id: OrganisationId,
        monitor: &WatchedMonitor,
    ) -> Vec<RegionReports> {
        let question = (monitor.monitor_id, monitor.revision);
        let regions = monitor.seats.iter().filter_map(|seat| seat.region_id);
        let reports = regions.filter_map(|region_id| {
            let place = (organisation_id, region_id);
            let newest = self.newest.get(&place);
            let eventful = self.eventful.get(&place);
            Some(RegionReports {
                region_id,
                reports: self.by_place.get_mut(&place)?.remove(&question)?,
                newest_before: newest.and_then(|all| all.get(&question)).copied(),
                failing_agent: eventful.and_then(|all| all.get(&monitor.monitor_id)).cloned(),
            })
        });
        reports.collect()
    }
}
