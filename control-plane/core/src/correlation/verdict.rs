//! Computes the verdict from the states of a monitor's regions.

use super::{FAILURE_RATE, RegionState, RegionView, Scope, Verdict};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::Quorum;
use hyperverge_protocol::outcome::Reason;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The cause reported with an `unknown` verdict when there are too few voting regions to reach the
/// quorum.
pub const TOO_FEW_REGIONS: &str = "too_few_regions";

/// A verdict and the region counts that it is based on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evaluation {
    pub verdict: Verdict,
    /// How widespread the failure is, or `None` if no region is failing.
    pub scope: Option<Scope>,
    /// When the region that decided the verdict changed state, or `None` if that predates the
    /// stored data.
    pub since: Option<Timestamp>,
    /// Number of regions that count towards the quorum.
    pub seats: u32,
    /// Number of regions that must be down for the monitor to be down.
    pub needed: u32,
    pub down: u32,
    pub degraded: u32,
    pub up: u32,
    /// Number of regions without data.
    pub silent: u32,
    /// The most common reason among the failing regions.
    pub cause: Option<String>,
    /// The voting regions. Non-voting regions are appended if there are too few voters to reach the
    /// quorum.
    pub regions: Vec<RegionView>,
    /// Whether the verdict only persists because regions need more successes to recover.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_prolonged: bool,
    /// Time of the latest failure in a region that is down. Only set below the quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_at: Option<Timestamp>,
    /// When a degraded region last exceeded `warn.latency`, ignoring regions that have started to
    /// recover. Only set while the verdict is up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow_at: Option<Timestamp>,
    /// Whether failures are intermittent, so that an apparent recovery may be down to chance.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_in_doubt: bool,
    /// Percentage of checks that failed, if a failure rate was detected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub percent: Option<u32>,
}

impl Evaluation {
    /// Returns `true` if the verdict is caused by an elevated failure rate.
    pub fn is_rate(&self) -> bool {
        self.verdict.gravity() > 0 && self.cause.as_deref() == Some(FAILURE_RATE)
    }

    /// Returns `true` if only some of the target's checks or IP addresses are failing.
    pub fn is_partial(&self) -> bool {
        let has_cause = self.cause == Some(Reason::SomeAddresses.as_str());
        self.is_rate() || (self.verdict == Verdict::Degraded && has_cause)
    }

    /// Returns when the first region went down, which is the start of an incident below the quorum.
    pub fn first_failing(&self) -> Option<Timestamp> {
        self.of(RegionState::Down).filter_map(|region| region.since).min()
    }

    /// Returns `true` if fewer regions than the quorum are slow and none is down.
    ///
    /// A region must have been slow after the others recovered, so that the tail end of a wider
    /// slowdown doesn't count.
    pub fn is_locally_slow(&self) -> bool {
        self.down == 0 && self.slow_at > self.end_of(Verdict::Degraded)
    }

    /// Returns the regions that are in `state`.
    pub fn of(&self, state: RegionState) -> impl Iterator<Item = &RegionView> {
        self.regions.iter().filter(move |region| region.state == state)
    }

    /// Returns when the `previous` verdict lost its quorum of failing regions, if known.
    pub fn end_of(&self, before: Verdict) -> Option<Timestamp> {
        use RegionState::{Degraded, Unknown, Up};
        let states: &[RegionState] = match before {
            Verdict::Down => &[Up, Degraded, Unknown],
            Verdict::Degraded => &[Up, Unknown],
            Verdict::Up | Verdict::Unknown => return None,
        };
        entered(&self.regions, states, (self.seats + 1).saturating_sub(self.needed))
    }

    /// Describes the region counts and the quorum in one sentence.
    pub fn arithmetic(&self) -> String {
        format!(
            "{} of {} regions down, {} degraded, {} up, {} with no data; the quorum is {}",
            self.down, self.seats, self.degraded, self.up, self.silent, self.needed
        )
    }
}

/// Like [`evaluate`], but each region is paired with whether it has a vote.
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

/// Returns when the region that decided the verdict changed state. For a quorum of `q`:
///
/// | Verdict | Deciding region |
/// |---|---|
/// | down, degraded | The `q`th region to fail |
/// | up | The region whose recovery left fewer than `q` failing |
/// | unknown | The region whose missing data made a failing quorum possible |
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

/// Returns when the `nth` region (counting from 1) entered one of `states`.
fn entered(regions: &[RegionView], states: &[RegionState], deciding: u32) -> Option<Timestamp> {
    // `None` correctly sorts first, because it means that the transition predates the stored data.
    let decides = |region: &&RegionView| states.contains(&region.state);
    let mut times: Vec<Option<Timestamp>> =
        regions.iter().filter(decides).map(|region| region.since).collect();
    times.sort_unstable();
    times.get(deciding.saturating_sub(1) as usize).copied().flatten()
}

/// Returns the most common reason among the failing regions.
///
/// A `degraded` verdict prefers the reasons of degraded regions, because too few regions are down
/// to explain it.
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

        // Break ties alphabetically, so that the result is stable.
        let most = votes.iter().max_by_key(|(word, votes)| (**votes, std::cmp::Reverse(**word)));
        if let Some((word, _)) = most {
            return Some((*word).to_owned());
        }
    }
    None
}
