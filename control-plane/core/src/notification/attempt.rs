//! Decides whether a delivery is complete, retried or dead-lettered after each attempt.
//!
//! Retries follow [`backoff::delivery_delay`]: frequent for the first ten minutes, because
//! notifications are urgent, and then spread over about three days, as in Standard Webhooks.
//! Permanent SMTP errors are retried too, but only for ten minutes, because a relay that is still
//! being set up rejects everything.

use super::limits::PERMANENT_ATTEMPTS;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::backoff;
use rand::Rng;
use std::time::Duration;

/// The result of one delivery attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AttemptResult {
    /// The receiver accepted the message.
    Accepted,
    /// The receiver definitely didn't accept the message, but a retry may succeed.
    Failed { why: String, retry_after: Option<Duration> },
    /// The receiver rejected the message with a permanent error, such as SMTP 5xx.
    Rejected { why: String },
    /// The provider asked us not to retry, or reported that the message can't reach anyone.
    Undeliverable { why: String },
    /// The receiver no longer exists (HTTP 410), so no further messages may be sent to it.
    Gone { why: String },
    /// The message was sent, but its receipt wasn't confirmed.
    Unknown { why: String },
}

impl AttemptResult {
    /// Returns the error message, or `None` if the attempt succeeded.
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
    /// Retry the delivery at the given time.
    RetryAt(Timestamp),
    /// All attempts have failed. The delivery remains a dead letter until a user resends or
    /// discards it.
    Dead,
}

/// The updates to apply after a delivery attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AfterAttempt {
    pub next: Next,
    /// Whether this or an earlier attempt may have been received without confirmation. If so, the
    /// delivery is never merged into a later one until it has been accepted.
    pub outcome_unknown: bool,
    /// The error shown to users, or `None` if the message was accepted.
    pub error: Option<String>,
    /// Whether to disable the channel, with `error` as the reason.
    pub disable_channel: bool,
    /// How long to pause all deliveries to the channel, if the receiver asked us to back off.
    pub quiet: Option<Duration>,
}

/// Decides what to do after attempt number `attempts` (starting at 1) finished at `now`.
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
