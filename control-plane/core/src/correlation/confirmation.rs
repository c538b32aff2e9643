//! Decides whether a first failure triggers confirmation checks in every region.
//!
//! A *confirmation* is one round of these checks. It detects an outage in the time that
//! `fail_after` checks take, rather than several intervals, and tells outages apart from brief
//! failures in one region.
//!
//! Confirmations add load to targets and agents, so they are rate limited: an agent with a broken
//! network sees every target fail at once, and a shared upstream can take down thousands of
//! monitors. Once a limit is reached, failures are confirmed by scheduled checks instead. The
//! limits count confirmations in the database, so they are shared between replicas.
//!
//! Each failure streak gets one confirmation. If it is skipped for a temporary reason, such as a
//! rate limit or another recent confirmation, later failures in the streak request it again.

use super::{Evaluation, RegionState, Verdict};
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};

/// The window over which confirmations are rate limited.
pub const WINDOW_MS: TimeDelta = TimeDelta::from_mins(1);
/// Maximum number of confirmations per window triggered by one agent's failures. A dozen is enough
/// to show whether the problem lies with the agent or its targets.
pub const PER_ORIGIN: u32 = 12;
/// Maximum number of confirmations per window for one target host.
pub const PER_HOST: u32 = 6;
/// Maximum number of confirmations per window for one organisation.
pub const PER_ORGANISATION: u32 = 240;
/// Minimum time between a monitor's confirmations, so that a flapping region doesn't cause the
/// target to be checked constantly.
pub const REST_MS: TimeDelta = TimeDelta::from_secs(30);
/// How long after a streak starts its failures may still request a confirmation.
///
/// This allows for an earlier confirmation, which blocks new requests while it runs and during
/// [`COOLDOWN_MS`].
pub const ASK_AGAIN_MS: TimeDelta = TimeDelta::from_secs(90);

/// Minimum time between rechecks (see `crate::evaluation::plan_recheck`).
pub const RECHECK_MS: TimeDelta = TimeDelta::from_secs(10);
/// The origin stored for a recheck, in place of the ID of a triggering agent.
pub const RECHECK_ORIGIN: &str = "recheck";

/// The state needed to decide whether to confirm a region's new failure streak.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Whether the monitor enables confirmation checks (`policy.confirm`).
    pub confirm: bool,
    pub fail_after: u32,
    pub timeout_ms: TimeDelta,
    /// The evaluation that includes this failure.
    pub evaluation: Evaluation,
    /// Whether the agent that reported the failure is distrusted.
    #[serde(rename = "discredited")]
    pub distrusted: bool,
    /// The monitor's most recent confirmation.
    pub last: Option<Last>,
    /// When the first failure of the streak started.
    pub streak_began: Timestamp,
    pub recent: Recent,
}

/// A monitor's most recent confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Last {
    pub asked_at: Timestamp,
    pub active: bool,
}

/// The number of confirmations requested within the last [`RATE_LIMIT_WINDOW_MS`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recent {
    /// Confirmations triggered by this agent's failures.
    pub of_origin: u32,
    /// Confirmations that targeted this monitor's host.
    pub of_host: u32,
    pub of_organisation: u32,
}

impl Recent {
    /// Returns the first rate limit that has been reached, if any.
    pub fn reached_limit(self) -> Option<SkipReason> {
        let limits = [
            (self.of_origin >= PER_ORIGIN, SkipReason::OriginCap),
            (self.of_host >= PER_HOST, SkipReason::HostCap),
            (self.of_organisation >= PER_ORGANISATION, SkipReason::OrganisationCap),
        ];
        limits.into_iter().find_map(|(is_reached, limit)| is_reached.then_some(limit))
    }

    /// Returns `true` if there is budget for a recheck. A third of each limit is reserved for first
    /// failures.
    pub fn allows_recheck(self) -> bool {
        self.of_host < PER_HOST * 2 / 3 && self.of_organisation < PER_ORGANISATION * 2 / 3
    }
}

/// Whether to request a confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    /// Request confirmation checks from every region that has an agent.
    Ask {
        /// Agents stop after this many consecutive failures, or after the first success.
        failures: u32,
        /// Deadline after which agents no longer start the confirmation and its results are no
        /// longer awaited.
        expires_at: Timestamp,
    },
    /// Don't request a confirmation. Scheduled checks continue as normal.
    #[serde(rename = "keep")]
    Skip(SkipReason),
}

/// Why no confirmation is requested.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::VariantArray,
)]
#[serde(rename_all = "snake_case")]
pub enum SkipReason {
    /// The monitor's policy disables confirmation checks.
    NotWanted,
    /// The verdict is already down, so there is nothing to confirm.
    AlreadyDown,
    /// Every region is already down, or the monitor has no regions.
    NothingToAsk,
    /// The agent that reported the failure is distrusted.
    #[serde(rename = "discredited")]
    Distrusted,
    /// A confirmation was already requested for this streak.
    Asked,
    /// A confirmation of this monitor is still running.
    Active,
    /// The last confirmation was requested less than [`COOLDOWN_MS`] ago.
    Rested,
    OriginCap,
    HostCap,
    OrganisationCap,
    /// No agent is available, or none supports confirmations.
    NobodyToAsk,
}

impl SkipReason {
    /// Returns the identifier used in metrics and explanations.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NotWanted => "not_wanted",
            Self::AlreadyDown => "already_down",
            Self::NothingToAsk => "nothing_to_ask",
            Self::Distrusted => "discredited",
            Self::Asked => "asked_already",
            Self::Active => "active",
            Self::Rested => "rested",
            Self::OriginCap => "origin_cap",
            Self::HostCap => "host_cap",
            Self::OrganisationCap => "organisation_cap",
            Self::NobodyToAsk => "nobody_to_ask",
        }
    }

    /// Returns `true` if the reason should be explained to users, because it isn't evident from the
    /// policy, the verdict or an existing confirmation.
    pub fn is_news(self) -> bool {
        !matches!(self, Self::NotWanted | Self::AlreadyDown | Self::NothingToAsk | Self::Asked)
    }
}

/// Converts the string form of a [`SkipReason`] to a human-readable clause.
pub fn why_not_asked(reason: &str) -> String {
    let seconds = REST_MS.as_secs();
    match reason {
        "active" => "the last confirmation checks were still running".to_owned(),
        "rested" => format!("the last confirmation checks began less than {seconds} s before"),
        "discredited" => "the failure came from a distrusted agent".to_owned(),
        "origin_cap" => {
            format!("the limit of {PER_ORIGIN} rounds a minute for one agent was reached")
        }
        "host_cap" => format!("the limit of {PER_HOST} rounds a minute for one host was reached"),
        "organisation_cap" => {
            format!("the limit of {PER_ORGANISATION} rounds a minute was reached")
        }
        "nobody_to_ask" => "no agent was available".to_owned(),
        other => other.replace('_', " "),
    }
}

/// Returns `true` if a scheduled check that failed at `failed_at` may request a confirmation, given
/// a streak of `failures` since `streak_started_at`.
///
/// Failures after the first also qualify, because the first request may have been skipped for a
/// temporary reason.
pub fn may_ask(failures: u32, fail_after: u32, began: Timestamp, at: Timestamp) -> bool {
    failures <= fail_after.max(2) || at - began <= ASK_AGAIN_MS
}

/// Decides whether to request a confirmation for a region's new failure streak.
pub fn ask(input: &Input, now: Timestamp) -> Decision {
    match kept(input, now) {
        Some(kept) => Decision::Skip(kept),
        None => Decision::Ask {
            failures: input.fail_after,
            expires_at: now.saturating_add(lasts_ms(input.fail_after, input.timeout_ms)),
        },
    }
}

fn kept(input: &Input, now: Timestamp) -> Option<SkipReason> {
    let evaluation = &input.evaluation;
    let seats = evaluation.regions.len();
    // Keep confirming while there is a failure rate, because it may have turned into a full outage.
    let undecided = evaluation.of(RegionState::Down).count() < seats || evaluation.is_rate();
    let is_down = evaluation.verdict == Verdict::Down && !evaluation.is_rate();
    // Ignore request times in the future, which mean that the clock has moved backwards.
    let rests = |last: &Last| (TimeDelta::ZERO..REST_MS).contains(&(now - last.asked_at));
    let asked = |last: Last| (input.streak_began..=now).contains(&last.asked_at);

    let rules = [
        (!input.confirm, SkipReason::NotWanted),
        (is_down, SkipReason::AlreadyDown),
        (!undecided, SkipReason::NothingToAsk),
        (input.distrusted, SkipReason::Distrusted),
        (input.last.is_some_and(asked), SkipReason::Asked),
        (input.last.is_some_and(|last| last.active), SkipReason::Active),
        (input.last.as_ref().is_some_and(rests), SkipReason::Rested),
    ];
    rules
        .into_iter()
        .find_map(|(applies, kept)| applies.then_some(kept))
        .or(input.recent.reached_limit())
}

/// Returns `true` if a recheck may start at `now`.
pub fn may_recheck(last: Option<Last>, recent: Recent, now: Timestamp) -> bool {
    let is_busy = |last: Last| {
        last.active || (TimeDelta::ZERO..RECHECK_MS / 2).contains(&(now - last.asked_at))
    };
    !last.is_some_and(is_busy) && recent.allows_recheck()
}

/// Returns the maximum duration of a confirmation. This allows for its checks with a second between
/// each, one check that is already running, and network delays.
pub fn lasts_ms(failures: u32, timeout_ms: TimeDelta) -> TimeDelta {
    let checks = i64::from(failures).saturating_add(1);
    timeout_ms
        .saturating_add(TimeDelta::from_secs(1))
        .saturating_mul(checks)
        .saturating_add(TimeDelta::from_secs(10))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::correlation::{RegionView, evaluate};
    use crate::time::units::{ms, ts};
    use hyperverge_protocol::monitor::Quorum;
    use strum::VariantArray as _;

    fn input(states: &[RegionState]) -> Input {
        let regions = states.iter().enumerate().map(|(index, state)| RegionView {
            region: format!("r{index}"),
            region_id: None,
            state: *state,
            since: None,
            reason: None,
            message: None,
            failure: None,
        });
        Input {
            confirm: true,
            fail_after: 2,
            timeout_ms: ms(10_000),
            evaluation: evaluate(regions.collect(), Quorum::Majority),
            distrusted: false,
            last: None,
            streak_began: ts(50_000),
            recent: Recent::default(),
        }
    }

    #[test]
    fn a_first_failure_asks_and_says_for_how_long() {
        use RegionState::{Down, Up};
        let asked = ask(&input(&[Up, Up, Up]), ts(1_000));
        assert_eq!(asked, Decision::Ask { failures: 2, expires_at: ts(44_000) });
        // With `fail_after` 1 the first region is already down, but the others are still checked.
        assert!(matches!(ask(&input(&[Down, Up, Up]), ts(0)), Decision::Ask { .. }));
    }

    #[test]
    fn each_reason_is_said_in_its_own_words() {
        let news: Vec<SkipReason> =
            SkipReason::VARIANTS.iter().copied().filter(|reason| reason.is_news()).collect();
        let said: std::collections::BTreeSet<String> =
            news.iter().map(|reason| why_not_asked(reason.as_str())).collect();
        assert_eq!((said.len(), news.len()), (7, 7));
        let plain = |reason: &SkipReason| reason.as_str().replace('_', " ");
        assert!(news.iter().all(|reason| !said.contains(&plain(reason))), "{said:?}");
    }

    #[test]
    fn each_reason_to_keep_quiet() {
        use RegionState::{Down, Up};
        let kept = |change: fn(&mut Input)| {
            let mut input = input(&[Up, Up, Up]);
            change(&mut input);
            match ask(&input, ts(100_000)) {
                Decision::Skip(kept) => Some(kept),
                Decision::Ask { .. } => None,
            }
        };

        assert_eq!(kept(|i| i.confirm = false), Some(SkipReason::NotWanted));
        assert_eq!(kept(|i| i.distrusted = true), Some(SkipReason::Distrusted));
        let last = |asked_at, active| Some(Last { asked_at, active });
        assert_eq!(
            kept(|i| i.last = Some(Last { asked_at: ts(1), active: true })),
            Some(SkipReason::Active)
        );
        assert_eq!(
            kept(|i| i.last = Some(Last { asked_at: ts(50_000), active: false })),
            Some(SkipReason::Asked)
        );

        let mut recent = input(&[Up, Up]);
        recent.streak_began = ts(80_000);
        recent.last = last(ts(70_001), false);
        assert_eq!(ask(&recent, ts(100_000)), Decision::Skip(SkipReason::Rested));
        for asked_at in [70_000, 100_001] {
            recent.last = last(ts(asked_at), false);
            assert!(matches!(ask(&recent, ts(100_000)), Decision::Ask { .. }));
        }
        recent.last = last(ts(70_000), false);
        assert!(matches!(ask(&recent, ts(100_000)), Decision::Ask { .. }));

        assert_eq!(kept(|i| i.recent.of_origin = PER_ORIGIN), Some(SkipReason::OriginCap));
        assert_eq!(kept(|i| i.recent.of_host = PER_HOST), Some(SkipReason::HostCap));
        assert_eq!(
            kept(|i| i.recent.of_organisation = PER_ORGANISATION),
            Some(SkipReason::OrganisationCap)
        );
        assert_eq!(ask(&input(&[Down, Down, Up]), ts(0)), Decision::Skip(SkipReason::AlreadyDown));
        assert_eq!(ask(&input(&[]), ts(0)), Decision::Skip(SkipReason::NothingToAsk));
    }

    #[test]
    fn a_streak_that_was_refused_asks_again_until_it_was_asked_about() {
        use RegionState::Up;
        // A brief failure triggered a confirmation just before the outage started.
        let mut outage = input(&[Up, Up, Up]);
        outage.last = Some(Last { asked_at: ts(90_000), active: false });
        outage.streak_began = ts(100_000);
        assert_eq!(ask(&outage, ts(101_000)), Decision::Skip(SkipReason::Rested));
        assert!(may_ask(3, 2, ts(100_000), ts(120_000)));
        assert!(matches!(ask(&outage, ts(120_000)), Decision::Ask { .. }));

        outage.last = Some(Last { asked_at: ts(120_000), active: false });
        assert_eq!(ask(&outage, ts(160_000)), Decision::Skip(SkipReason::Asked));
        assert!(may_ask(2, 2, ts(100_000), ts(400_000)), "with a long interval the next one");
        assert!(!may_ask(3, 2, ts(100_000), ts(400_000)), "not for ever");
    }
}
