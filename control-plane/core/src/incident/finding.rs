//! Classifies a monitor's problem, and decides when missing data warrants an incident.

use crate::correlation::{
    Evaluation, RegionState, RegionView, Scope, TOO_FEW_REGIONS, Verdict, is_obstacle,
};
use crate::recovery::FailedRegion;
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use std::collections::BTreeMap;

/// How long to wait before notifying users of a possible outage. In this state, too few regions are
/// failing to confirm an outage, but the regions without data could make up the difference.
pub const UNCONFIRMED_AFTER: TimeDelta = TimeDelta::from_mins(2);
/// How long a monitor may have no data before users are notified.
pub const NO_DATA_AFTER: TimeDelta = TimeDelta::from_mins(5);
/// How long a token server or a firewall may stop a monitor's checks before users are notified. This
/// is short, because other clients are affected too.
const OBSTRUCTED_AFTER: TimeDelta = TimeDelta::from_secs(15);

/// The kind of problem behind a monitor's incident, ordered from least to most severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// Fewer regions than the quorum are failing or slow, and the rest are healthy.
    Local,
    /// Too few regions have data for a verdict.
    NoData,
    /// A quorum of regions is degraded.
    Degraded,
    /// A possible outage: some regions are failing, and the monitor would be down if the regions
    /// without data were failing too.
    Unconfirmed,
    /// A quorum of regions is down.
    Down,
}
string_enum!(
    Finding,
    "finding",
    Local = "local",
    NoData = "no_data",
    Degraded = "degraded",
    Unconfirmed = "unconfirmed",
    Down = "down"
);

impl Finding {
    /// Determines which kind of problem `evaluation` shows at `now`. `unknown_since` is when the
    /// monitor's state became unknown, counting only time in which results were expected.
    pub(super) fn from_evaluation(
        evaluation: &Evaluation,
        unknown_since: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<Self> {
        let has_lasted = |duration| unknown_since.is_some_and(|since| now - since >= duration);
        match (evaluation.verdict, evaluation.down) {
            (Verdict::Down, _) => Some(Self::Down),
            (Verdict::Degraded, _) => Some(Self::Degraded),
            (Verdict::Up, 0) => None,
            (Verdict::Up, _) => Some(Self::Local),
            (Verdict::Unknown, 0)
                if Self::no_data_cause(evaluation).as_deref().is_some_and(is_obstacle) =>
            {
                has_lasted(OBSTRUCTED_AFTER).then_some(Self::NoData)
            }
            (Verdict::Unknown, 0) => has_lasted(NO_DATA_AFTER).then_some(Self::NoData),
            (Verdict::Unknown, _) if evaluation.is_corroborated => {
                unknown_since.map(|_| Self::Unconfirmed)
            }
            (Verdict::Unknown, _) => has_lasted(UNCONFIRMED_AFTER).then_some(Self::Unconfirmed),
        }
    }

    /// Determines the kind of problem from a stored incident's `verdict` and `scope`.
    pub fn from_stored(verdict: Verdict, scope: Scope) -> Self {
        match (verdict, scope) {
            (Verdict::Down, _) => Self::Down,
            (Verdict::Degraded, _) => Self::Degraded,
            (Verdict::Unknown, Scope::Local) => Self::Unconfirmed,
            (Verdict::Unknown, _) => Self::NoData,
            (Verdict::Up, _) => Self::Local,
        }
    }

    /// Returns `true` if the finding is severe enough to page users. All other findings are
    /// warnings.
    pub fn is_outage(self) -> bool {
        self >= Self::Unconfirmed
    }

    /// Returns the regions affected by this problem. Successful checks from these regions can prove
    /// that it has ended.
    pub(crate) fn failed_regions(self, regions: &[RegionView]) -> Vec<FailedRegion> {
        FailedRegion::filter_by_state(regions, self.failed_states())
    }

    pub(super) fn failed_states(self) -> &'static [RegionState] {
        use RegionState::{Degraded, Down, Unknown};
        match self {
            Self::Down => &[Down],
            Self::Unconfirmed => &[Down, Unknown],
            Self::Local | Self::NoData | Self::Degraded => &[Down, Degraded],
        }
    }

    /// Returns how widespread the problem is, for storing with the incident.
    pub(super) fn scope(self, evaluation: &Evaluation) -> Scope {
        match self {
            Self::Local | Self::Unconfirmed => Scope::Local,
            Self::NoData if evaluation.up > 0 => Scope::Regional,
            Self::NoData => Scope::Global,
            Self::Degraded | Self::Down => evaluation.scope.unwrap_or(Scope::Local),
        }
    }

    /// Returns the most common reason among the regions without data.
    pub(super) fn no_data_cause(evaluation: &Evaluation) -> Option<String> {
        let mut reason_counts: BTreeMap<&str, u32> = BTreeMap::new();
        let regions_without_data = evaluation.regions_in(RegionState::Unknown);
        for reason in regions_without_data.filter_map(|region| region.reason.as_deref()) {
            *reason_counts.entry(reason).or_default() += 1;
        }
        let most_common = reason_counts
            .into_iter()
            .max_by_key(|(reason, count)| (*count, std::cmp::Reverse(*reason)));
        if evaluation.regions.is_empty() {
            return Some("unassigned".to_owned());
        }
        let fallback_cause =
            (1..evaluation.quorum).contains(&evaluation.voting_regions).then_some(TOO_FEW_REGIONS);
        most_common.map(|(reason, _)| reason).or(fallback_cause).map(str::to_owned)
    }
}
