//! When a job is due.

use super::{Crontab, Reported};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use hyperverge_protocol::probes::heartbeat::HeartbeatOptions;
use hyperverge_protocol::problem::FieldProblem;
use jiff::tz::TimeZone;
use std::ops::Range;

/// How much too early a job may report, ms, because the clock of its host is fast.
const EARLY_MS: i64 = 30_000;

/// Why a job would never be due.
pub fn problems(spec: &MonitorSpec) -> Vec<FieldProblem> {
    let cron = (spec.kind == Kind::Heartbeat).then(|| crontab(&spec.heartbeat));
    cron.and_then(Result::err).into_iter().collect()
}

/// When the next report is due after the last one.
pub(super) fn due(spec: &MonitorSpec, reported: &Reported) -> i64 {
    let last = reported.ended_at.unwrap_or(reported.watched_since);
    match crontab(&spec.heartbeat) {
        Ok(Some(cron)) => cron.next(last.saturating_add(EARLY_MS)).unwrap_or(i64::MAX),
        // A crontab that cannot be read is refused when the monitor is saved.
        Ok(None) | Err(_) => {
            let began = reported.started_at.filter(|began| Some(*began) <= reported.ended_at);
            began.unwrap_or(last).saturating_add(millis(spec.interval)).max(last)
        }
    }
}

/// The time within which the next report comes, if the job works.
pub(super) fn expected(spec: &MonitorSpec, reported: &Reported) -> Range<i64> {
    if let Some(began) = reported.running() {
        return began..began.saturating_add(millis(spec.heartbeat.max_run));
    }
    // People choose an interval with some room, so the job may report well before it ends.
    let early = if spec.heartbeat.cron.is_some() { EARLY_MS } else { millis(spec.interval) / 2 };
    let due = due(spec, reported);
    due.saturating_sub(early)..due.saturating_add(millis(spec.heartbeat.grace))
}

pub(super) fn millis(span: Span) -> i64 {
    i64::try_from(span.0.as_millis()).unwrap_or(i64::MAX)
}

fn crontab(options: &HeartbeatOptions) -> Result<Option<Crontab>, FieldProblem> {
    let Some(line) = &options.cron else { return Ok(None) };
    let zone = TimeZone::get(options.time_zone.as_deref().map_or("UTC", str::trim));
    let zone = zone.map_err(|_| {
        FieldProblem::new("heartbeat.time_zone", "must be a time zone, such as Europe/Berlin")
    })?;
    let cron = Crontab::parse(line, zone).filter(|cron| cron.next(0).is_some());
    let rule = "must be five fields as in a crontab, such as 0 3 * * *, or a word such as @daily";
    cron.map(Some).ok_or_else(|| FieldProblem::new("heartbeat.cron", rule))
}
