//! Computes when a job's next ping is due.

use super::{Crontab, Reported};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::probes::heartbeat::HeartbeatOptions;
use hyperverge_protocol::problem::FieldProblem;
use jiff::tz::TimeZone;
use std::ops::Range;

/// How early a ping may arrive, to allow for a fast clock on the job's host.
const EARLY_MS: TimeDelta = TimeDelta::from_secs(30);

/// Validates a heartbeat monitor's schedule, returning any errors that would stop it from ever
/// being due.
pub fn problems(spec: &MonitorSpec) -> Vec<FieldProblem> {
    let cron = (spec.kind == Kind::Heartbeat).then(|| crontab(&spec.heartbeat));
    cron.and_then(Result::err).into_iter().collect()
}

/// Returns when the next ping is due.
pub(super) fn due(spec: &MonitorSpec, reported: &Reported) -> Timestamp {
    let last = reported.ended_at.unwrap_or(reported.watched_since);
    let began = reported.started_at.filter(|began| Some(*began) <= reported.ended_at);
    let due_at = match crontab(&spec.heartbeat) {
        Ok(Some(cron)) => next_run(&cron, began.unwrap_or(last), last).unwrap_or(Timestamp::MAX),
        // Invalid cron expressions are rejected when the monitor is saved, so the error case is
        // only a fallback.
        Ok(None) | Err(_) => began.unwrap_or(last).saturating_add(millis(spec.interval)).max(last),
    };
    reported.carryover().and_then(|it| it.due_at).map_or(due_at, |earliest| earliest.max(due_at))
}

/// Returns the scheduled run that follows the run from `started_at` to `ended_at`. A run that
/// started just before a scheduled time counts as that scheduled run.
fn next_run(cron: &Crontab, began: Timestamp, ended: Timestamp) -> Option<Timestamp> {
    let next = cron.next(ended)?;
    let Some(after) = cron.next(next).filter(|_| next - began <= EARLY_MS) else {
        return Some(next);
    };
    // Scale the tolerance to the schedule: a job that runs every minute is more likely to be slow
    // than 30 seconds early.
    Some(if next - began <= (after - next) / 6 { after } else { next })
}

/// Returns the time range in which a healthy job's next ping should arrive.
pub(super) fn expected(spec: &MonitorSpec, reported: &Reported) -> Range<Timestamp> {
    if let Some(began) = reported.running() {
        return began..began.saturating_add(millis(spec.heartbeat.max_run));
    }
    // Users usually pad the interval, so a ping may arrive well before it is due.
    let early = if spec.heartbeat.cron.is_some() { EARLY_MS } else { millis(spec.interval) / 2 };
    let due = due(spec, reported);
    due.saturating_sub(early)..due.saturating_add(millis(spec.heartbeat.grace))
}

pub(super) fn millis(span: Span) -> TimeDelta {
    TimeDelta::from_std(span.0)
}

fn crontab(options: &HeartbeatOptions) -> Result<Option<Crontab>, FieldProblem> {
    let Some(line) = &options.cron else { return Ok(None) };
    let zone = TimeZone::get(options.time_zone.as_deref().map_or("UTC", str::trim));
    let zone = zone.map_err(|_| {
        FieldProblem::new("heartbeat.time_zone", "must be a time zone, such as Europe/Berlin")
    })?;
    let cron = Crontab::parse(line, zone).filter(|cron| cron.next(Timestamp::UNIX_EPOCH).is_some());
    let rule = "must be five fields as in a crontab, such as 0 3 * * *, or a word such as @daily";
    cron.map(Some).ok_or_else(|| FieldProblem::new("heartbeat.cron", rule))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;

    #[test]
    fn slow_run_does_not_count_for_the_next_one() {
        for (line, began, ended, due) in [
            ("* * * * *", 1, 36, 60),
            ("* * * * *", 1, 58, 60),
            ("* * * * *", 36, 36, 60),
            ("* * * * *", 55, 55, 120),
            ("0 * * * *", 3_575, 3_590, 7_200),
            ("0 * * * *", 1, 3_590, 3_600),
            ("0 0 * January Friday", 1, 2, 86_400),
        ] {
            let cron = Crontab::parse(line, TimeZone::UTC).expect("a line");
            assert_eq!(
                next_run(&cron, ts(began * 1_000), ts(ended * 1_000)),
                Some(ts(due * 1_000)),
                "{line} {began}"
            );
        }
    }
}
