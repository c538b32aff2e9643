//! Decides what follows an attempt to deliver: done, a retry, or a dead letter.
//!
//! Retries follow [`backoff::delivery_delay`]: often for ten minutes, because notifications are
//! urgent, then for some three days as in Standard Webhooks. A permanent refusal of a mail server
//! is retried for only ten minutes. It may be temporary, because a relay that is being set up
//! refuses everybody.

use super::limits::PERMANENT_ATTEMPTS;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::backoff;
use rand::Rng;
use std::time::Duration;

/// How an attempt ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AttemptResult {
    /// The receiver accepted it.
    Accepted,
    /// The receiver certainly did not accept it, but may do so later.
    Failed { why: String, retry_after: Option<Duration> },
    /// The receiver refuses it permanently (SMTP 5xx).
    Rejected { why: String },
    /// The provider asks not to send it again, or has found that it reaches nobody.
    Undeliverable { why: String },
    /// The receiver does not exist any more (HTTP 410), so nothing else may be sent there.
    Gone { why: String },
    /// It was sent, but nobody confirmed that it arrived.
    Unknown { why: String },
}

impl AttemptResult {
    /// Why it was not accepted.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Accepted => None,
            Self::Failed { why, .. }
            | Self::Rejected { why }
            | Self::Undeliverable { why }
            | Self::Gone { why }
            | Self::Unknown { why } => Some(why),
        }
    }
}

/// What happens to the delivery next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    Delivered,
    /// It is retried at this time, ms.
    RetryAt(Timestamp),
    /// All attempts failed. It is a dead letter until somebody resends or discards it.
    Dead,
}

/// Everything that follows from an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AfterAttempt {
    pub next: Next,
    /// Whether this or an earlier attempt may have arrived without an answer. Until it is accepted,
    /// such a delivery is never merged into a later one.
    pub outcome_unknown: bool,
    /// For people; `None` when it was accepted.
    pub error: Option<String>,
    /// The channel is switched off, with `error` as the reason.
    pub disable_channel: bool,
    /// The receiver asks for a pause: nothing else is sent to the channel for this long.
    pub quiet: Option<Duration>,
}

/// Decides after attempt number `attempts` (1 is the first), which ended at `now`, ms.
pub fn after_attempt(
    attempts: u32,
    was_unknown: bool,
    result: AttemptResult,
    now: Timestamp,
    rng: &mut impl Rng,
) -> AfterAttempt {
    let mut retry = |asked: Option<Duration>| {
        backoff::delivery_delay(attempts, asked, rng).map_or(Next::Dead, |delay| {
            Next::RetryAt(now.saturating_add(TimeDelta::from_std(delay)))
        })
    };
    let failed = |next, why| AfterAttempt {
        next,
        outcome_unknown: was_unknown,
        error: Some(why),
        disable_channel: false,
        quiet: None,
    };
    match result {
        AttemptResult::Accepted => AfterAttempt {
            next: Next::Delivered,
            outcome_unknown: false,
            error: None,
            disable_channel: false,
            quiet: None,
        },
        AttemptResult::Failed { why, retry_after } => AfterAttempt {
            quiet: retry_after.map(|asked| asked.min(backoff::RETRY_AFTER_MAX)),
            ..failed(retry(retry_after), why)
        },
        AttemptResult::Rejected { why } if attempts >= PERMANENT_ATTEMPTS => {
            failed(Next::Dead, why)
        }
        AttemptResult::Rejected { why } => failed(retry(None), why),
        AttemptResult::Undeliverable { why } => failed(Next::Dead, why),
        AttemptResult::Gone { why } => {
            AfterAttempt { disable_channel: true, ..failed(Next::Dead, why) }
        }
        AttemptResult::Unknown { why } => {
            AfterAttempt { outcome_unknown: true, ..failed(retry(None), why) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;
    use proptest::prelude::*;
    use rand::SeedableRng;
    use rand::rngs::StdRng;

    fn results() -> impl Strategy<Value = AttemptResult> {
        let why = || "why".to_owned();
        prop_oneof![
            Just(AttemptResult::Accepted),
            proptest::option::of(0u64..100_000).prop_map(move |asked| AttemptResult::Failed {
                why: why(),
                retry_after: asked.map(Duration::from_secs),
            }),
            Just(AttemptResult::Rejected { why: why() }),
            Just(AttemptResult::Gone { why: why() }),
            Just(AttemptResult::Unknown { why: why() }),
        ]
    }

    proptest! {
        #[test]
        fn any_row_of_results_ends_and_only_acceptance_counts_as_delivered(
            script in proptest::collection::vec(results(), 1..200), seed: u64,
        ) {
            let mut rng = StdRng::seed_from_u64(seed);
            let (mut now, mut unknown, mut ended) = (0, false, None);
            for (index, result) in script.iter().cycle().take(200).enumerate() {
                let attempts = u32::try_from(index).unwrap() + 1;
                let after = after_attempt(attempts, unknown, result.clone(), ts(now), &mut rng);
                let accepted = *result == AttemptResult::Accepted;
                prop_assert_eq!(after.next == Next::Delivered, accepted);
                prop_assert_eq!(after.error.is_none(), accepted);
                prop_assert_eq!(after.disable_channel, matches!(result, AttemptResult::Gone { .. }));
                if !accepted {
                    let may_have_arrived =
                        script.iter().cycle().take(index + 1).any(|r| matches!(r, AttemptResult::Unknown { .. }));
                    prop_assert_eq!(after.outcome_unknown, may_have_arrived);
                }
                unknown = after.outcome_unknown;
                match after.next {
                    Next::RetryAt(at) => {
                        prop_assert!(
                            at >= ts(now + 5_000),
                            "never sooner than the schedule begins"
                        );
                        now = at.as_millis();
                    }
                    end => { ended = Some(end); break; }
                }
            }
            prop_assert!(ended.is_some());
        }

        #[test]
        fn an_asked_wait_is_honoured_up_to_an_hour(attempts in 1u32..20, asked in 0u64..20_000, seed: u64) {
            let mut rng = StdRng::seed_from_u64(seed);
            let result = AttemptResult::Failed {
                why: "429".into(),
                retry_after: Some(Duration::from_secs(asked)),
            };
            let after = after_attempt(attempts, false, result, ts(0), &mut rng);
            let Next::RetryAt(at) = after.next else { return Err(TestCaseError::fail("ended")) };
            prop_assert!(at >= ts(i64::try_from(asked.min(3_600)).unwrap() * 1_000));
            prop_assert_eq!(after.quiet, Some(Duration::from_secs(asked.min(3_600))));
        }
    }

    #[test]
    fn a_permanent_refusal_is_retried_for_about_ten_minutes() {
        let mut rng = StdRng::seed_from_u64(1);
        let mut now = 0;
        for attempts in 1.. {
            let result = AttemptResult::Rejected { why: "550".into() };
            match after_attempt(attempts, false, result, ts(now), &mut rng).next {
                Next::RetryAt(at) => now = at.as_millis(),
                next => {
                    assert_eq!(next, Next::Dead);
                    break;
                }
            }
        }
        assert!((9 * 60_000..15 * 60_000).contains(&now), "{now} ms");
    }
}
