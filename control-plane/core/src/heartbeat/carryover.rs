//! Job state that is preserved across an edit, a pause or a `/start` ping.
//!
//! None of these events proves that the job works or changes its history. The preserved state is
//! discarded when the next run ends.

use super::flood::gravity;
use super::{Fault, LastFault, NoData, REPORT_LOST, Reported, Standing, schedule, undelayed};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::probes::heartbeat::FAILED;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Carryover {
    /// The earliest start time for a new fault.
    at: Timestamp,
    fault: Option<LastFault>,
    /// When the job's state became unknown because a ping may have been lost.
    lost_at: Option<Timestamp>,
    /// The earliest time at which the next ping can be due.
    pub(super) due_at: Option<Timestamp>,
}

impl Reported {
    /// Records that the monitor's spec changed from `before` to `after`.
    pub fn edit(&mut self, before: &MonitorSpec, after: &MonitorSpec, now: Timestamp) {
        let restarted = Self { watched_since: now, ..Self::default() };
        if !before.enabled || before.kind != after.kind {
            // No pings were expected before the edit, so none can be overdue. A failed run still
            // carries over.
            let failed =
                self.failed().or(self.carried_failure()).filter(|_| before.kind == after.kind);
            let fault = failed.map(|fault| Fault { since: now, ..fault }.into());
            *self = Self {
                carryover: Some(Carryover { at: now, fault, lost_at: None, due_at: None }),
                ..restarted
            };
            return;
        }

        let Standing { fault, due_at, no_data, .. } = undelayed(before, self, now);
        let lost_at = no_data.map(|it| it.since);
        // A failed run takes precedence over other faults, because it must also survive a pause.
        let fault = self.carried_failure().or(fault);
        let due_at = Some(due_at.min(schedule::due(after, &restarted)));
        self.carryover = Some(Carryover { at: now, fault: fault.map(Into::into), lost_at, due_at });
    }

    fn carried_failure(&self) -> Option<Fault> {
        self.carryover()?.fault.clone()?.fault().filter(|it| it.reason.word == FAILED.word)
    }

    /// Preserves `fault` when a new run starts.
    pub(super) fn carry(&mut self, fault: Fault, now: Timestamp) {
        let due_at = self.carryover().and_then(|it| it.due_at);
        let at = self.carryover().map_or(self.ended_at.unwrap_or(now).min(now), |it| it.at);
        self.carryover = Some(Carryover {
            at,
            fault: Some(self.carried_failure().unwrap_or(fault).into()),
            lost_at: None,
            due_at,
        });
    }

    /// Returns the carryover unless a run has ended since it was created. Older versions don't
    /// clear it when a run ends.
    pub(super) fn carryover(&self) -> Option<&Carryover> {
        self.carryover.as_ref().filter(|it| self.ended_at.is_none_or(|ended| ended <= it.at))
    }
}

impl Carryover {
    pub(super) fn apply(&self, standing: Standing) -> Standing {
        let new = standing.fault.map(|it| Fault { since: it.since.max(self.at), ..it });
        let fault = match (self.fault.clone().and_then(LastFault::fault), new) {
            (Some(old), Some(new)) if old.state == new.state => {
                Some(Fault { since: old.since, ..new })
            }
            (old, new) => std::cmp::max_by_key(old, new, |it| gravity(it.as_ref())),
        };
        let lost = |since| NoData { since, missing_since: standing.look_at, reason: REPORT_LOST };
        Standing {
            no_data: standing.no_data.or(self.lost_at.map(lost)).filter(|_| fault.is_none()),
            fault,
            ..standing
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::job;
    use super::super::{Report, standing};
    use super::*;
    use crate::time::units::ts;
    use hyperverge_protocol::duration::Span;

    const MINUTE: i64 = 60_000;

    fn every(minutes: u64) -> MonitorSpec {
        MonitorSpec {
            interval: Span::from_secs(60 * minutes),
            ..job(r#""grace": "5m", "warn_after": "1m""#)
        }
    }

    fn reported(report: Report) -> Reported {
        let mut reported = Reported::default();
        reported.take(&every(60), report, None, ts(0));
        reported
    }

    /// Returns the job's reason code, and the minute at which the job entered that state.
    fn state(spec: &MonitorSpec, reported: &Reported, minute: i64) -> (&'static str, i64) {
        let Standing { fault, no_data, .. } = standing(spec, reported, ts(minute * MINUTE));
        let fault = fault.map(|it| (it.reason.word, it.since.as_millis() / MINUTE));
        fault.or(no_data.map(|it| (it.reason, it.since.as_millis() / MINUTE))).unwrap_or(("up", 0))
    }

    #[test]
    fn longer_interval_keeps_the_fault_until_a_success() {
        for (minute, fault) in [(62, ("heartbeat_late", 61)), (70, ("heartbeat_missed", 65))] {
            let (mut reported, daily) = (reported(Report::Success), every(1_440));
            reported.edit(&every(60), &daily, ts(minute * MINUTE));
            reported.edit(&daily, &daily, ts(80 * MINUTE));
            assert_eq!(state(&daily, &reported, 90), fault);
            reported.take(&daily, Report::Success, None, ts(91 * MINUTE));
            assert_eq!(state(&daily, &reported, 91).0, "up");
        }
    }

    #[test]
    fn shorter_interval_counts_from_the_edit() {
        let mut reported = reported(Report::Success);
        reported.edit(&every(60), &every(10), ts(30 * MINUTE));
        assert_eq!(state(&every(10), &reported, 40).0, "up");
        assert_eq!(state(&every(10), &reported, 50), ("heartbeat_missed", 45));
    }

    #[test]
    fn other_edit_keeps_the_deadline() {
        let mut reported = reported(Report::Success);
        reported.edit(&every(60), &every(60), ts(30 * MINUTE));
        assert_eq!(state(&every(60), &reported, 66), ("heartbeat_missed", 65));
    }

    #[test]
    fn edit_does_not_find_a_lost_report() {
        let mut reported = reported(Report::Success);
        reported.absences.push(ts(55 * MINUTE)..ts(62 * MINUTE));
        reported.edit(&every(60), &every(1_440), ts(70 * MINUTE));
        assert_eq!(state(&every(1_440), &reported, 80), (REPORT_LOST, 61));
    }

    #[test]
    fn start_is_no_recovery() {
        let (spec, mut late) = (every(60), reported(Report::Success));
        late.take(&spec, Report::Start, None, ts(62 * MINUTE));
        assert_eq!(state(&spec, &late, 63), ("heartbeat_late", 61));
        assert_eq!(state(&spec, &reported(Report::Start), 1).0, "pending");
    }

    #[test]
    fn pause_keeps_a_failure_and_forgets_a_deadline() {
        let paused = MonitorSpec { enabled: false, ..every(60) };
        for (report, reason) in
            [(Report::Failure, "heartbeat_failed"), (Report::Success, "pending")]
        {
            let mut reported = reported(report);
            for minute in [10, 200] {
                reported.edit(&every(60), &paused, ts(minute * MINUTE));
                reported.edit(&paused, &every(60), ts((minute + 100) * MINUTE));
            }
            assert_eq!(state(&every(60), &reported, 301), (reason, 300));
        }
    }
}
