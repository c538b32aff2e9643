//! Limits how often pings can change a job's state.
//!
//! Every change writes a verdict and an event, and may notify users. Failures always apply
//! immediately, but recoveries draw from a token bucket. When the bucket is empty, a recovery only
//! applies after [`RECOVERY_DELAY_MS`] without a failure. A flood of pings therefore becomes a
//! single outage, and the last ping decides the final state.

use super::{Fault, Standing};
use crate::correlation::RegionState;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::probes::heartbeat::{FAILED, LATE, RAN_TOO_LONG, MISSED};
use serde::{Deserialize, Serialize};

/// Maximum number of recoveries in quick succession that apply immediately.
const RECOVERIES: i64 = 10;
/// Time that it takes to add one recovery back to the budget.
const REFILL_MS: TimeDelta = TimeDelta::from_mins(1);
/// How long a recovery must last before it applies, once the budget is exhausted.
const SETTLE_MS: TimeDelta = TimeDelta::from_secs(3);

/// Rate limits a job's recoveries.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Recoveries {
    /// When the recovery budget will be full again.
    pub refilled_at: Timestamp,
    /// When the most recent delayed recovery takes effect.
    pub settles_at: Option<Timestamp>,
    /// The fault that remains in effect until `settles_at`.
    pub fault: Option<LastFault>,
}

/// The serialisable form of a [`JobFault`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LastFault {
    since: Timestamp,
    reason: String,
    message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    summary: Option<String>,
}

impl Recoveries {
    /// Records that a ping changed the job's fault from `before` to `after`.
    pub(super) fn note(&mut self, before: Option<Fault>, after: Option<&Fault>, now: Timestamp) {
        let Some(before) = before.filter(|before| gravity(Some(before)) > gravity(after)) else {
            return;
        };

        // Cap the refill time, in case the clock has moved backwards.
        let refilled_at = self.refilled_at.clamp(now, now + RECOVERIES * REFILL_MS) + REFILL_MS;
        let settling = self.settling(now).map(|(fault, _)| fault);
        if settling.is_none() && refilled_at - now <= RECOVERIES * REFILL_MS {
            *self = Self { refilled_at, settles_at: None, fault: None };
            return;
        }

        let worse = settling.filter(|fault| gravity(Some(fault)) > gravity(Some(&before)));
        self.fault = Some(worse.unwrap_or(before).into());
        self.settles_at = Some(now + SETTLE_MS);
    }

    /// Restores the previous fault in `status` while its recovery is being delayed.
    pub(super) fn delay(&self, standing: Standing, now: Timestamp) -> Standing {
        match self.settling(now) {
            Some((fault, look_at)) if gravity(Some(&fault)) > gravity(standing.fault.as_ref()) => {
                Standing { look_at, fault: Some(fault), ..standing }
            }
            _ => standing,
        }
    }

    /// Returns the fault whose recovery is still delayed at `now`, and when the delay ends.
    fn settling(&self, now: Timestamp) -> Option<(Fault, Timestamp)> {
        let until = self
            .settles_at
            .filter(|until| (TimeDelta::MILLISECOND..=SETTLE_MS).contains(&(*until - now)))?;
        Some((self.fault.clone()?.fault()?, until))
    }
}

impl From<Fault> for LastFault {
    fn from(Fault { since, reason, message, summary, .. }: Fault) -> Self {
        Self { since, reason: reason.word.to_owned(), message, summary }
    }
}

impl LastFault {
    pub(super) fn fault(self) -> Option<Fault> {
        let Self { since, reason, message, summary } = self;
        let reason = [&FAILED, &LATE, &RAN_TOO_LONG, &MISSED].into_iter().find(|it| it.word == reason)?;
        let state =
            if reason.word == LATE.word { RegionState::Degraded } else { RegionState::Down };
        Some(Fault { state, since, reason, message, summary })
    }
}

pub(super) fn gravity(fault: Option<&Fault>) -> u8 {
    fault.map_or(0, |fault| if fault.state == RegionState::Down { 2 } else { 1 })
}

#[cfg(test)]
mod tests {
    use super::super::tests::job;
    use super::super::{Report, Reported, standing};
    use crate::time::units::ts;
    use proptest::prelude::*;

    const REPORTS: [Report; 4] = [Report::Start, Report::Success, Report::Failure, Report::Log];

    #[test]
    fn job_that_fails_every_other_minute_recovers_at_once() {
        let (spec, mut reported) = (job(""), Reported::default());
        for minute in 0..100 {
            let (report, now) = (REPORTS[1 + minute % 2], minute as i64 * 60_000);
            reported.take(&spec, report, None, ts(now));
            let is_down = standing(&spec, &reported, ts(now)).fault.is_some();
            assert_eq!(is_down, report == Report::Failure, "minute {minute}");
        }
    }

    #[test]
    fn start_in_the_millisecond_of_the_last_end_counts() {
        let (spec, mut reported) = (job(r#""max_run": "1m""#), Reported::default());
        reported.take(&spec, Report::Success, None, ts(5));
        reported.take(&spec, Report::Start, None, ts(5));
        assert!(standing(&spec, &reported, ts(61_000)).fault.is_some(), "it runs too long");
        reported.take(&spec, Report::Success, None, ts(5));
        assert_eq!(standing(&spec, &reported, ts(61_000)).fault, None);
    }

    proptest! {
        #[test]
        fn flood_changes_little_and_its_last_report_counts(
            rounds in proptest::collection::vec((0..4_usize, 0..4_usize, 0..900_i64), 200..400),
            fails in any::<bool>(),
        ) {
            let (spec, mut reported) = (job(""), Reported::default());
            let flood = rounds.iter().flat_map(|(one, other, pause)| {
                [Report::Failure, REPORTS[*one], REPORTS[*other]].map(|report| (report, *pause))
            });
            let last = if fails { Report::Failure } else { Report::Success };

            let (mut now, mut was_down, mut changes) = (0, false, 0);
            for (report, pause) in flood.chain([(last, 0)]) {
                now += pause;
                reported.take(&spec, report, None, ts(now));
                let is_down = standing(&spec, &reported, ts(now)).fault.is_some();
                changes += u32::from(std::mem::replace(&mut was_down, is_down) != is_down);
            }

            prop_assert!(changes < 60, "{changes} changes");
            prop_assert_eq!(standing(&spec, &reported, ts(now + 3_000)).fault.is_some(), fails);
        }
    }
}
