//! Formats report statistics for display.

use super::figures::ReportFigures;
use super::model::{Report, ReportObjective};
use hyperverge_control_core::time::{Micros, TimeDelta};
use hyperverge_control_core::time_text::{self, format_elapsed};

const NEARLY_ALL: f64 = 0.99;
const SMALLEST_SHARE: f64 = 0.000_01;
/// Placeholder for a missing value.
pub(super) const NONE: &str = "–";

/// Describes how much of the period an SLO's result is based on. Returns `None` if coverage is
/// nearly complete.
pub(super) fn coverage(report: &Report, objective: &ReportObjective) -> Option<String> {
    let counted = objective.budget.good_seconds + objective.budget.bad_seconds;
    let period = (report.to.0 - report.from.0) as f64 / 1e3;
    let is_partial = counted > 0.0 && counted < period * NEARLY_ALL;
    is_partial.then(|| format!("judged on {} of {}", duration(counted), duration(period)))
}

/// Formats an SLO's target, such as `99.9% up` or `99% within 300ms`.
pub(super) fn promise(objective: &ReportObjective) -> String {
    let good = objective.latency.as_ref().map_or("up".to_owned(), |it| format!("within {it}"));
    let maintenance = if objective.count_maintenance { ", maintenance included" } else { "" };
    format!("{}% {good}{maintenance}", objective.target)
}

pub(super) fn percent(share: Option<f64>) -> String {
    share.map_or("no data".to_owned(), |share| time_text::format_percent(share, 3))
}

/// Formats `seconds` as a duration for a single monitor. For several monitors, uses a percentage of
/// the row's total time, because summed durations are hard to interpret.
pub(super) fn amount(row: &ReportFigures, seconds: f64) -> String {
    match seconds / row.seconds() {
        _ if row.monitors <= 1 || seconds == 0.0 => duration(seconds),
        ..SMALLEST_SHARE => format!("<{}", percent(Some(SMALLEST_SHARE))),
        share => percent(Some(share)),
    }
}

pub(super) fn duration(seconds: impl Into<Option<f64>>) -> String {
    match seconds.into() {
        None | Some(0.0) => NONE.to_owned(),
        Some(..1.0) => "<1s".to_owned(),
        Some(seconds) => format_elapsed(TimeDelta::from_millis((seconds * 1e3) as i64)),
    }
}

pub(super) fn latency(ms: Option<f64>) -> String {
    ms.map_or(NONE.to_owned(), |ms| time_text::format_latency(Micros::from_micros((ms * 1e3) as i64)))
}
