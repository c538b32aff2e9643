//! A good observation that is newer than a failure.

use crate::correlation::{RegionState, RegionView};
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// Shows that a failure is over. Only an observation makes one, and no recovery is without one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proof(());

/// A region that saw a failure, or whose missing data left the failure unconfirmed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedRegion {
    pub region: String,
    pub state: RegionState,
}

impl Proof {
    /// The proof of the newest good observation, if it is not older than the failure. A failure in
    /// the future comes from before the clock was set back.
    pub fn after(good_at: Option<Timestamp>, failed_at: Timestamp, now: Timestamp) -> Option<Self> {
        good_at.filter(|at| *at >= failed_at || failed_at > now).map(|_| Self(()))
    }

    /// The proof of a region that has `failed`, and whose own checks have improved since. If no
    /// region has failed, any that is up will do.
    pub fn of_regions(failed: &[FailedRegion], regions: &[RegionView]) -> Option<Self> {
        let has_improved = |view: &RegionView| {
            let before = failed.iter().find(|it| it.region == view.region).map(|it| it.state);
            match (view.state, before) {
                (RegionState::Up | RegionState::Degraded, None) => failed.is_empty(),
                (RegionState::Up, Some(_)) => true,
                (RegionState::Degraded, Some(before)) => before != RegionState::Degraded,
                (RegionState::Down | RegionState::Unknown, _) => false,
            }
        };
        regions.iter().any(has_improved).then_some(Self(()))
    }
}

impl FailedRegion {
    /// Those of `regions` that have one of `states`.
    pub fn among(regions: &[RegionView], states: &[RegionState]) -> Vec<Self> {
        let failed = regions.iter().filter(|view| states.contains(&view.state));
        failed.map(|view| Self { region: view.region.clone(), state: view.state }).collect()
    }
}
