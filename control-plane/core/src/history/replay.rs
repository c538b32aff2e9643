//! Steps through a monitor's history in time order.

use super::{AgentWatermark, BatchWatermark, History, PastRegion, ReceivedReport, Revision};
use crate::correlation::{
    Evaluation, LatestCheck, MonitorRegion, RegionAssignment, RegionState, SlotReport, StateRow,
    Thresholds, Verdict,
};
use crate::evaluation::{compute_verdict, count_reports, update_failure_rate};
use crate::failure_rate::RecentChecks;
use crate::ids::RegionId;
use crate::incident::IncidentCloseReason;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeMap;

/// The policy to apply during a replay.
#[derive(Debug, Clone, Copy)]
pub enum ReplayPolicy<'a> {
    /// Uses the spec that was in effect at each point in time.
    Historical,
    /// Uses this spec's policy and regions whenever the monitor was enabled.
    Override(&'a MonitorSpec),
}

/// A cursor over a monitor's history that tracks the monitor's state at the current time.
#[derive(Debug)]
pub struct Replay<'a> {
    history: &'a History,
    policy: ReplayPolicy<'a>,
    now: Timestamp,
    /// Reports that haven't been replayed yet, in order of arrival.
    arrivals: &'a [ReceivedReport],
    watermarks: &'a [AgentWatermark],
    change_times: Vec<Timestamp>,
    /// The time up to which results are complete, keyed by agent ID.
    complete_through: BTreeMap<&'a str, Timestamp>,
    latest_checks: BTreeMap<(RegionId, i64), LatestCheck>,
    rows: BTreeMap<RegionId, StateRow>,
    recent_checks: RecentChecks,
    regions: Vec<MonitorRegion>,
    /// The ID of the agent assigned to each entry in `regions`.
    agent_ids: Vec<Option<&'a str>>,
    /// When the next result becomes stale, which may change the verdict.
    next_stale_at: Option<Timestamp>,
    close_reason: Option<IncidentCloseReason>,
    /// Whether anything that could change the verdict has happened since the last evaluation.
    is_dirty: bool,
    /// Whether the latest verdict was up with no failing regions.
    is_steady: bool,
    verdict: Verdict,
}

impl<'a> Replay<'a> {
    /// Creates a replay positioned before the first event in `history`.
    pub fn new(history: &'a History, policy: ReplayPolicy<'a>) -> Self {
        let mut change_times = history.change_times();
        change_times.reverse();
        Self {
            history,
            policy,
            now: Timestamp::MIN,
            arrivals: &history.arrivals,
            watermarks: &history.watermarks,
            change_times,
            complete_through: BTreeMap::new(),
            latest_checks: BTreeMap::new(),
            rows: BTreeMap::new(),
            recent_checks: RecentChecks::default(),
            regions: Vec::new(),
            agent_ids: Vec::new(),
            next_stale_at: None,
            close_reason: None,
            is_dirty: true,
            is_steady: false,
            verdict: Verdict::Unknown,
        }
    }

    /// Returns the next time at which the state may change, or `None` at the end of the history.
    pub fn next_event_at(&self) -> Option<Timestamp> {
        let arrival = self.arrivals.first().map(|arrival| arrival.received_at);
        [arrival, self.change_times.last().copied(), self.next_stale_at].into_iter().flatten().min()
    }

    /// Advances to `now`, which must not be later than [`Self::next_event_at`].
    pub fn advance_to(&mut self, now: Timestamp) {
        let previous_revision = self.current_revision();
        let previous_time = self.now;
        self.now = now;
        self.close_reason = None;

        // Drop the temporary state rows of recovered regions when time advances. They aren't
        // stored, so they only apply at the time of the recovery.
        for region in self.regions.iter_mut().filter(|_| now != previous_time) {
            region.row.take_if(|_| region.region_id.is_none_or(|id| !self.rows.contains_key(&id)));
        }

        let mut config_changed = false;
        while self.change_times.pop_if(|at| *at <= now).is_some() {
            config_changed = true;
        }
        if config_changed {
            self.close_reason = self.close_reason_since(previous_revision);
            if self.close_reason.is_some() {
                self.rows.clear();
                self.recent_checks = RecentChecks::default();
            }
            self.reset_after_distrust(previous_time);
            self.rebuild_regions();
            self.update_failure_rate(&[]);
        }

        self.is_dirty |= config_changed || self.next_stale_at.is_some_and(|at| at <= now);
        self.process_arrivals();
        self.next_stale_at = self.next_stale_time();
    }

    /// Replays every event up to and including `now`.
    pub fn run_until(&mut self, now: Timestamp) {
        while let Some(at) = self.next_event_at().filter(|at| *at <= now) {
            self.advance_to(at);
            self.evaluate_if_changed();
        }
        self.advance_to(now);
    }

    /// Returns the reason, if any, to close the monitor's incident without a recovery at the
    /// current time.
    pub fn close_reason(&self) -> Option<IncidentCloseReason> {
        self.close_reason
    }

    /// Returns the spec that applies at the current time, or `None` if the monitor is disabled,
    /// deleted or not yet created.
    pub fn spec(&self) -> Option<&'a MonitorSpec> {
        let revision = self.current_revision().filter(|revision| revision.spec.enabled)?;
        match self.policy {
            ReplayPolicy::Historical => Some(&revision.spec),
            ReplayPolicy::Override(spec) => Some(spec),
        }
    }

    /// Returns the monitor's regions at the current time, sorted by name.
    pub fn regions(&self) -> &[MonitorRegion] {
        &self.regions
    }

    /// Returns the ID of each region's agent, in the same order as `regions()`.
    pub fn agent_ids(&self) -> &[Option<&'a str>] {
        &self.agent_ids
    }

    /// Evaluates the monitor at the current time. Returns `None` if no spec applies.
    pub fn evaluation(&self) -> Option<Evaluation> {
        Some(compute_verdict(&self.regions, self.spec()?, self.verdict, self.now))
    }

    /// Evaluates the monitor, or returns `None` if the result can't have changed. This skips the
    /// work while all regions are steadily up.
    pub fn evaluate_if_changed(&mut self) -> Option<Evaluation> {
        if self.is_steady && !self.is_dirty && self.rows.is_empty() {
            return None;
        }
        self.is_dirty = false;
        let evaluation = self.evaluation()?;
        self.verdict = evaluation.verdict;
        self.is_steady = evaluation.verdict == Verdict::Up && evaluation.scope.is_none();
        Some(evaluation)
    }

    fn current_revision(&self) -> Option<&'a Revision> {
        self.history.revision_at(self.now)
    }

    fn close_reason_since(
        &self,
        previous_revision: Option<&Revision>,
    ) -> Option<IncidentCloseReason> {
        let previous_spec = &previous_revision.filter(|revision| revision.spec.enabled)?.spec;
        self.current_revision().map_or(Some(IncidentCloseReason::Deleted), |current| {
            IncidentCloseReason::from_spec_change(previous_spec, &current.spec)
        })
    }

    /// When an unreliable agent is trusted again, resets the region state that it reported, so that
    /// its earlier results are ignored.
    fn reset_after_distrust(&mut self, since: Timestamp) {
        let history = self.history;
        let now = self.now;
        for period in
            history.distrust_periods.iter().filter(|period| period.ended_between(since, now))
        {
            for (region_id, row) in &mut self.rows {
                let assignee =
                    history.assignment_at(*region_id, now).map(|assignment| &assignment.agent_id);
                let needs_reset = row.state != RegionState::Up || row.failures > 0;
                if assignee == Some(&period.agent_id) && needs_reset {
                    *row = row.clone().reset_after_distrust(period.until);
                }
            }
        }
    }

    fn rebuild_regions(&mut self) {
        self.regions.clear();
        self.agent_ids.clear();
        let (Some(revision), Some(spec)) = (self.current_revision(), self.spec()) else { return };
        let history = self.history;
        for PastRegion { name, id: region_id, assignment, vote_exclusion } in
            history.regions_at(spec, self.now)
        {
            // Identify each check by its first revision, so that state survives other edits.
            let check_revision = history.check_revision(revision.number);
            let assignment = assignment
                .filter(|assignment| history.check_revision(assignment.revision) == check_revision);
            let region_assignment = assignment.map(|assignment| RegionAssignment {
                revision: check_revision,
                first_slot: assignment.first_slot,
                slots: assignment.slots,
                predecessor_complete_through: assignment.predecessor_through,
                complete_through: self.complete_through.get(assignment.agent_id.as_str()).copied(),
                distrusted: self.history.is_distrusted(&assignment.agent_id, self.now),
            });
            let row = region_id.and_then(|id| self.rows.get(&id)).cloned();
            self.regions.push(MonitorRegion {
                region: name,
                region_id,
                assignment: region_assignment,
                row,
                mismatch: None,
                vote_exclusion,
                failure_rate: None,
            });
            self.agent_ids.push(assignment.map(|assignment| assignment.agent_id.as_str()));
        }
    }

    /// Processes the watermarks and reports received up to the current time.
    fn process_arrivals(&mut self) {
        let now = self.now;
        let watermark_count =
            self.watermarks.partition_point(|watermark| watermark.received_at <= now);
        let (new_watermarks, remaining) = self.watermarks.split_at(watermark_count);
        self.watermarks = remaining;
        for watermark in new_watermarks {
            advance_watermark(
                &mut self.complete_through,
                &watermark.agent_id,
                watermark.complete_through,
            );
        }

        let count = self.arrivals.partition_point(|arrival| arrival.received_at <= now);
        let (new_reports, remaining_reports) = self.arrivals.split_at(count);
        self.arrivals = remaining_reports;
        for arrival in new_reports {
            self.is_dirty |= !arrival.report.is_routine();
            self.apply_batch_watermark(arrival);
        }

        if !new_watermarks.is_empty() || !new_reports.is_empty() {
            self.apply_reports(new_reports);
            self.update_failure_rate(new_reports);
        }
        for arrival in new_reports {
            self.update_latest_check(arrival);
        }
    }

    fn apply_batch_watermark(&mut self, arrival: &'a ReceivedReport) {
        let slot = arrival.report.slot();
        let covers_slot = |assignment: &&super::PastAssignment| {
            assignment.region_id == arrival.region_id
                && assignment.revision == arrival.revision
                && assignment.first_slot <= slot
        };
        let Some(assignment) = self.history.assignments.iter().rfind(covers_slot) else { return };
        match arrival.watermark {
            BatchWatermark::Reported(watermark) => {
                advance_watermark(&mut self.complete_through, &assignment.agent_id, watermark)
            }
            BatchWatermark::Pruned => {
                advance_watermark(
                    &mut self.complete_through,
                    &assignment.agent_id,
                    assignment.slots.due_at(slot),
                );
            }
            BatchWatermark::Absent => {}
        }
    }

    /// Updates each region's state row from a batch of reports that arrived together.
    fn apply_reports(&mut self, new_reports: &[ReceivedReport]) {
        let Some(spec) = self.spec() else { return };
        for (region, agent_id) in self.regions.iter_mut().zip(&self.agent_ids) {
            let (Some(region_id), Some(assignment)) = (region.region_id, &mut region.assignment)
            else {
                continue;
            };
            assignment.complete_through =
                agent_id.and_then(|agent| self.complete_through.get(agent)).copied();
            let matches_assignment = |arrival: &&ReceivedReport| {
                arrival.region_id == region_id
                    && self.history.check_revision(arrival.revision) == assignment.revision
            };
            let reports: Vec<&SlotReport> = new_reports
                .iter()
                .filter(matches_assignment)
                .map(|arrival| &arrival.report)
                .collect();
            if reports.is_empty() {
                continue;
            }

            let previous_check = self.latest_checks.get(&(region_id, assignment.revision)).copied();
            let row = self.rows.get(&region_id).cloned();
            let update = count_reports(
                assignment.revision,
                Thresholds::from_spec(spec),
                row,
                previous_check,
                reports,
                self.now,
            );
            match &update.row {
                Some(row) => drop(self.rows.insert(region_id, row.clone())),
                None => drop(self.rows.remove(&region_id)),
            }
            region.row = update.row.or(update.recovery_row);
        }
    }

    fn update_failure_rate(&mut self, new_reports: &[ReceivedReport]) {
        let Some((spec, revision)) = self.spec().zip(self.current_revision()) else { return };
        self.is_dirty |= self.recent_checks.is_tracking();
        let check_revisions = self.history.check_revision(revision.number)..=revision.number;
        let current_reports =
            new_reports.iter().filter(|arrival| check_revisions.contains(&arrival.revision));
        let reports = current_reports.map(|arrival| (arrival.region_id, &arrival.report));
        update_failure_rate(&mut self.recent_checks, spec, &mut self.regions, reports, self.now);
    }

    fn update_latest_check(&mut self, arrival: &ReceivedReport) {
        let SlotReport::Check(check) = &arrival.report else { return };
        // Only scheduled checks advance the latest check number. A confirmation check may arrive
        // before the scheduled check that has the same number.
        let scheduled_slot = check.confirmation.is_none().then_some(check.slot);
        let new_check = LatestCheck {
            slot: scheduled_slot.unwrap_or(check.slot - 1),
            started_at: check.started_at,
        };
        let key = (arrival.region_id, self.history.check_revision(arrival.revision));
        let latest_check = self.latest_checks.entry(key).or_insert(new_check);
        latest_check.slot = latest_check.slot.max(scheduled_slot.unwrap_or(latest_check.slot));
        latest_check.started_at = latest_check.started_at.max(new_check.started_at);
    }

    /// Returns the next time at which a result becomes stale.
    fn next_stale_time(&self) -> Option<Timestamp> {
        let stale_after = Thresholds::from_spec(self.spec()?).stale_after;
        let timestamps = self.regions.iter().flat_map(|region| {
            let assignment = region.assignment.as_ref();
            let complete_through = assignment.and_then(|assignment| assignment.complete_through);
            let predecessor_complete_through =
                assignment.and_then(|assignment| assignment.predecessor_complete_through);
            let observed_at = region.row.as_ref().and_then(|row| row.observed_at);
            [complete_through, predecessor_complete_through, observed_at]
        });
        let expiry_times = timestamps
            .flatten()
            .map(|at| at.saturating_add(stale_after).saturating_add(TimeDelta::MILLISECOND));
        expiry_times.filter(|at| *at > self.now).min()
    }
}

fn advance_watermark<'a>(
    watermarks: &mut BTreeMap<&'a str, Timestamp>,
    agent_id: &'a str,
    time: Timestamp,
) {
    let watermark = watermarks.entry(agent_id).or_insert(time);
    *watermark = time.max(*watermark);
}
