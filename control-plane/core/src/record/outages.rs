//! Finds the start and end of each outage.

use super::Outage;
use super::region::{States, past};
use super::window::interval_ms;
use crate::correlation::{Evaluation, RegionState, RegionView, Thresholds, Verdict};
use crate::recovery::{End, Ending, FailedRegion, Proof};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;

/// Detects outages from a monitor's evaluations, which must be supplied in chronological order.
pub(super) struct OutageFinder<'a> {
    states: &'a States,
    pub(super) outages: Vec<Outage>,
    /// When an incident would be resolved, provided that the monitor stays up and no region fails.
    resolves_at: Option<Timestamp>,
    /// Whether `resolves_at` has been reached since the last outage.
    has_recovered: bool,
    /// When the open outage's verdict stopped being `down`, or `None` while it is still `down`.
    down_until: Option<Timestamp>,
    /// The regions that were down in the latest `down` evaluation.
    failed: Vec<FailedRegion>,
}

impl<'a> OutageFinder<'a> {
    pub(super) fn new(states: &'a States) -> Self {
        Self {
            states,
            outages: Vec::new(),
            resolves_at: None,
            has_recovered: false,
            down_until: None,
            failed: Vec::new(),
        }
    }

    /// Processes an evaluation that takes effect at time `at`. Pass `None` while the monitor isn't
    /// being checked.
    pub(super) fn follow(&mut self, seen: Option<(&MonitorSpec, Evaluation)>, at: Timestamp) {
        self.has_recovered |= self.resolves_at.is_some_and(|resolves_at| resolves_at <= at);
        let well = seen.as_ref().filter(|(_, it)| it.verdict == Verdict::Up && it.down == 0);
        self.resolves_at =
            well.map(|(spec, _)| self.resolves_at.unwrap_or(at.saturating_add(recovery_ms(spec))));

        let is_up = |region: &RegionView| region.state == RegionState::Up;
        let is_all_up = well.is_some_and(|(_, it)| it.regions.iter().all(is_up));
        if is_all_up && let Some(last) = self.outages.last_mut() {
            last.all_up_at.get_or_insert(at);
        }

        let is_down = seen.as_ref().is_some_and(|(_, it)| it.verdict == Verdict::Down);
        self.down_until = (!is_down).then(|| self.down_until.unwrap_or(at));
        if let Some((_, seen)) = seen.as_ref().filter(|_| is_down) {
            self.failed = FailedRegion::among(&seen.regions, &[RegionState::Down]);
        }

        let open = self.outages.last_mut().filter(|outage| outage.ended_at.is_none());
        match (open, seen) {
            (None, Some((_, worst))) if worst.verdict == Verdict::Down => {
                self.outages.push(Outage {
                    started_at: at,
                    ended_at: None,
                    all_up_at: None,
                    worst,
                    follows_recovery: std::mem::take(&mut self.has_recovered),
                    is_brief: false,
                    end: None,
                });
            }
            (Some(outage), Some((_, seen))) if seen.verdict == Verdict::Down => {
                outage.worst = std::cmp::max_by_key(seen, outage.worst.clone(), |one| one.down);
            }
            (Some(outage), Some((spec, seen))) if !may_be_down(outage, &seen, self.states, at) => {
                // With one region offline, the verdict is briefly unknown while the other regions
                // recover in turn. Don't count that gap as part of the outage.
                let interval = interval_ms(spec);
                let end = self.down_until.filter(|until| at - *until <= interval).unwrap_or(at);
                outage.is_brief = end - outage.started_at < interval;
                outage.ended_at = Some(end);
                let proof = Proof::of_regions(&self.failed, &seen.regions);
                outage.end = Some(proof.map_or(End::Unrecovered(Ending::Quorum), End::Recovered));
            }
            (Some(outage), None) => {
                (outage.ended_at, outage.end) =
                    (Some(at), Some(End::Unrecovered(Ending::Disabled)));
            }
            _ => {}
        }
    }
}

/// Returns the maximum time that the live verdict takes to detect a recovery.
fn recovery_ms(spec: &MonitorSpec) -> TimeDelta {
    interval_ms(spec).saturating_mul(i64::from(Thresholds::of(spec).recover_after) + 1)
}

/// Returns `true` if a quorum of regions either is down, or was down when its data stopped during
/// the outage.
fn may_be_down(outage: &Outage, seen: &Evaluation, states: &States, at: Timestamp) -> bool {
    let was_down = |region: &&RegionView| {
        let past = past(states, region.region_id, at);
        let last = past.iter().rposition(|one| one.state != RegionState::Unknown);
        last.is_some_and(|last| {
            past[last].state == RegionState::Down
                && past.get(last + 1).is_none_or(|lost| lost.at >= outage.started_at)
        })
    };
    seen.verdict == Verdict::Unknown
        && seen.regions.iter().filter(was_down).count() >= seen.needed as usize
}
