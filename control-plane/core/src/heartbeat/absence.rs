//! Accounts for pings that may have been lost while no control plane was running.
//!
//! A job isn't marked as down if its missing ping could have been sent during the downtime. Instead
//! it has no data until its next deadline, which is at least a full grace period after the
//! downtime.

use super::{NoData, Reported, by_reports, schedule};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// Reason code for a job whose ping may have been lost.
pub const REPORT_LOST: &str = "report_lost";

/// Returns the ping history as if a success had arrived at the end of each downtime that could have
/// hidden a ping. Returns `None` if there was no such downtime.
pub(super) fn presumed(spec: &MonitorSpec, reported: &Reported) -> Option<(Reported, NoData)> {
    let mut presumed = Reported { absences: Vec::new(), ..reported.clone() };
    let mut no_data: Option<NoData> = None;
    let grace = schedule::millis(spec.heartbeat.grace);

    for absence in reported.absences.iter().filter(|_| reported.failure.is_none()) {
        let expected = schedule::expected(spec, &presumed);
        if absence.end <= expected.start || expected.end <= absence.start {
            continue;
        }

        let since = by_reports(spec, &presumed, Timestamp::MIN).look_at;
        let missing_since = since.max(absence.end.saturating_add(grace));
        no_data.get_or_insert(NoData { since, missing_since, reason: REPORT_LOST });
        let reported_at = match spec.heartbeat.cron {
            Some(_) if presumed.running().is_none() => absence.end.max(expected.start),
            _ => absence.end,
        };
        (presumed.started_at, presumed.ended_at) = (None, Some(reported_at));
    }
    no_data.map(|no_data| (presumed, no_data))
}

#[cfg(test)]
mod tests {
    use super::super::{Report, standing};
    use super::*;
    use crate::time::units::ts;
    use std::ops::Range;

    const HOUR: i64 = 60 * MINUTE;
    const MINUTE: i64 = 60_000;

    fn spec(options: &str) -> MonitorSpec {
        let json =
            format!(r#"{{"name": "job", "kind": "heartbeat", "target": "a job", {options}}}"#);
        MonitorSpec::from_json(json.as_bytes()).unwrap()
    }

    /// Returns the state at each of `minutes` for a job that last pinged at minute 0.
    fn states(spec: &MonitorSpec, absence: Range<i64>, minutes: [i64; 4]) -> [&'static str; 4] {
        let absences =
            vec![Range { start: ts(absence.start * MINUTE), end: ts(absence.end * MINUTE) }];
        let reported = Reported { ended_at: Some(ts(0)), absences, ..Reported::default() };
        minutes.map(|minute| {
            let standing = standing(spec, &reported, ts(minute * MINUTE));
            let no_data = standing.no_data.map(|no_data| no_data.reason);
            standing.fault.map(|fault| fault.reason.word).or(no_data).unwrap_or("up")
        })
    }

    #[test]
    fn report_in_an_absence_leaves_the_job_unknown_until_its_next_deadline() {
        let (hourly, missed) = (spec(r#""interval": "1h""#), "heartbeat_missed");
        assert_eq!(
            states(&hourly, 55..62, [64, 65, 126, 127]),
            ["up", REPORT_LOST, REPORT_LOST, missed]
        );
        let cron = spec(r#""heartbeat": {"cron": "0 * * * *"}"#);
        assert_eq!(
            states(&cron, 59..61, [64, 65, 124, 125]),
            ["up", REPORT_LOST, REPORT_LOST, missed]
        );
    }

    #[test]
    fn absence_at_another_time_excuses_nothing() {
        let (hourly, missed) = (spec(r#""interval": "1h""#), "heartbeat_missed");
        for absence in [5..10, 66..70] {
            assert_eq!(states(&hourly, absence, [64, 65, 70, 71]), ["up", missed, missed, missed]);
        }
    }

    #[test]
    fn job_without_any_report_is_unknown_until_its_first_deadline() {
        let (hourly, reported) = (spec(r#""interval": "1h""#), Reported::default());
        assert_eq!(standing(&hourly, &reported, ts(HOUR)).no_data.unwrap().reason, "pending");
        assert!(standing(&hourly, &reported, ts(2 * HOUR)).fault.is_some());
    }

    #[test]
    fn start_of_an_earlier_run_does_not_move_the_deadline() {
        let (hourly, mut reported) = (spec(r#""interval": "1h""#), Reported::default());
        for (report, at) in [(Report::Start, 0), (Report::Success, MINUTE), (Report::Success, HOUR)]
        {
            reported.take(&hourly, report, None, ts(at));
        }
        assert_eq!(standing(&hourly, &reported, ts(HOUR)).due_at, ts(2 * HOUR));
    }
}
