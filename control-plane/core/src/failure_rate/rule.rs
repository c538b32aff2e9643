//! The settings for failure rate detection: `policy.failure_rate` and related monitor settings.

use crate::correlation::{MonitorRegion, Thresholds};
use crate::ids::RegionId;
use crate::time::TimeDelta;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::time::Duration;

/// Bounds on the gap that separates two episodes, which is otherwise one check interval.
const EPISODE_MS: (TimeDelta, TimeDelta) = (TimeDelta::from_secs(4), TimeDelta::from_secs(25));
/// A longer run of failures is always an outage, however high the failure rate.
pub(super) const LONGEST_RUN: u32 = 20;
/// A run of failures is treated as an outage if its probability under the current failure rate is
/// below this.
const UNLIKELY: f64 = 1e-6;

/// The failure rate detection settings for one monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RateRule {
    /// Percentage of failed checks at which the monitor is degraded.
    pub(super) degraded: u32,
    pub(super) down: u32,
    pub(super) interval_ms: TimeDelta,
    pub(super) timeout_ms: TimeDelta,
    pub(super) thresholds: Thresholds,
    /// IDs of the regions that count towards the quorum.
    pub(super) voters: Vec<RegionId>,
    pub(super) needed: usize,
}

impl RateRule {
    /// Creates the rule, or returns `None` if detection is disabled. `voters` has an entry for each
    /// voting region, containing its ID if it has one.
    pub fn new(spec: &MonitorSpec, voters: &[Option<RegionId>]) -> Option<Self> {
        let shares = spec.policy.failure_rate.0.filter(|_| spec.kind != Kind::Heartbeat)?;
        let ms = |span: Duration| TimeDelta::from_std(span).max(TimeDelta::MILLISECOND);
        let needed = spec.policy.quorum.votes(u32::try_from(voters.len()).unwrap_or(u32::MAX));
        Some(Self {
            degraded: u32::from(shares.degraded.0).max(1),
            down: u32::from(shares.down.0),
            interval_ms: ms(spec.interval.0),
            timeout_ms: ms(spec.timeout().0),
            thresholds: Thresholds::of(spec),
            voters: voters.iter().flatten().copied().collect(),
            needed: needed as usize,
        })
    }

    /// Creates the rule from a monitor's current regions.
    pub fn of(spec: &MonitorSpec, seats: &[MonitorRegion]) -> Option<Self> {
        let voters = seats.iter().filter(|seat| seat.no_vote.is_none());
        Self::new(spec, &voters.map(|seat| seat.region_id).collect::<Vec<_>>())
    }

    pub(super) fn episode_ms(&self) -> TimeDelta {
        self.interval_ms.clamp(EPISODE_MS.0, EPISODE_MS.1)
    }

    /// Returns how many consecutive failures in a quorum of regions are too unlikely to result from
    /// a failure rate of `percent`. Allows for the true rate being 10 percentage points higher than
    /// measured.
    pub(super) fn unexplained_failures(&self, percent: u32) -> u32 {
        let share = f64::from(percent + 10) / 100.0;
        let in_a_quorum = if self.needed > 1 { share * share } else { share };
        let chances = std::iter::successors(Some(1.0), |chance| Some(chance * in_a_quorum));
        let explained = (0..LONGEST_RUN).zip(chances).take_while(|(_, it)| *it > UNLIKELY);
        explained.last().map_or(0, |(failures, _)| failures + 1).max(self.thresholds.fail_after)
    }
}
