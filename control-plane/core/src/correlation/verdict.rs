//! Computes the verdict from the states of a monitor's regions.

use super::{FAILURE_RATE, RegionState, RegionView, Scope, Verdict};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Reason;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The cause of the verdict `unknown` if fewer regions have a vote than the quorum needs.
pub const TOO_FEW_REGIONS: &str = "too_few_regions";

/// A verdict, with the numbers that lead to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evaluation {
    pub verdict: Verdict,
    /// `None` while nothing fails.
    pub scope: Option<Scope>,
    /// When the deciding region entered its state. `None`: before the stored data begins.
    pub since: Option<Timestamp>,
    /// Regions with a vote.
    pub seats: u32,
    /// The quorum: regions that make the monitor down.
    pub needed: u32,
    pub down: u32,
    pub degraded: u32,
    pub up: u32,
    /// Regions without data.
    pub silent: u32,
    /// The most frequent reason of the failing regions.
    pub cause: Option<String>,
    /// The regions with a vote. If they are too few for the quorum, the others follow.
    pub regions: Vec<RegionView>,
    /// The verdict lasts only because regions need more successes to be up again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_prolonged: bool,
    /// When a region that is down last saw it fail. Only set below the quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_at: Option<Timestamp>,
    /// When a degraded region last exceeded `warn.latency`, unless it has begun to recover. Only set
    /// while the verdict is up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow_at: Option<Timestamp>,
    /// Failures are scattered, so a recovery may be chance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_doubt: bool,
    /// The share of failed checks, if regions have a failure rate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<u32>,
}

impl Evaluation {
    /// Whether a failure rate causes the verdict.
    pub fn is_rate(&self) -> bool {
        self.verdict.gravity() > 0 && self.cause.as_deref() == Some(FAILURE_RATE)
    }

    /// Whether the target fails in part: a share of its checks, or some of its addresses.
    pub fn is_partial(&self) -> bool {
        let has_cause = self.cause == Some(Reason::SomeAddresses.as_str());
        self.is_rate() || (self.verdict == Verdict::Degraded && has_cause)
    }

    /// When the first region went down, for an incident below the quorum.
    pub fn first_failing(&self) -> Option<Timestamp> {
        self.of(RegionState::Down).filter_map(|region| region.since).min()
    }

    /// Whether regions are slow below the quorum, and none is down. The last region to recover from
    /// a wider slowness does not count: it must have been slow after the others recovered.
    pub fn is_locally_slow(&self) -> bool {
        self.down == 0 && self.slow_at > self.end_of(Verdict::Degraded)
    }

    /// The regions in `state`.
    pub fn of(&self, state: RegionState) -> impl Iterator<Item = &RegionView> {
        self.regions.iter().filter(move |region| region.state == state)
    }

    /// When too few regions were left failing for the verdict `before`, if that is known.
    pub fn end_of(&self, before: Verdict) -> Option<Timestamp> {
        use RegionState::{Degraded, Unknown, Up};
        let states: &[RegionState] = match before {
            Verdict::Down => &[Up, Degraded, Unknown],
            Verdict::Degraded => &[Up, Unknown],
            Verdict::Up | Verdict::Unknown => return None,
        };
        entered(&self.regions, states, (self.seats + 1).saturating_sub(self.needed))
    }

    /// The numbers as a sentence.
    pub fn arithmetic(&self) -> String {
        format!(
            "{} of {} regions down, {} degraded, {} up, {} with no data; the quorum is {}",
            self.down, self.seats, self.degraded, self.up, self.silent, self.needed
        )
    }
}

/// Like [`evaluate`], for regions that each may have a vote or not.
pub fn evaluate_votes(
    regions: impl Iterator<Item = (RegionView, bool)>,
    quorum: Quorum,
) -> Evaluation {
    let (voters, others): (Vec<_>, Vec<_>) = regions.partition(|(_, has_vote)| *has_vote);
    let mut evaluation = evaluate(voters.into_iter().map(|(view, _)| view).collect(), quorum);
    if evaluation.seats < evaluation.needed {
        let without_data = |(view, _)| RegionView { state: RegionState::Unknown, ..view };
        evaluation.regions.extend(others.into_iter().map(without_data));
    }
    evaluation
}

/// Counts the regions in each state and compares them with the quorum.
pub fn evaluate(regions: Vec<RegionView>, quorum: Quorum) -> Evaluation {
    let count = |state| {
        let votes = regions.iter().filter(|region| region.state == state).count();
        u32::try_from(votes).unwrap_or(u32::MAX)
    };
    let seats = u32::try_from(regions.len()).unwrap_or(u32::MAX);
    let needed = quorum.votes(seats);
    let (down, degraded) = (count(RegionState::Down), count(RegionState::Degraded));
    let (up, silent) = (count(RegionState::Up), count(RegionState::Unknown));
    let verdict = if seats < needed {
        Verdict::Unknown
    } else if down >= needed {
        Verdict::Down
    } else if down + degraded >= needed {
        Verdict::Degraded
    } else if down + silent < needed {
        Verdict::Up
    } else {
        Verdict::Unknown
    };
    let failing = down + degraded;
    let scope = match failing {
        0 => None,
        _ if failing < needed => Some(Scope::Local),
        _ if up > 0 => Some(Scope::Regional),
        _ => Some(Scope::Global),
    };
    let since = since(&regions, verdict, seats, needed);
    let cause = cause(&regions, verdict);
    Evaluation {
        verdict,
        scope,
        since,
        seats,
        needed,
        down,
        degraded,
        up,
        silent,
        cause,
        regions,
        is_prolonged: false,
        failed_at: None,
        slow_at: None,
        is_in_doubt: false,
        percent: None,
    }
}

/// When the deciding region entered its state. For a quorum of *q* regions, this is:
///
/// | verdict | deciding region |
/// |---|---|
/// | down, degraded | the q-th that failed |
/// | up | the one whose recovery left fewer than q failing regions |
/// | unknown | the one whose missing data made a quorum of failing regions possible |
fn since(regions: &[RegionView], verdict: Verdict, seats: u32, needed: u32) -> Option<Timestamp> {
    use RegionState::{Degraded, Down, Unknown, Up};
    let (states, deciding): (&[RegionState], u32) = match verdict {
        Verdict::Down => (&[Down], needed),
        Verdict::Degraded => (&[Down, Degraded], needed),
        Verdict::Up => (&[Up, Degraded], (seats + 1).saturating_sub(needed)),
        Verdict::Unknown => (&[Down, Unknown], needed),
    };
    entered(regions, states, deciding)
}

/// When the `deciding`-th region entered one of `states`.
fn entered(regions: &[RegionView], states: &[RegionState], deciding: u32) -> Option<Timestamp> {
    // A region without a time entered its state before the stored data begins, so it sorts first.
    let decides = |region: &&RegionView| states.contains(&region.state);
    let mut times: Vec<Option<Timestamp>> =
        regions.iter().filter(decides).map(|region| region.since).collect();
    times.sort_unstable();
    times.get(deciding.saturating_sub(1) as usize).copied().flatten()
}

/// The cause of `degraded` is that of the degraded regions. Those that are down are too few.
fn cause(regions: &[RegionView], verdict: Verdict) -> Option<String> {
    let states = match verdict {
        Verdict::Degraded => [RegionState::Degraded, RegionState::Down],
        _ => [RegionState::Down, RegionState::Degraded],
    };
    for state in states {
        let mut votes: BTreeMap<&str, u32> = BTreeMap::new();
        let failing = regions.iter().filter(|region| region.state == state);
        for reason in failing.filter_map(|region| region.reason.as_deref()) {
            *votes.entry(reason).or_default() += 1;
        }
        // Ties go to the first word by name, so that the result is stable.
        let most = votes.iter().max_by_key(|(word, votes)| (**votes, std::cmp::Reverse(**word)));
        if let Some((word, _)) = most {
            return Some((*word).to_owned());
        }
    }
    None
}
