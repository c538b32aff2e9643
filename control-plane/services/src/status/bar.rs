//! Renders a component's daily uptime bar.

use super::html::format_percent;
use super::post_marks;
use hyperverge_control_core::status_page::{
    ComponentStatus, DailyUptime, HISTORY_DAYS, PageSnapshot,
};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::time_text::format_elapsed;
use hyperverge_protocol::date::utc;
use maud::{Html, html};

/// Width of one day including its gap, in SVG units.
pub(super) const DAY_WIDTH: usize = 10;
const HEIGHT: f64 = 44.0;
/// Minimum height of an outage as a fraction of the bar, so that short outages stay visible.
const MIN_HEIGHT_RATIO: f64 = 0.35;

/// Defines the mask drawn over every bar, with a rounded hole for each day.
pub(super) fn render_mask() -> Html {
    let hole = |day: i64| format!("M{} 2q0-2 2-2h4q2 0 2 2v40q0 2-2 2h-4q-2 0-2-2z", day * 10 + 1);
    let holes: String = (0..HISTORY_DAYS).map(hole).collect();
    html! {
        svg class="defs" aria-hidden="true" {
            defs { path id="days" fill-rule="evenodd" d={ "M-9-9h920v70h-920z" (holes) } {} }
        }
    }
}

/// Renders a component's uptime bar. Narrow screens show only the most recent half.
pub(super) fn render(status: &PageSnapshot, component: &ComponentStatus) -> Html {
    let Some(uptime) = component.uptime.map(format_percent) else { return Html::default() };
    let now = status.generated_at;
    let period = describe_period(now - component.uptime_since.unwrap_or(now));
    let indexed_days: Vec<_> = component.days.iter().enumerate().collect();
    html! {
        div class="bar" {
            svg class="days" viewBox="0 0 900 44" preserveAspectRatio="none" role="img"
                aria-label={ (uptime) " uptime in the last " (period) } {
                rect width="900" height="44" {}
                @for run in indexed_days.split(|(_, day)| !day.is_unknown).filter(|run| !run.is_empty()) {
                    rect class="none" x=(run[0].0 * DAY_WIDTH) width=(run.len() * DAY_WIDTH) height="44" { title { "No data" } }
                }
                @for (index, day) in &indexed_days { (render_day(*index, day)) }
                use href="#days" {}
            }
            (post_marks::render_markers(status, component))
        }
        div class="legend" {
            span class="wide" { (HISTORY_DAYS) " days ago" }
            span class="narrow" { (HISTORY_DAYS / 2) " days ago" }
            span { b { (uptime) } " uptime in the last " (period) }
            span { "Today (UTC)" }
        }
    }
}

/// Describes the period that an uptime percentage covers, which is short for a new monitor.
fn describe_period(period: TimeDelta) -> String {
    match period.div_euclid(TimeDelta::from_days(1)) {
        ..2 => format_elapsed(period),
        // The last day of a full history is today, which is incomplete.
        days if days + 1 >= HISTORY_DAYS => format!("{HISTORY_DAYS} days"),
        days => format!("{days} days"),
    }
}

fn render_day(index: usize, day: &DailyUptime) -> Html {
    let block = |kind: &str, ratio: f64, label: &str| {
        let height = (HEIGHT * (MIN_HEIGHT_RATIO + (1.0 - MIN_HEIGHT_RATIO) * ratio)).round();
        html! {
            rect class=(kind) x=(index * DAY_WIDTH) y=(HEIGHT - height) width=(DAY_WIDTH) height=(height) {
                title { (utc(day.starts_at.as_millis()).strftime("%-d %b")) " (UTC): " (label) }
            }
        }
    };
    html! {
        @if day.degraded_fraction > 0.0 { (block("degraded", day.down_fraction + day.degraded_fraction, "degraded performance")) }
        @if day.down_fraction > 0.0 { (block("down", day.down_fraction, &format!("{} uptime", format_percent(1.0 - day.down_fraction)))) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_control_core::time::Timestamp;

    #[test]
    fn day_tooltip_states_its_time_zone() {
        let day = DailyUptime {
            starts_at: Timestamp::UNIX_EPOCH,
            is_unknown: false,
            down_fraction: 0.5,
            degraded_fraction: 0.0,
        };
        assert!(render_day(0, &day).into_string().contains("1 Jan (UTC): 50"));
    }

    #[test]
    fn uptime_period_reflects_the_available_history() {
        assert_eq!(describe_period(TimeDelta::from_secs(65)), "1m 5s");
        assert_eq!(describe_period(TimeDelta::from_hours(80)), "3 days");
        assert_eq!(describe_period(TimeDelta::from_hours(89 * 24 + 1)), "90 days");
    }
}
