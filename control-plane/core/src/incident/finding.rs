//! What a monitor's incident is about, and when missing data is worth one.

use crate::correlation::{
    Evaluation, RegionState, RegionView, Scope, TOKEN_SERVER, TOO_FEW_REGIONS, Verdict,
};
use crate::recovery::FailedRegion;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use std::collections::BTreeMap;

/// How long regions without data may keep a failing monitor from its quorum before people are
/// notified, ms.
pub const UNCONFIRMED_AFTER_MS: TimeDelta = TimeDelta::from_mins(2);
/// How long a monitor may have no data before people are notified, ms.
pub const NO_DATA_AFTER_MS: TimeDelta = TimeDelta::from_mins(5);
/// The same if its token server fails, ms. Then the other clients of that server fail too.
const NO_TOKEN_AFTER_MS: TimeDelta = TimeDelta::from_secs(15);

/// What a monitor's incident is about, the least severe first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// It fails or is slow in fewer regions than its quorum, and the others see it healthy.
    Local,
    /// Too few regions have data for a verdict.
    NoData,
    /// Degraded by its quorum.
    Degraded,
    /// It fails, and only regions without data keep it from its quorum.
    Unconfirmed,
    /// Down by its quorum.
    Down,
}
words!(
    Finding,
    "finding",
    Local = "local",
    NoData = "no_data",
    Degraded = "degraded",
    Unconfirmed = "unconfirmed",
    Down = "down"
);

impl Finding {
    /// What `evaluation` means at `now`. `unknown_since`: since when the verdict is unknown
    /// although results were due.
    pub(super) fn of(
        evaluation: &Evaluation,
        unknown_since: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<Self> {
        let lasts = |ms| unknown_since.is_some_and(|since| now - since >= ms);
        match (evaluation.verdict, evaluation.down) {
            (Verdict::Down, _) => Some(Self::Down),
            (Verdict::Degraded, _) => Some(Self::Degraded),
            (Verdict::Up, 0) => None,
            (Verdict::Up, _) => Some(Self::Local),
            (Verdict::Unknown, 0) if Self::missing(evaluation).as_deref() == Some(TOKEN_SERVER) => {
                lasts(NO_TOKEN_AFTER_MS).then_some(Self::NoData)
            }
            (Verdict::Unknown, 0) => lasts(NO_DATA_AFTER_MS).then_some(Self::NoData),
            (Verdict::Unknown, _) => lasts(UNCONFIRMED_AFTER_MS).then_some(Self::Unconfirmed),
        }
    }

    /// What a stored incident is about, by its verdict and scope.
    pub fn stored(verdict: Verdict, scope: Scope) -> Self {
        match (verdict, scope) {
            (Verdict::Down, _) => Self::Down,
            (Verdict::Degraded, _) => Self::Degraded,
            (Verdict::Unknown, Scope::Local) => Self::Unconfirmed,
            (Verdict::Unknown, _) => Self::NoData,
            (Verdict::Up, _) => Self::Local,
        }
    }

    /// Whether people are woken for it. Everything else is a warning.
    pub fn is_outage(self) -> bool {
        self >= Self::Unconfirmed
    }

    /// The regions whose next good checks can show that it is over.
    pub(super) fn failed_regions(self, regions: &[RegionView]) -> Vec<FailedRegion> {
        FailedRegion::among(regions, self.failed_states())
    }

    pub(super) fn failed_states(self) -> &'static [RegionState] {
        use RegionState::{Degraded, Down, Unknown};
        match self {
            Self::Down => &[Down],
            Self::Unconfirmed => &[Down, Unknown],
            Self::Local | Self::NoData | Self::Degraded => &[Down, Degraded],
        }
    }

    /// The scope to store with it.
    pub(super) fn scope(self, evaluation: &Evaluation) -> Scope {
        match self {
            Self::Local | Self::Unconfirmed => Scope::Local,
            Self::NoData if evaluation.up > 0 => Scope::Regional,
            Self::NoData => Scope::Global,
            Self::Degraded | Self::Down => evaluation.scope.unwrap_or(Scope::Local),
        }
    }

    /// The most frequent reason of the regions without data.
    pub(super) fn missing(evaluation: &Evaluation) -> Option<String> {
        let mut votes: BTreeMap<&str, u32> = BTreeMap::new();
        let silent = evaluation.of(RegionState::Unknown);
        for reason in silent.filter_map(|region| region.reason.as_deref()) {
            *votes.entry(reason).or_default() += 1;
        }
        let most = votes.into_iter().max_by_key(|(word, votes)| (*votes, std::cmp::Reverse(*word)));
        let too_few = (1..evaluation.needed).contains(&evaluation.seats).then_some(TOO_FEW_REGIONS);
        most.map(|(word, _)| word).or(too_few).map(str::to_owned)
    }
}
