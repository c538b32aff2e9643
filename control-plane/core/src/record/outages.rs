//! Finds the start and end of each outage.

use super::region::{CheckTimes, TransitionsByRegion, transitions_until};
use super::window::interval;
use super::{Outage, Window};
use crate::correlation::{DISTRUSTED, Evaluation, RegionState, RegionView, Thresholds, Verdict};
use crate::history::{History, Revision};
use crate::ids::RegionId;
use crate::incident::Finding;
use crate::recovery::{FailedRegion, IncidentCloseReason, Proof, ResolutionOutcome};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::cmp::max_by_key;
use std::collections::BTreeMap;

/// How late a scheduled check may start before it counts as missed.
const CHECK_JITTER: TimeDelta = TimeDelta::from_secs(10);

/// Detects outages from a monitor's evaluations, which must be supplied in chronological order.
pub(super) struct OutageFinder<'a> {
    states: &'a TransitionsByRegion,
    pub(super) outages: Vec<Outage>,
    /// When an incident would be resolved, provided that the monitor stays up and no region fails.
    resolves_at: Option<Timestamp>,
    /// Whether `resolves_at` has been reached since the last outage.
    has_recovered: bool,
    /// When the open outage's verdict stopped being `down`, or `None` while it is still `down`.
    down_until: Option<Timestamp>,
    /// The regions that can prove a recovery from the latest `down` evaluation.
    failed_regions: Vec<FailedRegion>,
    /// Whether the latest `down` evaluation lacked a quorum (see `unconfirmed.rs`).
    is_unconfirmed: bool,
}

impl<'a> OutageFinder<'a> {
    pub(super) fn new(states: &'a TransitionsByRegion) -> Self {
        Self {
            states,
            outages: Vec::new(),
            resolves_at: None,
            has_recovered: false,
            down_until: None,
            failed_regions: Vec::new(),
            is_unconfirmed: false,
        }
    }

    fn remember_failure(&mut self, evaluation: &Evaluation) {
        self.is_unconfirmed = evaluation.down < evaluation.quorum;
        let finding = if self.is_unconfirmed { Finding::Unconfirmed } else { Finding::Down };
        self.failed_regions = finding.failed_regions(&evaluation.regions);
    }

    /// Processes an evaluation that takes effect at time `at`. Pass `None` while the monitor isn't
    /// being checked.
    pub(super) fn observe(
        &mut self,
        current_state: Option<(&MonitorSpec, Evaluation)>,
        at: Timestamp,
    ) {
        self.has_recovered |= self.resolves_at.is_some_and(|resolves_at| resolves_at <= at);
        let healthy_state = current_state
            .as_ref()
            .filter(|(_, evaluation)| evaluation.verdict == Verdict::Up && evaluation.down == 0);
        self.resolves_at = healthy_state.map(|(spec, _)| {
            self.resolves_at.unwrap_or(at.saturating_add(max_recovery_time(spec)))
        });

        let is_up = |region: &RegionView| region.state == RegionState::Up;
        let is_all_up =
            healthy_state.is_some_and(|(_, evaluation)| evaluation.regions.iter().all(is_up));
        if is_all_up && let Some(last_outage) = self.outages.last_mut() {
            last_outage.all_up_at.get_or_insert(at);
        }

        let is_down = current_state
            .as_ref()
            .is_some_and(|(_, evaluation)| evaluation.verdict == Verdict::Down);
        self.down_until = (!is_down).then(|| self.down_until.unwrap_or(at));
        if let Some((_, evaluation)) = current_state.as_ref().filter(|_| is_down) {
            self.remember_failure(evaluation);
        }

        let open_outage = self.outages.last_mut().filter(|outage| outage.ended_at.is_none());
        match (open_outage, current_state) {
            (None, Some((spec, worst_evaluation))) if worst_evaluation.verdict == Verdict::Down => {
                self.outages.push(Outage {
                    started_at: at,
                    ended_at: None,
                    may_continue: false,
                    last_failed_at: None,
                    notify_after: TimeDelta::from_millis(spec.policy.notify_after_ms()),
                    all_up_at: None,
                    worst_evaluation,
                    follows_recovery: std::mem::take(&mut self.has_recovered),
                    is_brief: false,
                    outcome: None,
                });
            }
            (Some(outage), Some((spec, evaluation))) if evaluation.verdict == Verdict::Down => {
                outage.notify_after = TimeDelta::from_millis(spec.policy.notify_after_ms());
                let previous = outage.worst_evaluation.clone();
                outage.worst_evaluation = max_by_key(evaluation, previous, |worst| worst.down);
            }
            (Some(outage), Some((spec, evaluation)))
                if !may_be_down(
                    outage,
                    &evaluation,
                    self.states,
                    &self.failed_regions,
                    self.is_unconfirmed,
                    at,
                ) =>
            {
                // Don't count a short period of unknown status at the end as part of the outage. It
                // occurs when one region is offline and the others recover one after another.
                let interval = interval(spec);
                let end = self.down_until.filter(|until| at - *until <= interval).unwrap_or(at);
                outage.is_brief = end - outage.started_at < interval && !outage.is_unconfirmed();
                outage.ended_at = Some(end);
                let proof = Proof::from_regions(&self.failed_regions, &evaluation.regions);
                outage.outcome = Some(proof.map_or(
                    ResolutionOutcome::Unrecovered(IncidentCloseReason::QuorumRaised),
                    ResolutionOutcome::Recovered,
                ));
            }
            (Some(outage), None) => {
                (outage.ended_at, outage.outcome) =
                    (Some(at), Some(ResolutionOutcome::Unrecovered(IncidentCloseReason::Disabled)));
            }
            _ => {}
        }
    }
}

/// Returns [`Outage::last_failed_at`].
pub(super) fn last_quorum_failure(
    outage: &Outage,
    history: &History,
    check_times: &BTreeMap<RegionId, CheckTimes>,
) -> Option<Timestamp> {
    let last_before = |times: &[Timestamp], end: Timestamp| {
        times[..times.partition_point(|at| *at < end)].last().copied()
    };
    let ended_at = outage.ended_at.unwrap_or(Timestamp::MAX);
    let last_failure = |times: &CheckTimes| last_before(&times.failures, ended_at);
    let latest_failure = check_times.values().filter_map(last_failure).max()?;

    // Missing data doesn't end an outage, so the other regions speak for one that has missed a check.
    let interval = history.revision_at(latest_failure).map(|revision| interval(&revision.spec));
    let has_gone_silent = |region_id: RegionId, times: &CheckTimes, failed_at: Timestamp| {
        let mut down_regions = outage.worst_evaluation.regions_in(RegionState::Down);
        down_regions.any(|region| region.region_id == Some(region_id))
            && interval.is_some_and(|interval| latest_failure - failed_at > interval + CHECK_JITTER)
            && last_before(&times.successes, latest_failure) < Some(failed_at)
    };
    let last_failures = check_times.iter().filter_map(|(region_id, times)| {
        let failed_at = last_failure(times)?;
        Some(if has_gone_silent(*region_id, times, failed_at) { latest_failure } else { failed_at })
    });
    let mut last_failures: Vec<Timestamp> = last_failures.collect();
    last_failures.sort_unstable();

    // An unconfirmed outage has fewer failing regions than the quorum.
    let Evaluation { quorum, down, .. } = outage.worst_evaluation;
    last_failures.into_iter().nth_back(quorum.min(down).saturating_sub(1) as usize)
}

/// Returns the end of an outage, if checks after `window` may still move it without causing another
/// recomputation. See also [`Outage::may_continue`].
///
/// A recovery counts from a region's first successful check, but only once enough have followed.
/// Real-time evaluation normally marks the history as outdated at that point. It can't do so after
/// an edit, which resets its counters.
pub fn provisional_end(
    outages: &[Outage],
    latest_revision: &Revision,
    window: &Window,
) -> Option<Timestamp> {
    if let Some(outage) = outages.iter().find(|outage| outage.may_continue) {
        return outage.ended_at;
    }

    let Revision { number, spec, created_at, deleted, .. } = latest_revision;
    let was_edited = *number > 1 && window.read_range.contains(created_at);
    let outage = outages.last().filter(|_| was_edited && spec.enabled && !deleted)?;
    outage.ended_at.filter(|end| {
        outage.all_up_at.is_none() && window.range.end - *end < max_recovery_time(spec)
    })
}

/// Returns the longest time that real-time evaluation can take to detect a recovery.
pub(super) fn max_recovery_time(spec: &MonitorSpec) -> TimeDelta {
    interval(spec).saturating_mul(i64::from(Thresholds::from_spec(spec).recover_after) + 1)
}

/// Returns `true` if enough regions may still be down for the outage to continue. A region that
/// stopped reporting during the outage counts if it was down at the time.
fn may_be_down(
    outage: &Outage,
    evaluation: &Evaluation,
    states: &TransitionsByRegion,
    failed_regions: &[FailedRegion],
    is_unconfirmed: bool,
    at: Timestamp,
) -> bool {
    let was_down = |region: &&RegionView| {
        let transitions = transitions_until(states, region.region_id, at);
        let last_known_index =
            transitions.iter().rposition(|transition| transition.state != RegionState::Unknown);
        last_known_index.is_some_and(|index| {
            transitions[index].state == RegionState::Down
                && transitions
                    .get(index + 1)
                    .is_none_or(|data_loss| data_loss.at >= outage.started_at)
        })
    };
    // An unconfirmed outage ends with the failures that it rested on.
    let has_failed = |view: &RegionView| {
        failed_regions
            .iter()
            .any(|failed| failed.region == view.region && failed.state == RegionState::Down)
    };
    // An unreliable agent's last failure doesn't outweigh another region's recovery.
    let has_recovery = Proof::from_regions(failed_regions, &evaluation.regions).is_some();
    let is_outweighed =
        |view: &RegionView| has_recovery && view.reason.as_deref() == Some(DISTRUSTED);
    let mut down_regions =
        evaluation.regions.iter().filter(was_down).filter(|view| !is_outweighed(view));
    let has_enough = if is_unconfirmed {
        down_regions.any(has_failed)
    } else {
        down_regions.count() >= evaluation.quorum as usize
    };
    evaluation.verdict == Verdict::Unknown && has_enough
}
