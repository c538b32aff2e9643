//! Computes when a job's next ping is due.

use super::{Crontab, PingHistory, PingKind};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::probes::heartbeat::HeartbeatOptions;
use hyperverge_protocol::problem::FieldProblem;
use jiff::tz::TimeZone;
use std::ops::Range;

/// How early a ping may arrive, to allow for a fast clock on the job's host.
const EARLY_PING_TOLERANCE: TimeDelta = TimeDelta::from_secs(30);

/// Number of pings used to estimate how often a job really runs.
pub const RECENT_PING_COUNT: i64 = 6;

/// Validates a heartbeat monitor's schedule, returning any errors that would stop it from ever
/// being due.
pub fn validate_schedule(spec: &MonitorSpec) -> Vec<FieldProblem> {
    let cron = (spec.kind == Kind::Heartbeat).then(|| parse_crontab(&spec.heartbeat));
    cron.and_then(Result::err).into_iter().collect()
}

/// Returns when the next ping is due.
pub(super) fn next_due_at(spec: &MonitorSpec, pings: &PingHistory) -> Timestamp {
    let last_ended_at = pings.ended_at.unwrap_or(pings.watched_since);
    let started_at = pings.started_at.filter(|started_at| Some(*started_at) <= pings.ended_at);
    let due_at = match parse_crontab(&spec.heartbeat) {
        Ok(Some(cron)) => next_run(&cron, started_at.unwrap_or(last_ended_at), last_ended_at)
            .unwrap_or(Timestamp::MAX),
        // Invalid cron expressions are rejected when the monitor is saved, so the error case is
        // only a fallback.
        Ok(None) | Err(_) => started_at
            .unwrap_or(last_ended_at)
            .saturating_add(to_time_delta(spec.interval))
            .max(last_ended_at),
    };
    pings
        .carryover()
        .and_then(|carryover| carryover.due_at)
        .map_or(due_at, |earliest| earliest.max(due_at))
}

/// Returns the scheduled run that follows the run from `started_at` to `ended_at`. A run that
/// started just before a scheduled time counts as that scheduled run.
fn next_run(cron: &Crontab, started_at: Timestamp, ended_at: Timestamp) -> Option<Timestamp> {
    let next_run_at = cron.next_after(ended_at)?;
    let Some(subsequent_run_at) =
        cron.next_after(next_run_at).filter(|_| next_run_at - started_at <= EARLY_PING_TOLERANCE)
    else {
        return Some(next_run_at);
    };
    // Scale how early a run may start to the time between runs. A job that runs every minute is
    // more likely to be slow than 30 seconds early.
    Some(if next_run_at - started_at <= (subsequent_run_at - next_run_at) / 6 {
        subsequent_run_at
    } else {
        next_run_at
    })
}

/// Returns the time range in which the first run that starts at or after `at` should ping.
pub(super) fn first_ping_window(spec: &MonitorSpec, at: Timestamp) -> Range<Timestamp> {
    let grace = to_time_delta(spec.heartbeat.grace);
    match parse_crontab(&spec.heartbeat) {
        Ok(Some(cron)) => {
            let due_at = cron.next_after(at - TimeDelta::MILLISECOND).unwrap_or(Timestamp::MAX);
            due_at..due_at.saturating_add(grace)
        }
        Ok(None) | Err(_) => {
            at..at.saturating_add(to_time_delta(spec.interval)).saturating_add(grace)
        }
    }
}

/// Returns the time range in which a healthy job's next ping should arrive.
pub(super) fn expected_ping_window(spec: &MonitorSpec, pings: &PingHistory) -> Range<Timestamp> {
    if let Some(started_at) = pings.running_since() {
        return started_at..started_at.saturating_add(to_time_delta(spec.heartbeat.max_run));
    }
    let tolerance = if spec.heartbeat.cron.is_some() {
        EARLY_PING_TOLERANCE
    } else {
        // Users usually pad the interval, so the job's recent runs show when to expect a ping.
        let interval = to_time_delta(spec.interval);
        let gap = shortest_recent_gap(spec, pings).unwrap_or(TimeDelta::ZERO).min(interval);
        interval - (gap - gap / 10).max(interval / 2)
    };
    let due_at = next_due_at(spec, pings);
    due_at.saturating_sub(tolerance)..due_at.saturating_add(to_time_delta(spec.heartbeat.grace))
}

/// Returns the shortest time between the starts of two recent runs. Gaps that exceeded the deadline
/// are ignored, because they include a missed run or predate the current interval.
fn shortest_recent_gap(spec: &MonitorSpec, pings: &PingHistory) -> Option<TimeDelta> {
    let mut run_starts = Vec::new();
    // If the job sends start pings, the oldest ping may be the end of a run.
    let mut is_running = pings.recent_pings.iter().any(|(kind, _)| *kind == PingKind::Start);
    for (kind, at) in &pings.recent_pings {
        if *kind == PingKind::Start || !is_running {
            run_starts.push(*at);
        }
        is_running = *kind == PingKind::Start;
    }

    let max_gap = to_time_delta(spec.interval).saturating_add(to_time_delta(spec.heartbeat.grace));
    run_starts.windows(2).map(|pair| pair[1] - pair[0]).min().filter(|gap| *gap <= max_gap)
}

pub(super) fn to_time_delta(span: Span) -> TimeDelta {
    TimeDelta::from_std(span.0)
}

fn parse_crontab(options: &HeartbeatOptions) -> Result<Option<Crontab>, FieldProblem> {
    let Some(expression) = &options.cron else { return Ok(None) };
    let zone = TimeZone::get(options.time_zone.as_deref().map_or("UTC", str::trim));
    let zone = zone.map_err(|_| {
        FieldProblem::new("heartbeat.time_zone", "must be a time zone, such as Europe/Berlin")
    })?;
    let cron = Crontab::parse(expression, zone)
        .filter(|cron| cron.next_after(Timestamp::UNIX_EPOCH).is_some());
    cron.map(Some).ok_or_else(|| {
        let format =
            "must be a five-field cron expression such as 0 3 * * *, or a shortcut such as @daily";
        let cause = Crontab::describe_invalid_field(expression).map(|cause| format!(" ({cause})"));
        FieldProblem::new("heartbeat.cron", format!("{format}{}", cause.unwrap_or_default()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;

    #[test]
    fn slow_run_is_not_mistaken_for_next_run() {
        for (line, started_secs, ended_secs, due_secs) in [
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
                next_run(&cron, ts(started_secs * 1_000), ts(ended_secs * 1_000)),
                Some(ts(due_secs * 1_000)),
                "{line} {started_secs}"
            );
        }
    }
}
