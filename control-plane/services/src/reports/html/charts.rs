//! SVG charts for reports. They never rely on colour alone, so that they can be printed in
//! greyscale.

use crate::reports::figures::ReportChecks;
use crate::reports::model::ReportDay;
use crate::reports::text::format_percent;
use hyperverge_control_core::uptime::TimeSpent;
use maud::{Html, html};

/// Width of the daily chart's plot area. `VIEW_BOX` adds margins for the axes.
const WIDTH: f64 = 660.0;
const HEIGHT: f64 = 100.0;
const VIEW_BOX: &str = "-52 -8 720 128";
/// Maximum number of date labels on the x-axis.
const MAX_DATE_LABELS: usize = 8;
/// Candidate lower bounds for the uptime axis.
const AXIS_LOWER_BOUNDS: [f64; 6] = [0.999, 0.99, 0.95, 0.9, 0.5, 0.0];

/// Renders one column per day, with degraded time and downtime drawn from the top.
pub(super) fn daily_uptime(days: &[ReportDay]) -> Html {
    let min_uptime = days.iter().filter_map(|day| day.time.uptime).fold(1.0, f64::min);
    let floor = AXIS_LOWER_BOUNDS.into_iter().find(|floor| *floor < min_uptime).unwrap_or(0.0);
    let step = WIDTH / days.len().max(7) as f64;
    let height = |ratio: f64| (HEIGHT * ratio / (1.0 - floor)).clamp(1.5, HEIGHT);
    let column = |class: &str, index: usize, height: f64| {
        let x = step * (index as f64 + 0.1);
        let width = step * 0.8;
        html! { path class=(class) d=(format!("M{x:.1} 0h{width:.1}v{height:.1}H{x:.1}z")) {} }
    };

    html! {
        svg class="days" viewBox=(VIEW_BOX) role="img" aria-label={ "Daily uptime. Lowest: " (format_percent(Some(min_uptime))) } {
            @for tick in [0.0, 0.5, 1.0] {
                text x="-6" y=(HEIGHT * tick + 3.0) text-anchor="end" { (((1.0 - (1.0 - floor) * tick) * 1e4).round() / 100.0) "%" }
            }
            @for (index, day) in days.iter().enumerate() {
                g {
                    title { (day.day) ": " (format_percent(day.time.uptime)) }
                    (column(if day.time.uptime.is_some() { "up" } else { "none" }, index, HEIGHT))
                    @if day.time.degraded > 0.0 {
                        (column("degraded", index, height(1.0 - day.time.up / (day.time.up + day.time.degraded + day.time.down))))
                    }
                    @if let Some(uptime) = day.time.uptime.filter(|uptime| *uptime < 1.0) {
                        (column("down", index, height(1.0 - uptime)))
                    }
                }
                @if index % days.len().div_ceil(MAX_DATE_LABELS) == 0 {
                    text x=((step * (index as f64 + 0.5)).round()) y=(HEIGHT + 15.0) text-anchor="middle" { (day.day) }
                }
            }
        }
        p class="legend" { i class="up" {} "up" i class="degraded" {} "degraded" i class="down" {} "down" i class="none" {} "no data" }
    }
}

/// Renders a monitor's days as a horizontal strip, coloured by each day's worst state.
pub(super) fn status_strip(days: &[TimeSpent]) -> Html {
    let class = |day: &TimeSpent| match day {
        TimeSpent { down, .. } if down.is_positive() => "down",
        TimeSpent { degraded, .. } if degraded.is_positive() => "degraded",
        TimeSpent { up, .. } if up.is_positive() => "up",
        _ => "none",
    };
    let runs =
        days.chunk_by(|previous, next| class(previous) == class(next)).scan(0, |end, run| {
            *end += run.len();
            Some((class(&run[0]), *end - run.len(), run.len()))
        });

    html! {
        svg class="strip" viewBox={ "0 0 " (days.len()) " 1" } preserveAspectRatio="none" aria-hidden="true" {
            @for (class, x, width) in runs { rect class=(class) x=(x) width=(width) height="1" {} }
        }
    }
}

/// Renders the remaining error budget over time. The dashed line marks zero.
pub(super) fn budget_sparkline(curve: &[Option<f64>]) -> Html {
    let min_remaining = curve.iter().flatten().copied().fold(0.0, f64::min);
    let y = |remaining: f64| 2.0 + 22.0 * (1.0 - remaining) / (1.0 - min_remaining);
    let x = |index: usize| index * 120 / (curve.len() - 1).max(1);
    let points = curve
        .iter()
        .enumerate()
        .filter_map(|(index, remaining)| Some(format!("{},{:.1} ", x(index), y((*remaining)?))));

    html! {
        svg width="120" height="26" aria-hidden="true" {
            path class="zero" d=(format!("M0 {:.1}h120", y(0.0))) {}
            polyline points=(points.collect::<String>()) {}
        }
    }
}

/// Renders bars for p50, p95 and p99, on a scale from zero to `slowest_ms`.
pub(super) fn quantile_bars(checks: &ReportChecks, slowest_ms: f64) -> Html {
    html! {
        svg class="quantiles" width="120" height="10" aria-hidden="true" {
            @for ms in [checks.p99_ms, checks.p95_ms, checks.p50_ms].into_iter().flatten() {
                rect width=((120.0 * ms / slowest_ms).ceil()) height="10" {}
            }
        }
    }
}
