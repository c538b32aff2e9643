//! Limits how often pings can change a job's state.
//!
//! Every change writes a verdict and an event, and may notify users. Failures always apply
//! immediately, but recoveries draw from a token bucket. When the bucket is empty, a recovery only
//! applies after [`RECOVERY_DELAY`] without a failure. A flood of pings therefore becomes a single
//! outage, and the last ping decides the final state.

use super::{JobFault, JobStatus};
use crate::correlation::RegionState;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::probes::heartbeat::{FAILED, LATE, MISSED, RAN_TOO_LONG};
use serde::{Deserialize, Serialize};

/// Maximum number of recoveries in quick succession that apply immediately.
const MAX_RECOVERY_BURST: i64 = 10;
/// Time that it takes to add one recovery back to the budget.
const REFILL_INTERVAL: TimeDelta = TimeDelta::from_mins(1);
/// How long a recovery must last before it applies, once the budget is exhausted.
const RECOVERY_DELAY: TimeDelta = TimeDelta::from_secs(3);

/// Rate limits a job's recoveries.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecoveryLimiter {
    /// When the recovery budget will be full again.
    pub refilled_at: Timestamp,
    /// When the most recent recovery takes effect, which is in the future while it is delayed.
    pub settles_at: Option<Timestamp>,
    /// The job's failure, which still applies until its delayed recovery takes effect at
    /// `settles_at`.
    pub fault: Option<StoredFault>,
}

/// The serialisable form of a [`JobFault`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFault {
    since: Timestamp,
    reason: String,
    message: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    summary: Option<String>,
}

impl RecoveryLimiter {
    /// Records that a ping changed the job's fault from `old_fault` to `new_fault`.
    pub(super) fn record_change(
        &mut self,
        old_fault: Option<JobFault>,
        new_fault: Option<&JobFault>,
        now: Timestamp,
    ) {
        let Some(before) =
            old_fault.filter(|before| fault_rank(Some(before)) > fault_rank(new_fault))
        else {
            return;
        };

        // Cap the refill time, in case the clock has moved backwards.
        let refilled_at = self.refilled_at.clamp(now, now + MAX_RECOVERY_BURST * REFILL_INTERVAL)
            + REFILL_INTERVAL;
        let lingering_fault = self.delayed_fault(now).map(|(fault, _)| fault);
        if lingering_fault.is_none() && refilled_at - now <= MAX_RECOVERY_BURST * REFILL_INTERVAL {
            *self = Self { refilled_at, settles_at: Some(now), fault: None };
            return;
        }

        let worse_fault =
            lingering_fault.filter(|fault| fault_rank(Some(fault)) > fault_rank(Some(&before)));
        self.fault = Some(worse_fault.unwrap_or(before).into());
        self.settles_at = Some(now + RECOVERY_DELAY);
    }

    /// Restores the previous fault in `status` while its recovery is being delayed.
    pub(super) fn apply_delay(&self, status: JobStatus, now: Timestamp) -> JobStatus {
        match self.delayed_fault(now) {
            Some((fault, next_change_at))
                if fault_rank(Some(&fault)) > fault_rank(status.fault.as_ref()) =>
            {
                JobStatus { next_change_at, fault: Some(fault), ..status }
            }
            _ => status,
        }
    }

    /// Returns the fault whose recovery is still delayed at `now`, and when the delay ends.
    fn delayed_fault(&self, now: Timestamp) -> Option<(JobFault, Timestamp)> {
        let until = self
            .settles_at
            .filter(|until| (TimeDelta::MILLISECOND..=RECOVERY_DELAY).contains(&(*until - now)))?;
        Some((self.fault.clone()?.into_fault()?, until))
    }
}

impl From<JobFault> for StoredFault {
    fn from(JobFault { since, reason, message, summary, .. }: JobFault) -> Self {
        Self { since, reason: reason.word.to_owned(), message, summary }
    }
}

impl StoredFault {
    pub(super) fn into_fault(self) -> Option<JobFault> {
        let Self { since, reason, message, summary } = self;
        let reason = [&FAILED, &LATE, &RAN_TOO_LONG, &MISSED]
            .into_iter()
            .find(|info| info.word == reason)?;
        let state =
            if reason.word == LATE.word { RegionState::Degraded } else { RegionState::Down };
        Some(JobFault { state, since, reason, message, summary })
    }
}

pub(super) fn fault_rank(fault: Option<&JobFault>) -> u8 {
    fault.map_or(0, |fault| if fault.state == RegionState::Down { 2 } else { 1 })
}

#[cfg(test)]
mod tests {
    use super::super::tests::heartbeat_spec;
    use super::super::{PingHistory, PingKind, job_status};
    use crate::time::units::ts;
    use proptest::prelude::*;

    const PING_KINDS: [PingKind; 4] =
        [PingKind::Start, PingKind::Success, PingKind::Failure, PingKind::Log];

    #[test]
    fn infrequent_job_recoveries_are_not_rate_limited() {
        let spec = heartbeat_spec("");
        let mut pings = PingHistory::default();
        for minute in 0..100 {
            let kind = PING_KINDS[1 + minute % 2];
            let now = minute as i64 * 60_000;
            pings.record_ping(&spec, kind, None, ts(now));
            let is_down = job_status(&spec, &pings, ts(now)).fault.is_some();
            assert_eq!(is_down, kind == PingKind::Failure, "minute {minute}");
        }
    }

    #[test]
    fn start_ping_in_same_millisecond_as_success_begins_new_run() {
        let spec = heartbeat_spec(r#""max_run": "1m""#);
        let mut pings = PingHistory::default();
        pings.record_ping(&spec, PingKind::Success, None, ts(5));
        pings.record_ping(&spec, PingKind::Start, None, ts(5));
        assert!(job_status(&spec, &pings, ts(61_000)).fault.is_some(), "it runs too long");
        pings.record_ping(&spec, PingKind::Success, None, ts(5));
        assert_eq!(job_status(&spec, &pings, ts(61_000)).fault, None);
    }

    proptest! {
        #[test]
        fn ping_flood_is_debounced_and_last_ping_wins(
            rounds in proptest::collection::vec((0..4_usize, 0..4_usize, 0..900_i64), 200..400),
            ends_with_failure in any::<bool>(),
        ) {
            let (spec, mut pings) = (heartbeat_spec(""), PingHistory::default());
            let flood = rounds.iter().flat_map(|(first, second, pause)| {
                [PingKind::Failure, PING_KINDS[*first], PING_KINDS[*second]].map(|report| (report, *pause))
            });
            let last_ping = if ends_with_failure { PingKind::Failure } else { PingKind::Success };

            let (mut now, mut was_down, mut changes) = (0, false, 0);
            for (report, pause) in flood.chain([(last_ping, 0)]) {
                now += pause;
                pings.record_ping(&spec, report, None, ts(now));
                let is_down = job_status(&spec, &pings, ts(now)).fault.is_some();
                changes += u32::from(std::mem::replace(&mut was_down, is_down) != is_down);
            }

            prop_assert!(changes < 60, "{changes} changes");
            prop_assert_eq!(job_status(&spec, &pings, ts(now + 3_000)).fault.is_some(), ends_with_failure);
        }
    }
}
