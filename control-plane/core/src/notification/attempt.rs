//! Decides whether a delivery is complete, retried or dead-lettered after each attempt.
//!
//! Retries follow [`backoff::delivery_delay`]: frequent for the first ten minutes, because
//! notifications are urgent, and then spread over about four days, much as in Standard Webhooks.
//! Permanent SMTP errors are retried too, but only for ten minutes, because a relay that is still
//! being set up rejects everything.

use super::limits::MAX_REJECTED_ATTEMPTS;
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
    Failed { error: String, retry_after: Option<Duration> },
    /// The receiver rejected the message with a permanent error, such as SMTP 5xx.
    Rejected { error: String },
    /// The provider asked us not to retry, or reported that the message can't reach anyone.
    Undeliverable { error: String },
    /// The receiver no longer exists (HTTP 410), so no further messages may be sent to it.
    Gone { error: String },
    /// The message was sent, but its receipt wasn't confirmed.
    Unknown { error: String },
}

impl AttemptResult {
    /// Returns the error message, or `None` if the attempt succeeded.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Accepted => None,
            Self::Failed { error, .. }
            | Self::Rejected { error }
            | Self::Undeliverable { error }
            | Self::Gone { error }
            | Self::Unknown { error } => Some(error),
        }
    }
}

/// What happens to the delivery next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextStep {
    Delivered,
    /// Retry the delivery at the given time.
    RetryAt(Timestamp),
    /// All attempts have failed. The delivery remains a dead letter until a user resends or
    /// discards it.
    DeadLetter,
}

/// The updates to apply after a delivery attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeliveryUpdate {
    pub next_step: NextStep,
    /// Whether the message may have reached the recipient on this or an earlier attempt, although
    /// no confirmation came back. If so, it isn't merged into a later message until it has been
    /// accepted.
    pub outcome_unknown: bool,
    /// The error shown to users, or `None` if the message was accepted.
    pub error: Option<String>,
    /// Whether to disable the channel, with `error` as the reason.
    pub disable_channel: bool,
    /// How long to pause all deliveries to the channel, if the receiver asked us to back off.
    pub channel_pause: Option<Duration>,
}

/// Decides what to do after attempt number `attempts` (starting at 1) finished at `now`.
pub fn plan_after_attempt(
    attempts: u32,
    may_have_arrived: bool,
    result: AttemptResult,
    now: Timestamp,
    rng: &mut impl Rng,
) -> DeliveryUpdate {
    let mut retry = |retry_after: Option<Duration>| {
        backoff::delivery_delay(attempts, retry_after, rng).map_or(NextStep::DeadLetter, |delay| {
            NextStep::RetryAt(now.saturating_add(TimeDelta::from_std(delay)))
        })
    };
    let failure_update = |next_step, error| DeliveryUpdate {
        next_step,
        outcome_unknown: may_have_arrived,
        error: Some(error),
        disable_channel: false,
        channel_pause: None,
    };

    match result {
        AttemptResult::Accepted => DeliveryUpdate {
            next_step: NextStep::Delivered,
            outcome_unknown: false,
            error: None,
            disable_channel: false,
            channel_pause: None,
        },
        AttemptResult::Failed { error, retry_after } => DeliveryUpdate {
            channel_pause: retry_after.map(|delay| delay.min(backoff::RETRY_AFTER_MAX)),
            ..failure_update(retry(retry_after), error)
        },
        AttemptResult::Rejected { error } if attempts >= MAX_REJECTED_ATTEMPTS => {
            failure_update(NextStep::DeadLetter, error)
        }
        AttemptResult::Rejected { error } => failure_update(retry(None), error),
        AttemptResult::Undeliverable { error } => failure_update(NextStep::DeadLetter, error),
        AttemptResult::Gone { error } => {
            DeliveryUpdate { disable_channel: true, ..failure_update(NextStep::DeadLetter, error) }
        }
        AttemptResult::Unknown { error } => {
            DeliveryUpdate { outcome_unknown: true, ..failure_update(retry(None), error) }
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

    fn arb_attempt_result() -> impl Strategy<Value = AttemptResult> {
        let error = || "why".to_owned();
        prop_oneof![
            Just(AttemptResult::Accepted),
            proptest::option::of(0u64..100_000).prop_map(move |seconds| AttemptResult::Failed {
                error: error(),
                retry_after: seconds.map(Duration::from_secs),
            }),
            Just(AttemptResult::Rejected { error: error() }),
            Just(AttemptResult::Gone { error: error() }),
            Just(AttemptResult::Unknown { error: error() }),
        ]
    }

    proptest! {
        #[test]
        fn delivery_retries_are_finite_and_succeed_only_when_accepted(
            script in proptest::collection::vec(arb_attempt_result(), 1..200), seed: u64,
        ) {
            let mut rng = StdRng::seed_from_u64(seed);
            let (mut now, mut outcome_unknown, mut final_step) = (0, false, None);
            for (index, result) in script.iter().cycle().take(200).enumerate() {
                let attempts = u32::try_from(index).unwrap() + 1;
                let update = plan_after_attempt(attempts, outcome_unknown, result.clone(), ts(now), &mut rng);
                let accepted = *result == AttemptResult::Accepted;
                prop_assert_eq!(update.next_step == NextStep::Delivered, accepted);
                prop_assert_eq!(update.error.is_none(), accepted);
                prop_assert_eq!(update.disable_channel, matches!(result, AttemptResult::Gone { .. }));
                if !accepted {
                    let may_have_arrived =
                        script.iter().cycle().take(index + 1).any(|attempt| matches!(attempt, AttemptResult::Unknown { .. }));
                    prop_assert_eq!(update.outcome_unknown, may_have_arrived);
                }
                outcome_unknown = update.outcome_unknown;
                match update.next_step {
                    NextStep::RetryAt(at) => {
                        prop_assert!(
                            at >= ts(now + 5_000),
                            "never sooner than the schedule begins"
                        );
                        now = at.as_millis();
                    }
                    step => { final_step = Some(step); break; }
                }
            }
            prop_assert!(final_step.is_some());
        }

        #[test]
        fn retry_after_is_honoured_up_to_one_hour(attempts in 1u32..20, retry_after_secs in 0u64..20_000, seed: u64) {
            let mut rng = StdRng::seed_from_u64(seed);
            let result = AttemptResult::Failed {
                error: "429".into(),
                retry_after: Some(Duration::from_secs(retry_after_secs)),
            };
            let update = plan_after_attempt(attempts, false, result, ts(0), &mut rng);
            let NextStep::RetryAt(at) = update.next_step else { return Err(TestCaseError::fail("ended")) };
            prop_assert!(at >= ts(i64::try_from(retry_after_secs.min(3_600)).unwrap() * 1_000));
            prop_assert_eq!(update.channel_pause, Some(Duration::from_secs(retry_after_secs.min(3_600))));
        }
    }

    #[test]
    fn permanent_rejection_is_retried_for_ten_minutes() {
        let mut rng = StdRng::seed_from_u64(1);
        let mut now = 0;
        for attempts in 1.. {
            let result = AttemptResult::Rejected { error: "550".into() };
            match plan_after_attempt(attempts, false, result, ts(now), &mut rng).next_step {
                NextStep::RetryAt(at) => now = at.as_millis(),
                next => {
                    assert_eq!(next, NextStep::DeadLetter);
                    break;
                }
            }
        }
        assert!((9 * 60_000..15 * 60_000).contains(&now), "{now} ms");
    }
}
