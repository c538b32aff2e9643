//! Derives the ground truth for a scripted fault: which monitors it breaks, when, and whether an
//! alert is required. The label is independent of every alerting rule.
//!
//! | Fault | Alert |
//! |---|---|
//! | Breaks no target in a quorum of regions, or only degrades it | Forbidden |
//! | Reaches the quorum for at most [`MAX_BLIP_MS`], or fails at most [`MAX_BACKGROUND_FAILURE_RATE`] of requests | Forbidden |
//! | Reaches the quorum for longer than the interval plus the required consecutive checks | Required |
//! | Anything in between | Optional |

use crate::scenario::{FaultKind, Side, ms};
use crate::world::World;
use crate::world::cast::{CastMonitor, MonitorIndex};
use crate::world::truth::{Extent, Failure};

/// Longest outage that a user would mistake for packet loss.
const BLIP_MS: i64 = 3_000;
/// Highest failure rate that counts as normal background noise.
const RARE: f64 = 0.05;
/// Failure rate at which nearly every user is affected.
const MOST: f64 = 0.75;
/// Number of intervals that a partial outage must exceed before an alert is required.
const PARTIAL_INTERVALS: i64 = 5;
/// Gap between consecutive checks when a failure is confirmed immediately.
const BETWEEN_MS: i64 = 1_000;
/// Time allowed for an alert on top of the interval and the checks themselves.
const ALLOWED_MS: i64 = 2_000;

/// Whether a fault should cause an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Due {
    Page,
    NoPage,
    Either,
}

/// The ground truth for a case, against which alerts are scored.
#[derive(Debug, Clone)]
pub struct Label {
    pub due: Due,
    /// Monitors whose targets actually fail in a quorum of regions.
    pub failing: Vec<MonitorIndex>,
    /// When the fault starts, in milliseconds since the start of the run.
    pub from: i64,
    /// When the fault ends, in milliseconds since the start of the run.
    pub until: i64,
    /// The target alert delay. Only set if this is the only fault and it affects every check.
    pub wanted: Option<Wanted>,
    /// Whether checks fail immediately, rather than after a timeout or a slow response.
    pub at_once: bool,
}

/// The target delay for an alert, in milliseconds: one region's share of the interval, plus two
/// seconds, plus the time that the checks take to fail.
///
/// Regions are staggered across the interval, but only failing regions can detect the fault. If
/// three of five regions fail, the target therefore uses a third of the interval. No rule could
/// achieve a fifth, because most fifths pass before any failure has been observed. The target still
/// assumes that the failing regions are evenly spaced, although healthy regions leave gaps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Wanted {
    /// The target when the interval is divided among the failing regions.
    pub of_failing: i64,
    /// The target when the interval is divided among all of the monitor's regions, as if each could
    /// see the fault.
    pub all: i64,
}

/// Computes the label for the faults in `world`.
pub(super) fn of(world: &World) -> Label {
    let extents = &world.truth.extents;
    let from = extents.iter().map(|extent| extent.from).min().unwrap_or(0);
    let until = extents.iter().map(|extent| extent.until).max().unwrap_or(0);
    let nobody =
        Label { due: Due::NoPage, failing: Vec::new(), from, until, wanted: None, at_once: true };
    let Some(extent) = extents.iter().find(|extent| extent.kind.side() == Side::Target) else {
        return nobody;
    };

    let reaches = |monitor: &MonitorIndex| {
        let watched = &world.cast.monitors[*monitor];
        extent.failure == Failure::Down && failing_regions(extent, watched) >= watched.needed
    };
    let failing: Vec<MonitorIndex> = extent.monitors.iter().copied().filter(reaches).collect();
    let dues = failing.iter().map(|monitor| due(world, extent, &world.cast.monitors[*monitor]));
    let Some(due) = dues.min() else { return Label { from: extent.from, ..nobody } };

    let alone = extents.len() == 1 && extent.share >= 1.0;
    let wanted = failing.iter().map(|it| wanted(world, extent, &world.cast.monitors[*it]));
    // An alert for any affected monitor covers them all, so use the shortest target delay.
    let soonest = wanted.reduce(|one, other| Wanted {
        of_failing: one.of_failing.min(other.of_failing),
        all: one.all.min(other.all),
    });

    Label {
        due,
        wanted: if alone { soonest } else { None },
        at_once: failing.iter().all(|it| takes(world, extent, &world.cast.monitors[*it]) == 0),
        failing,
        from: extent.from,
        until: extent.until,
    }
}

/// Returns the number of the monitor's regions that the fault affects.
fn failing_regions(extent: &Extent, watched: &CastMonitor) -> usize {
    watched.seats.iter().filter(|region| extent.regions.contains(region)).count()
}

fn wanted(world: &World, extent: &Extent, watched: &CastMonitor) -> Wanted {
    let taken = ALLOWED_MS + checks(watched) * takes(world, extent, watched);
    let turn = |regions: usize| watched.interval / i64::try_from(regions).unwrap_or(1).max(1);
    Wanted {
        of_failing: turn(failing_regions(extent, watched)) + taken,
        all: turn(watched.seats.len()) + taken,
    }
}

fn checks(watched: &CastMonitor) -> i64 {
    i64::from(watched.thresholds.fail_after)
}

/// Returns how long a check takes to fail during the fault.
fn takes(world: &World, extent: &Extent, watched: &CastMonitor) -> i64 {
    let latency = world.scenario.faults[extent.fault].latency.map_or(0, ms);
    match extent.kind {
        FaultKind::Hang => watched.timeout,
        FaultKind::Slow => latency.min(watched.timeout),
        _ => 0,
    }
}

fn due(world: &World, extent: &Extent, watched: &CastMonitor) -> Due {
    let fault = &world.scenario.faults[extent.fault];
    let whole = extent.until - extent.from;
    let lasts = fault.down.map_or(whole, |down| ms(down).min(whole));
    let checks = checks(watched) * (takes(world, extent, watched) + BETWEEN_MS);

    if lasts <= BLIP_MS || extent.share <= RARE {
        Due::NoPage
    } else if extent.share < 1.0 {
        let long = lasts > PARTIAL_INTERVALS * watched.interval;
        if extent.share >= MOST && long { Due::Page } else { Due::Either }
    } else if lasts > watched.interval + checks {
        Due::Page
    } else {
        Due::Either
    }
}
