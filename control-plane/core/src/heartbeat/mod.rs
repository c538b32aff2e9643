//! Computes the state of heartbeat monitors (`kind: heartbeat`), whose jobs send pings instead of
//! being checked.
//!
//! The job is modelled as the monitor's only region, so that verdicts, incidents and notifications
//! work as they do for other monitors.

mod absence;
mod carryover;
mod crontab;
mod description;
mod flood;
mod schedule;

use crate::assignment::Slots;
use crate::correlation::{MonitorRegion, RegionAssignment, RegionState, StateRow};
use crate::secrets::MARKER;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::utc;
use crate::words::words;
use description::{Description, encode_failed_run};
use hyperverge_protocol::failure::Observed;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::probes::ReasonInfo;
use hyperverge_protocol::probes::heartbeat::{FAILED, LATE, RAN_TOO_LONG, MISSED};
use hyperverge_protocol::redaction::Redactor;
use schedule::millis;
use std::ops::Range;

pub use absence::REPORT_LOST;
pub use carryover::Carryover;
pub use crontab::Crontab;
pub use flood::{LastFault, Recoveries};
pub use schedule::problems;

/// The placeholder region name for a job. This is not a valid name for a real region.
pub const JOB: &str = "the job";

/// Redacts the ping URL's key from a job's log. Scripts that trace their commands print the key,
/// and logs are visible to viewers.
pub fn redact_log(log: &str, key: &str) -> String {
    Redactor::new([key], MARKER).redact(log, &[])
}

/// Returns the end of a job's log, truncated to fit in a notification. The end usually shows why
/// the job failed.
pub fn last_words(log: &str) -> String {
    const CHARS: usize = 280;
    let log = without_colours(log);
    let log = log.trim();
    match log.char_indices().nth_back(CHARS - 1).filter(|(at, _)| *at > 0) {
        Some((at, _)) => format!("…{}", &log[at..]),
        None => log.to_owned(),
    }
}

/// Removes ANSI colour escape sequences.
fn without_colours(log: &str) -> String {
    let mut parts = log.split("\u{1b}[");
    let first = parts.next().unwrap_or_default();
    let is_code = |c: char| c.is_ascii_digit() || c == ';';
    let texts =
        parts.map(|part| part.trim_start_matches(is_code).strip_prefix('m').unwrap_or(part));
    std::iter::once(first).chain(texts).collect()
}

/// The kind of ping sent by a job.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Report {
    Start,
    Success,
    Failure,
    /// A log message, which doesn't affect the job's state.
    Log,
}
words!(
    Report,
    "report of a job",
    Start = "start",
    Success = "success",
    Failure = "failure",
    Log = "log"
);

/// The state accumulated from a job's recent pings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reported {
    /// When the monitor started expecting pings.
    pub watched_since: Timestamp,
    pub started_at: Option<Timestamp>,
    pub ended_at: Option<Timestamp>,
    /// The failure message, if the last run failed.
    pub failure: Option<String>,
    pub recoveries: Recoveries,
    pub carryover: Option<Carryover>,
    /// Periods since the last ping during which no control plane could receive pings, oldest first.
    pub absences: Vec<Range<Timestamp>>,
}

/// A job's health at a point in time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// When the next ping is due.
    pub due_at: Timestamp,
    /// When the status will change unless a ping arrives. Set to the maximum time if the job is
    /// already down.
    pub look_at: Timestamp,
    /// Why the job is down or degraded, if it is.
    pub fault: Option<Fault>,
    /// Set if the job has no known fault, but no ping confirms that it is healthy.
    pub no_data: Option<NoData>,
}

/// The reason why a job's state is unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoData {
    pub since: Timestamp,
    /// When the expected ping becomes overdue.
    pub missing_since: Timestamp,
    pub reason: &'static str,
}

/// The reason why a job is down or degraded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    pub state: RegionState,
    pub since: Timestamp,
    pub reason: &'static ReasonInfo,
    pub message: String,
    /// The short form for alerts. `None` if a version up to 0.4.0 stored the failure.
    pub summary: Option<String>,
}

impl Reported {
    /// Records a ping. An `exit_code` of 0 means success.
    pub fn take(
        &mut self,
        spec: &MonitorSpec,
        report: Report,
        exit_code: Option<i64>,
        now: Timestamp,
    ) {
        let before = undelayed(spec, self, now).fault;
        if let Some(fault) = before.clone().filter(|_| report == Report::Start) {
            self.carry(fault, now);
        }
        self.record(report, exit_code, now);
        let after = undelayed(spec, self, now).fault;
        self.recoveries.note(before, after.as_ref(), now);
    }

    /// Updates the run's start and end times, preserving the order of pings that arrive in the same
    /// millisecond.
    fn record(&mut self, report: Report, exit_code: Option<i64>, now: Timestamp) {
        let failure = match (report, exit_code) {
            (Report::Start, _) => {
                self.started_at =
                    Some(now).max(self.ended_at.map(|ended| ended + TimeDelta::MILLISECOND));
                return;
            }
            (Report::Log, _) => return,
            (Report::Success, _) => None,
            (Report::Failure, code) => Some(encode_failed_run(code)),
        };
        // Clear the start time if it belongs to a previous run.
        (self.started_at, self.carryover) = (self.running(), None);
        (self.ended_at, self.failure) = (Some(now).max(self.started_at), failure);
    }

    /// Returns the time of the last ping, or the start of monitoring if there hasn't been a ping.
    pub fn last_at(&self) -> Timestamp {
        self.started_at.max(self.ended_at).unwrap_or(self.watched_since)
    }

    /// Returns the fault from the last run, if that run failed.
    fn failed(&self) -> Option<Fault> {
        let (stored, since) = self.failure.as_deref().zip(self.ended_at)?;
        let Description { message, summary } = Description::failed_run(stored);
        Some(Fault { state: RegionState::Down, since, reason: &FAILED, message, summary })
    }

    /// Returns when the current run started, or `None` if the job isn't running.
    fn running(&self) -> Option<Timestamp> {
        self.started_at.filter(|began| self.ended_at.is_none_or(|ended| ended < *began))
    }
}

/// Returns the job's status at `now`.
pub fn standing(spec: &MonitorSpec, reported: &Reported, now: Timestamp) -> Standing {
    reported.recoveries.delay(undelayed(spec, reported, now), now)
}

/// Returns the job's status without applying any delay to recoveries.
fn undelayed(spec: &MonitorSpec, reported: &Reported, now: Timestamp) -> Standing {
    let mut standing = by_reports(spec, reported, now);
    if let Some((presumed, no_data)) = absence::presumed(spec, reported) {
        let later = by_reports(spec, &presumed, now);
        if no_data.since <= now {
            let Description { message, summary } = overdue(reported, later.due_at);
            let fault = later.fault.map(|fault| Fault { message, summary, ..fault });
            standing = Standing { no_data: fault.is_none().then_some(no_data), fault, ..later };
        }
    }

    if reported.ended_at.is_none() && standing.fault.is_none() {
        let (since, missing_since) = (reported.watched_since, standing.look_at);
        standing.no_data = Some(NoData { since, missing_since, reason: "pending" });
    }
    reported.carryover().into_iter().fold(standing, |standing, it| it.apply(standing))
}

fn overdue(reported: &Reported, due_at: Timestamp) -> Description {
    let last = reported.ended_at.map(|ended| format!("no report since {}", utc(ended)));
    let last = last.unwrap_or_else(|| "no report yet".to_owned());
    Description::new(last, &format!("by {}", utc(due_at)))
}

/// Returns the job's status based only on its latest pings.
fn by_reports(spec: &MonitorSpec, reported: &Reported, now: Timestamp) -> Standing {
    let options = &spec.heartbeat;
    let due_at = schedule::due(spec, reported);
    let missed_at = due_at.saturating_add(millis(options.grace));
    let late_at = options.warn_after.map(|late| due_at.saturating_add(millis(late)));
    let running = reported.running();
    let long_at = running.map(|began| began.saturating_add(millis(options.max_run)));
    let faulty = |state, since, reason, Description { message, summary }| {
        let fault = Fault { state, since, reason, message, summary };
        Standing { due_at, look_at: Timestamp::MAX, fault: Some(fault), no_data: None }
    };

    if let (Some(began), Some(long_at)) = (running, long_at.filter(|at| *at <= now)) {
        let (began, most) = (utc(began), options.max_run);
        let message =
            Description::new(format!("running since {began}"), &format!("to end within {most}"));
        return faulty(RegionState::Down, long_at, &RAN_TOO_LONG, message);
    }
    if let Some(Fault { state, since, reason, message, summary }) = reported.failed() {
        return faulty(state, since, reason, Description { message, summary });
    }
    // A run that started on time is never reported as missed, however long it takes.
    if let Some(long_at) = long_at.filter(|_| running.is_some_and(|began| began < missed_at)) {
        return Standing { due_at, look_at: long_at, fault: None, no_data: None };
    }

    let message = || overdue(reported, due_at);
    match late_at {
        _ if missed_at <= now => faulty(RegionState::Down, missed_at, &MISSED, message()),
        Some(at) if at <= now => {
            Standing { look_at: missed_at, ..faulty(RegionState::Degraded, at, &LATE, message()) }
        }
        _ => Standing { due_at, look_at: late_at.unwrap_or(missed_at), fault: None, no_data: None },
    }
}

/// Represents a job's status at `now` as its monitor's only region.
pub fn seat(revision: i64, standing: Standing, now: Timestamp) -> MonitorRegion {
    let missing_since =
        standing.no_data.as_ref().map_or(Timestamp::UNIX_EPOCH, |no_data| no_data.missing_since);
    let summary = standing.fault.as_ref().and_then(|fault| fault.summary.clone());
    let fault = standing.fault.map(|it| (it.state, it.since, it.reason.word, Some(it.message)));
    let no_data = standing.no_data.map(|it| (RegionState::Unknown, it.since, it.reason, None));
    let row = fault.or(no_data).map(|(state, since, reason, message)| StateRow {
        revision,
        state,
        since: Some(since),
        failures: u32::from(state != RegionState::Unknown),
        successes: 0,
        streak_began: Some(since),
        newest_slot: 0,
        newest_at: None,
        broken_at: None,
        confirmation: None,
        observed_at: Some(now),
        reason: Some(reason.to_owned()),
        message,
        failure: summary.map(|summary| Box::new(Observed::Summary(summary).into())),
    });

    let held = RegionAssignment {
        revision,
        first_slot: 0,
        // Anchor the first slot at `missing_since`, because no data counts as missing before the
        // first slot.
        slots: Slots::new(missing_since, TimeDelta::from_secs(1)),
        predecessor_through: Some(now),
        complete_through: Some(now),
        distrusted: false,
    };
    MonitorRegion {
        region: JOB.to_owned(),
        region_id: None,
        held: Some(held),
        row,
        differs: None,
        no_vote: None,
        rate: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;

    const MINUTE: i64 = 60_000;

    pub(super) fn job(options: &str) -> MonitorSpec {
        let json = format!(
            r#"{{"name": "a", "kind": "heartbeat", "target": "a job", "interval": "1h",
                "heartbeat": {{{options}}}}}"#
        );
        MonitorSpec::from_json(json.as_bytes()).expect("a good monitor")
    }

    /// Returns the fault's reason code and the start of its message, or an empty string if there is
    /// no fault.
    fn fault(spec: &MonitorSpec, reported: &Reported, now: i64) -> String {
        let fault = standing(spec, reported, ts(now * MINUTE)).fault;
        fault.map_or_else(String::new, |fault| {
            format!("{}: {}", fault.reason.word, fault.message.split(',').next().unwrap_or(""))
        })
    }

    #[test]
    fn late_missed_too_long_and_failed_are_different() {
        let spec = job(r#""grace": "10m", "warn_after": "5m", "max_run": "30m""#);
        let mut reported = Reported::default();
        assert_eq!(fault(&spec, &reported, 64), "");
        assert_eq!(fault(&spec, &reported, 65), "heartbeat_late: no report yet");
        assert_eq!(fault(&spec, &reported, 70), "heartbeat_missed: no report yet");

        reported.take(&spec, Report::Start, None, ts(71 * MINUTE));
        assert_eq!(fault(&spec, &reported, 72), "heartbeat_missed: no report yet");
        reported.take(&spec, Report::Success, None, ts(80 * MINUTE));
        assert_eq!(fault(&spec, &reported, 81), "");
        // The next run is due an hour after the last run started.
        let missed = "heartbeat_missed: no report since 1970-01-01 01:20:00 UTC";
        assert_eq!(fault(&spec, &reported, 141), missed);

        reported.take(&spec, Report::Start, None, ts(131 * MINUTE));
        assert_eq!(fault(&spec, &reported, 160), "");
        let long = "heartbeat_long: running since 1970-01-01 02:11:00 UTC";
        assert_eq!(fault(&spec, &reported, 161), long);

        reported.take(&spec, Report::Failure, Some(3), ts(170 * MINUTE));
        assert_eq!(fault(&spec, &reported, 171), "heartbeat_failed: ended with exit code 3");
        reported.take(&spec, Report::Log, None, ts(172 * MINUTE));
        assert_eq!(fault(&spec, &reported, 172), "heartbeat_failed: ended with exit code 3");
    }

    #[test]
    fn a_job_that_is_well_is_looked_at_when_it_would_be_late() {
        let spec = job(r#""grace": "10m""#);
        let mut reported = Reported::default();
        assert_eq!(standing(&spec, &reported, ts(0)).look_at, ts(70 * MINUTE));
        reported.take(&spec, Report::Start, None, ts(MINUTE));
        assert_eq!(standing(&spec, &reported, ts(MINUTE)).look_at, ts(61 * MINUTE));
    }

    #[test]
    fn crontabs_have_a_time_zone() {
        let spec = job(r#""cron": "0 3 * * *", "time_zone": "Europe/Berlin""#);
        // 2026-03-28 03:00:10 in Berlin. Daylight saving time starts the next day, so the next run
        // is an hour earlier in UTC.
        let ended = 1_774_663_210_000;
        let reported = Reported { ended_at: Some(ts(ended)), ..Reported::default() };
        let due = standing(&spec, &reported, ts(ended)).due_at;
        assert_eq!(utc(due), "2026-03-29 01:00:00 UTC");

        // A ping that is a few seconds early because of clock skew still counts for its run.
        let early = Reported { ended_at: Some(ts(ended - 12_000)), ..Reported::default() };
        assert_eq!(standing(&spec, &early, ts(ended)).due_at, due);

        assert!(problems(&job(r#""cron": "@daily""#)).is_empty());
        for (options, field) in [
            (r#""cron": "0 25 * * *""#, "heartbeat.cron"),
            (r#""cron": "0 3 * * * UTC""#, "heartbeat.cron"),
            (r#""cron": "0 0 30 2 *""#, "heartbeat.cron"),
            (r#""cron": "@often""#, "heartbeat.cron"),
            (r#""cron": "@daily", "time_zone": "Mars""#, "heartbeat.time_zone"),
        ] {
            let found = problems(&job(options));
            assert_eq!(found.first().map(|one| one.field.as_str()), Some(field), "{options}");
        }
    }

    #[test]
    fn alert_summary_does_not_depend_on_message() {
        let spec = job("");
        let now = Timestamp::from_millis(6_000 * MINUTE);
for (reports, expected) in [
            (&[][..], "no report yet"),
            (&[Report::Start], "running since 1970-01-01 00:00:00 UTC"),
            (&[Report::Failure], "ended with exit code 3"),
        ] {
            let mut reported = Reported::default();
            for report in reports {
                reported.take(&spec, *report, Some(3), Timestamp::UNIX_EPOCH);
            }

            let standing = standing(&spec, &reported, now);
            let fault = standing.fault.clone().unwrap();
            assert_eq!(LastFault::from(fault.clone()).fault().as_ref(), Some(&fault));

            let failure = seat(1, standing, now).row.unwrap().failure;
            let summary =
                crate::notification::seen(fault.reason.word, Some("reworded"), failure.as_deref());
            assert_eq!(summary, expected);
        }
    }
}
