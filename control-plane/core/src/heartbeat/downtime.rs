//! Accounts for pings that may have been lost while no control plane was running.
//!
//! A job isn't marked as down if its missing ping could have been sent during the downtime. Instead
//! it has no data until its next deadline, which is at least a full grace period after the
//! downtime.
//!
//! Later downtimes are excused too, but only until the control plane has been running for one whole
//! deadline without a ping. Otherwise, regular restarts would hide a dead job indefinitely.

use super::{NoData, PingHistory, schedule, status_from_pings};
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;

/// Reason code for a job whose ping may have been lost.
pub const REPORT_LOST: &str = "report_lost";

/// Returns the ping history, adjusted for pings that may have been lost while the control plane was
/// down. A successful ping is assumed at the end of each such downtime. Returns `None` if no ping
/// could have been lost.
pub(super) fn assume_lost_pings(
    spec: &MonitorSpec,
    pings: &PingHistory,
) -> Option<(PingHistory, NoData)> {
    let mut assumed_pings = PingHistory { downtimes: Vec::new(), ..pings.clone() };
    let mut no_data: Option<NoData> = None;
    let mut excused_until: Option<Timestamp> = None;
    let grace = schedule::to_time_delta(spec.heartbeat.grace);

    for downtime in pings.downtimes.iter().filter(|_| pings.failure.is_none()) {
        if let Some(until) = &mut excused_until {
            if *until <= downtime.start {
                break;
            }
            *until = until.saturating_add(downtime.end - downtime.start);
        }

        let ping_window = schedule::expected_ping_window(spec, &assumed_pings);
        if downtime.end <= ping_window.start || ping_window.end <= downtime.start {
            continue;
        }

        let since = status_from_pings(spec, &assumed_pings, Timestamp::MIN).next_change_at;
        let missing_since = since.max(downtime.end.saturating_add(grace));
        no_data.get_or_insert(NoData { since, missing_since, reason: REPORT_LOST });
        let reported_at = match spec.heartbeat.cron {
            Some(_) if assumed_pings.running_since().is_none() => {
                downtime.end.max(ping_window.start)
            }
            _ => downtime.end,
        };
        (assumed_pings.started_at, assumed_pings.ended_at) = (None, Some(reported_at));
        // The lost ping's real time is unknown, so the next ping can't be predicted as precisely.
        assumed_pings.recent_pings.clear();
        excused_until.get_or_insert(schedule::expected_ping_window(spec, &assumed_pings).end);
    }
    no_data.map(|no_data| (assumed_pings, no_data))
}

#[cfg(test)]
mod tests {
    use super::super::{PingKind, job_status};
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
    fn states(spec: &MonitorSpec, downtime: Range<i64>, minutes: [i64; 4]) -> [&'static str; 4] {
        let downtimes =
            vec![Range { start: ts(downtime.start * MINUTE), end: ts(downtime.end * MINUTE) }];
        let pings = PingHistory { ended_at: Some(ts(0)), downtimes, ..PingHistory::default() };
        minutes.map(|minute| {
            let status = job_status(spec, &pings, ts(minute * MINUTE));
            let no_data = status.no_data.map(|no_data| no_data.reason);
            status.fault.map(|fault| fault.reason.word).or(no_data).unwrap_or("up")
        })
    }

    #[test]
    fn job_is_unknown_if_ping_was_due_during_server_downtime() {
        let hourly_spec = spec(r#""interval": "1h""#);
        let missed = "heartbeat_missed";
        assert_eq!(
            states(&hourly_spec, 55..62, [64, 65, 126, 127]),
            ["up", REPORT_LOST, REPORT_LOST, missed]
        );
        let cron = spec(r#""heartbeat": {"cron": "0 * * * *"}"#);
        assert_eq!(
            states(&cron, 59..61, [64, 65, 124, 125]),
            ["up", REPORT_LOST, REPORT_LOST, missed]
        );
    }

    #[test]
    fn server_downtime_outside_ping_window_keeps_deadline() {
        let hourly_spec = spec(r#""interval": "1h""#);
        let missed = "heartbeat_missed";
        for downtime in [5..10, 66..70] {
            assert_eq!(
                states(&hourly_spec, downtime, [64, 65, 70, 71]),
                ["up", missed, missed, missed]
            );
        }
    }

    /// Returns whether a job that last pinged at minute 0 is down at `minute`, given the minutes at
    /// which one-minute restarts began.
    fn is_down(spec: &MonitorSpec, restarts: impl Iterator<Item = i64>, minute: i64) -> bool {
        let past_restarts = restarts.take_while(|start| *start < minute);
        let downtimes = past_restarts.map(|start| ts(start * MINUTE)..ts((start + 1) * MINUTE));
        let pings = PingHistory {
            ended_at: Some(ts(0)),
            downtimes: downtimes.collect(),
            ..PingHistory::default()
        };
        job_status(spec, &pings, ts(minute * MINUTE)).fault.is_some()
    }

    #[test]
    fn regular_restarts_do_not_hide_a_dead_job() {
        let spec = spec(r#""interval": "1m""#);
        let restarts = || (3..).step_by(5);
        assert!(!is_down(&spec, restarts(), 14));
        for minute in 15..60 {
            assert!(is_down(&spec, restarts(), minute), "minute {minute}");
        }
    }

    #[test]
    fn two_consecutive_lost_pings_do_not_alert() {
        for options in [r#""interval": "1h""#, r#""heartbeat": {"cron": "0 * * * *"}"#] {
            let spec = spec(options);
            assert!(!is_down(&spec, [60, 120].into_iter(), 184), "{options}");
            assert!(is_down(&spec, [60, 120].into_iter(), 186), "{options}");
        }
    }

    #[test]
    fn new_job_is_unknown_until_first_deadline() {
        let hourly_spec = spec(r#""interval": "1h""#);
        let pings = PingHistory::default();
        assert_eq!(job_status(&hourly_spec, &pings, ts(HOUR)).no_data.unwrap().reason, "pending");
        assert!(job_status(&hourly_spec, &pings, ts(2 * HOUR)).fault.is_some());
    }

    #[test]
    fn start_ping_of_earlier_run_does_not_affect_deadline() {
        let hourly_spec = spec(r#""interval": "1h""#);
        let mut pings = PingHistory::default();
        for (kind, at) in
            [(PingKind::Start, 0), (PingKind::Success, MINUTE), (PingKind::Success, HOUR)]
        {
            pings.record_ping(&hourly_spec, kind, None, ts(at));
        }
        assert_eq!(job_status(&hourly_spec, &pings, ts(HOUR)).due_at, ts(2 * HOUR));
    }

    #[test]
    fn downtime_excuses_ping_only_when_recent_runs_predict_one() {
        use PingKind::{Start, Success};
        let hourly_spec = spec(r#""interval": "1h""#);
        // Each job last ran at minute 0. Downtime is an excuse from `first_minute` onwards.
        for (earlier_pings, first_minute) in [
            (&[][..], 30),
            (&[(Success, -60)], 54),
            (&[(Success, -64)], 54),
            (&[(Success, -40)], 36),
            (&[(Success, -10)], 30),
            (&[(Success, -80)], 30),
            (&[(Success, -100), (Success, -60)], 36),
            (&[(Success, -100), (Start, -60), (Success, -40), (Start, 0)], 54),
        ] {
            let is_excused = |minute: i64| {
                let recent_pings = earlier_pings.iter().chain(&[(Success, 0)]);
                let pings = PingHistory {
                    ended_at: Some(ts(0)),
                    recent_pings: recent_pings.map(|(kind, at)| (*kind, ts(at * MINUTE))).collect(),
                    downtimes: vec![Range {
                        start: ts(minute * MINUTE),
                        end: ts((minute + 1) * MINUTE),
                    }],
                    ..PingHistory::default()
                };
                job_status(&hourly_spec, &pings, ts(65 * MINUTE)).fault.is_none()
            };
            assert!(!is_excused(first_minute - 1) && is_excused(first_minute), "{earlier_pings:?}");
        }
    }
}
