//! Decides whether a budget is used too fast.
//!
//! At a burn rate of 1, the budget lasts exactly for the window. The rules are the usual ones for
//! 30 days: 2 % of the budget in an hour, 5 % in 6 hours, and 10 % in one day or in three.

use super::Target;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;
use crate::uptime::{State, Timeline};

const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);
/// How far back the rules look, ms.
pub const LOOK_BACK_MS: TimeDelta = TimeDelta::from_hours(72);
/// Fewer scattered slow checks in a rule's window are chance, and wake nobody.
const SCATTERED_CHECKS: usize = 10;

/// A burn rate that is too high for this long.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct BurnRule {
    pub window_ms: TimeDelta,
    rate: f64,
    pub severity: Severity,
}

impl BurnRule {
    /// This window must agree, so that an alert ends soon after its cause.
    fn short_window_ms(self) -> TimeDelta {
        self.window_ms / 12
    }

    pub(super) fn reason(self) -> String {
        let [long, short] = [self.window_ms, self.short_window_ms()].map(elapsed);
        format!("the burn rates of the last {long} and {short} are above {}", self.rate)
    }
}

/// The most urgent one comes first.
pub const RULES: [BurnRule; 4] = [
    BurnRule { window_ms: HOUR_MS, rate: 14.4, severity: Severity::Critical },
    BurnRule { window_ms: TimeDelta::from_hours(6), rate: 6.0, severity: Severity::Critical },
    BurnRule { window_ms: TimeDelta::from_hours(24), rate: 3.0, severity: Severity::Warning },
    BurnRule { window_ms: LOOK_BACK_MS, rate: 1.0, severity: Severity::Warning },
];

/// The burn rate of the last `window_ms`. `None` without data.
///
/// It divides by the whole window, so that the first minutes of a monitor give no huge rate.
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

/// The recent past of an objective's monitors. `Degraded` is the time of scattered slow checks.
#[derive(Debug, Clone, Default)]
pub struct RecentPast {
    pub all: Timeline,
    /// The same without the outages that people were notified of.
    pub unnotified: Timeline,
    /// Those outages, as `Down`.
    pub notified: Timeline,
}

/// A rule that is broken.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Burn {
    pub rule: BurnRule,
    pub rate: f64,
    /// The bad time within the rule's window, and its start.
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

    /// The most urgent rule that is broken.
    pub fn burn(&self, target: Target, now: Timestamp) -> Option<Burn> {
        RULES.into_iter().find_map(|rule| {
            let window = now - rule.window_ms..now;
            // A known outage wakes nobody twice. That outages repeat is worth a warning.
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
