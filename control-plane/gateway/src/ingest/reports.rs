//! Updates monitor states and incidents from newly ingested check results (pipeline steps 5 and 6).
//!
//! Most reports are *routine*: a scheduled check succeeded. A routine report can't change a monitor
//! that is already healthy, so one query per region filters those monitors out. Only the remaining
//! monitors are evaluated. They are locked in ID order to avoid deadlocks.

use super::{Source, ongoing_outages};
use hyperverge_control_core::correlation::{CheckReport, LatestCheck, SlotReport};
use hyperverge_control_core::evaluation::{
    MonitorWithRegions, OutdatedHistory, RegionReports, evaluate,
};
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
type RegionKey = (OrganisationId, RegionId);
/// A monitor ID and a revision number.
type MonitorRevision = (MonitorId, i64);
pub(super) type ReportsByMonitor = BTreeMap<MonitorRevision, Vec<SlotReport>>;

/// The reports received in one ingest transaction, awaiting evaluation.
#[derive(Debug, Default)]
pub(super) struct PendingReports {
    by_region: BTreeMap<RegionKey, ReportsByMonitor>,
    /// For each monitor, the last agent that reported anything other than a successful scheduled
    /// check.
    non_routine_senders: BTreeMap<RegionKey, BTreeMap<MonitorId, String>>,
    /// Results of confirmation checks, keyed by organisation ID, confirmation ID and region ID.
    confirmation_results:
        BTreeMap<OrganisationId, BTreeMap<ConfirmationId, BTreeMap<RegionId, RegionTally>>>,
    /// Each monitor's latest stored check, as of its first report that wasn't a successful
    /// scheduled check.
    previous_checks: BTreeMap<RegionKey, BTreeMap<MonitorRevision, LatestCheck>>,
    /// Monitors already handled by `load_previous_checks`. They must not be looked up again,
    /// because the query could then return the newly inserted results.
    loaded_monitors: BTreeSet<(RegionKey, MonitorId)>,
    /// History invalidated by late reports, keyed by organisation ID and then by monitor ID.
    outdated_history: BTreeMap<OrganisationId, BTreeMap<MonitorId, OutdatedHistory>>,
    /// Results retained for trace export.
    pub(super) stored_checks: StoredChecks,
}

impl PendingReports {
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
        let region = (source.organisation_id, source.region_id);

        if !report.is_routine() {
            let senders = self.non_routine_senders.entry(region).or_default();
            senders.insert(monitor_id, source.agent_id.clone());
        }

        if let SlotReport::Check(CheckReport {
            confirmation: Some(confirmation), outcome, ..
        }) = &report
        {
            let results_by_confirmation =
                self.confirmation_results.entry(source.organisation_id).or_default();
            let regions = results_by_confirmation.entry(confirmation.id).or_default();
            let tally = regions.entry(source.region_id).or_default();
            match outcome {
                Outcome::Ok | Outcome::Degraded => tally.succeeded = true,
                _ => tally.failures += 1,
            }
        }

        let reports = self.by_region.entry(region).or_default();
        reports.entry((monitor_id, revision)).or_default().push(report);
    }

    /// Records that a report arrived late, so the monitor's history must be recalculated from
    /// `start_time` onwards.
    pub(super) fn invalidate_history(
        &mut self,
        source: &Source,
        monitor_id: MonitorId,
        start_time: Timestamp,
    ) {
        let monitors = self.outdated_history.entry(source.organisation_id).or_default();
        let outdated_range = monitors
            .entry(monitor_id)
            .or_insert(OutdatedHistory { from: start_time, is_late: true });
        outdated_range.from = outdated_range.from.min(start_time);
    }

    /// Loads the latest stored check of each monitor, at most once per monitor. Monitors that
    /// reported only successful scheduled checks are skipped.
    pub(super) async fn load_previous_checks(
        &mut self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        region_id: RegionId,
    ) -> Result<(), StoreError> {
        let region = (organisation_id, region_id);
        let Some(senders) = self.non_routine_senders.get(&region) else { return Ok(()) };
        let ids: Vec<MonitorId> = senders
            .keys()
            .filter(|id| self.loaded_monitors.insert((region, **id)))
            .copied()
            .collect();
        if ids.is_empty() {
            return Ok(());
        }

        // A revision that is already failing needs no lookup, because its region state includes the
        // latest check.
        let failing_revisions =
            states::find_failing_in_region(tx, organisation_id, region_id, ids.clone()).await?;
        let region_reports = self.by_region.get(&region);
        let needs_lookup = |id: &MonitorId| {
            let revisions = region_reports
                .into_iter()
                .flat_map(|reports| reports.range((*id, i64::MIN)..=(*id, i64::MAX)));
            revisions.map(|(key, _)| key).any(|key| !failing_revisions.contains(key))
        };

        let ids: Vec<MonitorId> = ids.into_iter().filter(needs_lookup).collect();
        if !ids.is_empty() {
            let latest_checks =
                results::load_latest_slots(tx, organisation_id, region_id, ids).await?;
            self.previous_checks.entry(region).or_default().extend(latest_checks);
        }
        Ok(())
    }

    /// Evaluates the monitors whose state may have changed, and requests confirmation checks for
    /// monitors that have started failing.
    pub(super) async fn evaluate_monitors(
        mut self,
        tx: &mut Tx,
        group_wait: TimeDelta,
        now: Timestamp,
    ) -> Result<(EvaluationSummary, ConfirmationStats), StoreError> {
        let mut summary = EvaluationSummary::default();
        let mut confirmation_stats = ConfirmationStats::default();
        let organisations: BTreeSet<OrganisationId> = self
            .by_region
            .keys()
            .map(|(id, _)| id)
            .chain(self.outdated_history.keys())
            .copied()
            .collect();

        for organisation_id in organisations {
            let mut outdated_ranges =
                self.outdated_history.remove(&organisation_id).unwrap_or_default();
            let locked_states = self.lock_monitors_to_evaluate(tx, organisation_id, now).await?;

            let mut monitors = Vec::new();
            if !locked_states.is_empty() {
                monitors = evaluation::load(tx, organisation_id, locked_states).await?;
                for monitor in &mut monitors {
                    let reports = self.take_reports(organisation_id, &monitor.snapshot.monitor);
                    monitor.changes = evaluate(&mut monitor.snapshot, &reports, group_wait, now);
                    if let Some(range) = monitor.changes.outdated_history {
                        monitor.changes.outdated_history =
                            range.merge(outdated_ranges.remove(&monitor.snapshot.state.monitor_id));
                    }
                }
                summary.merge(
                    evaluation::apply(tx, organisation_id, &mut monitors, group_wait, now).await?,
                );
            }

            record::mark_outdated(
                tx,
                organisation_id,
                &outdated_ranges,
                record::RecalculationReason::Backlog,
                now,
            )
            .await?;
            if let Some(results_by_confirmation) =
                self.confirmation_results.remove(&organisation_id)
            {
                confirmation_stats.completed_count += confirmations::record_results(
                    tx,
                    organisation_id,
                    &results_by_confirmation,
                    now,
                )
                .await?;
            }
            confirmation_stats
                .add(confirm::request_checks(tx, organisation_id, &monitors, now).await?);
        }

        Ok((summary, confirmation_stats))
    }

    /// Locks the monitors that the reports could affect, and returns those that need evaluating.
    async fn lock_monitors_to_evaluate(
        &self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        now: Timestamp,
    ) -> Result<Vec<states::MonitorState>, StoreError> {
        let mut candidates = BTreeSet::new();
        let mut reports_by_region = Vec::new();
        for ((organisation, region_id), reports) in &self.by_region {
            if *organisation != organisation_id {
                continue;
            }

            let region = (organisation_id, *region_id);
            let non_routine_senders =
                self.non_routine_senders.get(&region).cloned().unwrap_or_default();
            let routine_ids: BTreeSet<MonitorId> = reports
                .keys()
                .map(|(monitor_id, _)| *monitor_id)
                .filter(|id| !non_routine_senders.contains_key(id))
                .collect();
            let routine_ids = routine_ids.into_iter().collect();
            candidates.extend(
                states::find_monitors_affected_by_success(
                    tx,
                    organisation_id,
                    *region_id,
                    routine_ids,
                    now,
                )
                .await?,
            );
            candidates.extend(non_routine_senders.into_keys());
            reports_by_region.push((*region_id, reports));
        }

        if candidates.is_empty() {
            return Ok(Vec::new());
        }
        ongoing_outages::lock_and_record_repeated_failures(
            tx,
            organisation_id,
            candidates.into_iter().collect(),
            reports_by_region,
            now,
        )
        .await
    }

    /// Removes and returns each region's reports for the monitor's current check.
    fn take_reports(
        &mut self,
        organisation_id: OrganisationId,
        monitor: &MonitorWithRegions,
    ) -> Vec<RegionReports> {
        let keys =
            (monitor.monitor_id, monitor.check_revision)..=(monitor.monitor_id, monitor.revision);
        let regions = monitor.regions.iter().filter_map(|region| region.region_id);
        let reports = regions.filter_map(|region_id| {
            let region = (organisation_id, region_id);
            let entries = self.by_region.get_mut(&region)?.extract_if(keys.clone(), |_, _| true);
            let reports: Vec<SlotReport> = entries.flat_map(|(_, reports)| reports).collect();
            let previous_checks = self.previous_checks.get(&region);
            let previous_check =
                previous_checks.and_then(|checks| checks.range(keys.clone()).next_back());
            let senders = self.non_routine_senders.get(&region);
            (!reports.is_empty()).then(|| RegionReports {
                region_id,
                reports,
                previous_check: previous_check.map(|(_, check)| *check),
                failing_agent: senders.and_then(|agents| agents.get(&monitor.monitor_id)).cloned(),
            })
        });
        reports.collect()
    }
}
