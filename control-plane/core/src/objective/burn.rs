//! Multi-window burn rate alerts for error budgets.
//!
//! At a burn rate of 1, the budget lasts exactly as long as the SLO's window. The rules are the
//! standard thresholds for a 30-day window: 2% of the budget in 1 hour, 5% in 6 hours, and 10% in 1
//! or 3 days.

use super::Target;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;
use crate::uptime::{State, Timeline};

const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);
/// The longest window used by any burn rate rule.
pub const LOOK_BACK_MS: TimeDelta = TimeDelta::from_hours(72);
/// Isolated slow checks are treated as noise, and don't alert, unless a rule's window contains at
/// least this many.
const SCATTERED_CHECKS: usize = 10;

/// A rule that fires when the burn rate over a window exceeds a threshold.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct BurnRule {
    pub window_ms: TimeDelta,
    rate: f64,
    pub severity: Severity,
}

impl BurnRule {
    /// Returns the short window, which must also exceed the threshold so that the alert clears soon
    /// after the problem ends.
    fn short_window_ms(self) -> TimeDelta {
        self.window_ms / 12
    }

    pub(super) fn reason(self) -> String {
        let [long, short] = [self.window_ms, self.short_window_ms()].map(elapsed);
        format!("the burn rates of the last {long} and {short} are above {}", self.rate)
    }
}

/// The burn rate rules, most urgent first.
pub const RULES: [BurnRule; 4] = [
    BurnRule { window_ms: HOUR_MS, rate: 14.4, severity: Severity::Critical },
    BurnRule { window_ms: TimeDelta::from_hours(6), rate: 6.0, severity: Severity::Critical },
    BurnRule { window_ms: TimeDelta::from_hours(24), rate: 3.0, severity: Severity::Warning },
    BurnRule { window_ms: LOOK_BACK_MS, rate: 1.0, severity: Severity::Warning },
];

/// Returns the burn rate over the window that ends at `now`, or `None` if there is no data.
///
/// The rate is relative to the whole window, so that a new monitor's first few minutes can't
/// produce a huge value.
pub fn rate(
    timeline: &Timeline,
    target: Target,
    window_ms: TimeDelta,
    now: Timestamp,
) -> Option<f64> {
    let time = timeline.spent(now - window_ms..now);
    (time.known() > TimeDelta::ZERO)
        .then(|| time.down.as_millis() as f64 / target.allowed(window_ms))
}

/// The recent history of an SLO's monitors. In these timelines, `Degraded` marks isolated slow
/// checks.
#[derive(Debug, Clone, Default)]
pub struct RecentPast {
    pub all: Timeline,
    /// The timeline excluding outages that users were already notified of.
    pub unnotified: Timeline,
    /// The outages that users were notified of, marked as `Down`.
    pub notified: Timeline,
}

/// A burn rate rule that is firing.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Burn {
    pub rule: BurnRule,
    pub rate: f64,
    /// Total downtime within the rule's window, which started at `since`.
    pub bad_ms: TimeDelta,
    pub since: Timestamp,
}

impl RecentPast {
    pub(super) fn worst<'a>(parts: &(impl Iterator<Item = &'a Self> + Clone)) -> Self {
        let worst = |of: fn(&Self) -> &Timeline| Timeline::worst(parts.clone().map(of));
        Self {
            all: worst(|it| &it.all),
            unnotified: worst(|it| &it.unnotified),
            notified: worst(|it| &it.notified),
        }
    }

    pub(super) fn has_bad_time(&self, now: Timestamp) -> bool {
        let time = self.unnotified.spent(now - LOOK_BACK_MS..now);
        time.down + time.degraded > TimeDelta::ZERO
    }

    /// Returns the most urgent burn rate rule that is firing, if any.
    pub fn burn(&self, target: Target, now: Timestamp) -> Option<Burn> {
        RULES.into_iter().find_map(|rule| {
            let window = now - rule.window_ms..now;
            // Don't page users again for an outage that they already know about, but do warn them
            // if outages keep recurring.
            let repeats = self.notified.outages(window.clone()).nth(1).is_some();
            let counts_all = repeats && rule.severity == Severity::Warning;
            let timeline = if counts_all { &self.all } else { &self.unnotified };

            let mut scattered = timeline.spans(window.clone()).filter(|it| it.1 == State::Degraded);
            let timeline = &match scattered.nth(SCATTERED_CHECKS - 1) {
                Some(_) => timeline.replaced(State::Degraded, State::Down),
                None => timeline.clone(),
            };

            let too_high = |ms| rate(timeline, target, ms, now).filter(|it| *it > rule.rate);
            let rate = too_high(rule.short_window_ms()).and(too_high(rule.window_ms))?;
            let since = timeline.outages(window.clone()).next()?.start;
            Some(Burn { rule, rate, bad_ms: timeline.spent(window).down, since })
        })
    }
}
