//! Decides whether a first failure requests confirmation checks from every region.
//!
//! A confirmation is one round of such checks. With it, an outage is detected within `fail_after`
//! checks instead of several intervals, and a short failure of one region is recognised as one.
//!
//! Confirmations load the target and the agents, so their number is limited. An agent with a broken
//! network sees every target fail at once, and a failing shared upstream affects thousands of
//! monitors. Above the limits, the scheduled checks confirm a failure. The limits count stored
//! confirmations, so that replicas share them.
//!
//! Each streak gets one confirmation. A refusal may be temporary (a limit, another recent
//! confirmation), so a streak without a confirmation requests one again with its next failures.

use super::{Evaluation, RegionState, Verdict};
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};

/// The time over which the limits count, ms.
pub const WINDOW_MS: TimeDelta = TimeDelta::from_mins(1);
/// Confirmations in a window that the failures of one agent may request. A dozen show whether the
/// agent or its targets are at fault.
pub const PER_ORIGIN: u32 = 12;
/// Confirmations in a window against one host.
pub const PER_HOST: u32 = 6;
/// Confirmations in a window of one organisation.
pub const PER_ORGANISATION: u32 = 240;
/// The shortest time between two confirmations of one monitor, ms. Otherwise a flapping region
/// would cause constant checks of its target.
pub const REST_MS: TimeDelta = TimeDelta::from_secs(30);
/// How long after a streak began its failures may request a confirmation, ms. An earlier
/// confirmation may block it for most of this time: while it runs, and for [`REST_MS`].
pub const ASK_AGAIN_MS: TimeDelta = TimeDelta::from_secs(90);

/// The shortest time between two rounds that ask again (`crate::evaluation::plan_recheck`), ms.
pub const RECHECK_MS: TimeDelta = TimeDelta::from_secs(10);
/// Such a round is stored with this in place of the agent whose failure requested it.
pub const RECHECK_ORIGIN: &str = "recheck";

/// The input for a region whose streak of failures begins.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// The monitor's `policy.confirm`.
    pub confirm: bool,
    pub fail_after: u32,
    pub timeout_ms: TimeDelta,
    /// The evaluation that includes this failure.
    pub evaluation: Evaluation,
    /// Whether the agent that failed is distrusted.
    #[serde(rename = "discredited")]
    pub distrusted: bool,
    /// This monitor's newest confirmation.
    pub last: Option<Last>,
    /// When the first failure of the streak started.
    pub streak_began: Timestamp,
    pub recent: Recent,
}

/// A monitor's newest confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Last {
    pub asked_at: Timestamp,
    pub active: bool,
}

/// Confirmations requested within the last [`WINDOW_MS`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recent {
    /// Requested by failures of this agent.
    pub of_origin: u32,
    /// Against this monitor's host.
    pub of_host: u32,
    pub of_organisation: u32,
}

impl Recent {
    /// The first limit that refuses a confirmation.
    pub fn reached_limit(self) -> Option<SkipReason> {
        let limits = [
            (self.of_origin >= PER_ORIGIN, SkipReason::OriginCap),
            (self.of_host >= PER_HOST, SkipReason::HostCap),
            (self.of_organisation >= PER_ORGANISATION, SkipReason::OrganisationCap),
        ];
        limits.into_iter().find_map(|(is_reached, limit)| is_reached.then_some(limit))
    }

    /// A third of each limit is left for first failures.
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
        /// An agent stops after this many failures in a row, or after one success.
        failures: u32,
        /// From then on, agents do not start the confirmation and nobody waits for answers, ms.
        expires_at: Timestamp,
    },
    /// Request nothing. The scheduled checks continue.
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
    /// Every region is already down, or there is none.
    NothingToAsk,
    /// The agent that failed is distrusted.
    #[serde(rename = "discredited")]
    Distrusted,
    /// The streak has had its confirmation.
    Asked,
    /// A confirmation of this monitor is still running.
    Active,
    /// The last confirmation was less than [`REST_MS`] ago.
    Rested,
    OriginCap,
    HostCap,
    OrganisationCap,
    /// No agent is available, or none supports confirmations.
    NobodyToAsk,
}

impl SkipReason {
    /// The word in metrics and explanations.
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

    /// Whether it is worth an explanation. The others follow from the policy, the verdict or the
    /// confirmation itself.
    pub fn is_news(self) -> bool {
        !matches!(self, Self::NotWanted | Self::AlreadyDown | Self::NothingToAsk | Self::Asked)
    }
}

/// Explains the word of a [`SkipReason`] in a clause.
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

/// Whether a failed scheduled check at `at` may request a confirmation. It is one of `failures` in
/// a row since `began`. Later failures may, too, because the refusal of the first may have been
/// temporary.
pub fn may_ask(failures: u32, fail_after: u32, began: Timestamp, at: Timestamp) -> bool {
    failures <= fail_after.max(2) || at - began <= ASK_AGAIN_MS
}

/// Decides at `now` about a region whose streak of failures began.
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
    // A failure rate may have become a whole outage.
    let undecided = evaluation.of(RegionState::Down).count() < seats || evaluation.is_rate();
    let is_down = evaluation.verdict == Verdict::Down && !evaluation.is_rate();
    // A confirmation in the future was requested before the clock was set back.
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

/// Whether a round may ask again at `now`.
pub fn may_recheck(last: Option<Last>, recent: Recent, now: Timestamp) -> bool {
    let is_busy = |last: Last| {
        last.active || (TimeDelta::ZERO..RECHECK_MS / 2).contains(&(now - last.asked_at))
    };
    !last.is_some_and(is_busy) && recent.allows_recheck()
}

/// How long a confirmation may take, ms: its checks with a second between them, one check that was
/// already running, and the transmission.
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
        // A short failure requested a confirmation just before the outage began.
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
