//! Checks that verdict history matches the true downtime to within two intervals per outage.
//!
//! For each second, the history must be down if a quorum is certainly failing, and must not be down
//! if no quorum can be failing. Either transition may lag by two intervals. A late start shortens
//! an outage and a late end lengthens it, so the two errors never add up.

use super::At;
use super::believed::{is_mute, is_of_sight};
use super::rates::may_have_rate;
use crate::control::{EPOCH_MS, history};
use crate::scenario::{FaultKind, Side};
use crate::world::cast::{CastMonitor, MonitorIndex, RegionIndex};
use crate::world::truth::{Extent, Failure};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::VerdictChange;
use std::ops::Range;

/// Sampling interval in milliseconds. This is larger than any agent's clock error.
const STEP_MS: i64 = 1_000;
/// How long results may be missing before and after an infrastructure fault, in milliseconds. An
/// agent loses unwritten results, and runs no checks until it has its assignments again.
const GAP_MS: i64 = 60_000;
/// Maximum number of consecutive failures that can be attributed to a failure rate.
const EXPLAINED_CHECKS: i64 = 20;
/// Number of intervals by which a failure rate can be backdated to an earlier, possibly unrelated,
/// failure.
const EARLIER_CHECKS: i64 = 15;

/// Checks every monitor's history. Returns the number of definite outages and any violations.
pub(super) fn compare_all(at: &At<'_>) -> (u64, Vec<String>) {
    let (mut outages, mut broken) = (0, Vec::new());
    for monitor in 0..at.cast.monitors.len() {
        let changes = history::verdicts(
            &at.control.db,
            at.cast,
            monitor,
            Timestamp::from_millis(EPOCH_MS + at.now),
        );
        let (found, wrong) = compare(at, monitor, &changes);
        outages += found;
        broken.extend(wrong);
    }
    (outages, broken)
}

/// Checks one monitor's verdict `changes`. Returns the number of definite outages and any
/// violations.
pub(super) fn compare(
    at: &At<'_>,
    monitor: MonitorIndex,
    changes: &[VerdictChange],
) -> (u64, Vec<String>) {
    let past = Past::of(at, monitor);
    let is_down = |now: i64| {
        let newest = changes.iter().rfind(|(since, _)| since.as_millis() - EPOCH_MS <= now);
        newest.is_some_and(|(_, verdict)| *verdict == Some(Verdict::Down))
    };

    let regions = 0..at.cast.regions.len();
    let failures: Vec<_> = regions.map(|region| past.sure_failures(region)).collect();
    let surely_fails = |region: usize, now| failures[region].iter().any(|it| it.contains(&now));
    let outages = spans(at, |now| past.has_quorum(now, |region| surely_fails(region, now)));

    // With a failure rate, the monitor may be down between failures, and a short streak of failures
    // need not be an outage.
    let had_rate = |now: i64| may_have_rate(at, monitor, now + EARLIER_CHECKS * past.interval);
    let is_sure = |now: i64| {
        let is_long = |it: &Range<i64>| it.end - it.start > EXPLAINED_CHECKS * past.interval;
        outages.iter().any(|it| it.contains(&now) && (!had_rate(now) || is_long(it)))
    };
    let may_be_down = |now| had_rate(now) || past.has_quorum(now, |it| past.may_fail(it, now));
    let missed = spans(at, |now| is_sure(now) && !is_down(now));
    let invented = spans(at, |now| is_down(now) && !may_be_down(now));

    let name = at.cast.monitors[monitor].name();
    let wrong = [("lacks an outage", missed), ("has a false outage", invented)];
    let wrong = wrong.into_iter().filter_map(|(what, spans)| {
        let Range { start, end } = spans.first()?;
        Some(format!("the history of {name} {what} from {start} to {end} ms"))
    });
    (outages.len() as u64, wrong.collect())
}

/// Returns the time ranges of the run in which `predicate` is true.
fn spans(at: &At<'_>, holds: impl Fn(i64) -> bool) -> Vec<Range<i64>> {
    let mut found: Vec<Range<i64>> = Vec::new();
    for now in (0..at.now / STEP_MS).map(|step| step * STEP_MS).filter(|now| holds(*now)) {
        match found.last_mut() {
            Some(last) if last.end == now => last.end += STEP_MS,
            _ => found.push(now..now + STEP_MS),
        }
    }
    found
}

/// A monitor's configuration and data gaps over the whole run, in virtual time.
struct Past<'a> {
    at: &'a At<'a>,
    monitor: MonitorIndex,
    /// Each revision with the time at which it took effect.
    revisions: Vec<(i64, CastMonitor)>,
    /// The longest check interval of any revision, in milliseconds.
    interval: i64,
    /// For each region, the periods in which its results may be missing or ignored.
    gaps: Vec<Vec<Range<i64>>>,
}

impl<'a> Past<'a> {
    fn of(at: &'a At<'a>, monitor: MonitorIndex) -> Self {
        let revisions = at.control.db.revisions_of(monitor).map(|revision| {
            let spec = (!revision.deleted).then_some(&revision.spec);
            (revision.created_at.as_millis() - EPOCH_MS, at.cast.changed(monitor, spec))
        });
        let revisions: Vec<_> = revisions.collect();
        let interval = revisions.iter().map(|(_, it)| it.interval).max().unwrap_or(0);
        let gaps = (0..at.cast.regions.len()).map(|region| gaps(at, monitor, region)).collect();
        Self { at, monitor, revisions, interval, gaps }
    }

    /// Returns the monitor's configuration at `now`, or `None` if it was paused or deleted.
    fn running(&self, now: i64) -> Option<&CastMonitor> {
        let newest = self.revisions.iter().rfind(|(since, _)| *since <= now);
        newest.map(|(_, watched)| watched).filter(|watched| watched.spec.enabled)
    }

    fn is_checked(&self, region: RegionIndex, now: i64) -> bool {
        self.running(now).is_some_and(|watched| watched.seats.contains(&region))
    }

    fn has_quorum(&self, now: i64, fails: impl Fn(RegionIndex) -> bool) -> bool {
        self.running(now).is_some_and(|watched| {
            watched.seats.iter().filter(|region| fails(**region)).count() >= watched.needed
        })
    }

    /// Returns the periods in which a region must be down, because at least `fail_after`
    /// consecutive checks fail.
    fn sure_failures(&self, region: RegionIndex) -> Vec<Range<i64>> {
        let hits = |it: &Extent| {
            it.failure == Failure::Down && it.share >= 1.0 && it.regions.contains(&region)
        };
        let failures = spans(self.at, |now| {
            self.at.truth.hitting_at(self.monitor, now).any(hits)
                && self.is_checked(region, now)
                && !self.gaps[region].iter().any(|gap| gap.contains(&now))
        });

        let checks = self.revisions.iter().map(|(_, it)| it.thresholds.fail_after).max();
        let least = (i64::from(checks.unwrap_or(0)) + 1) * self.interval;
        let long = failures.into_iter().filter(|span| span.end - span.start >= least);
        long.map(|span| span.start + 2 * self.interval..span.end - STEP_MS).collect()
    }

    /// Returns `true` if the region may be down, or has no vote and therefore lowers the quorum.
    fn may_fail(&self, region: RegionIndex, now: i64) -> bool {
        let Self { at, monitor, .. } = *self;
        let Some(policy) = self.running(now).map(|watched| watched.thresholds) else {
            return false;
        };
        let fails = |from, until| {
            let errs = |agent| at.truth.agent_had(agent, from, until, is_of_sight);
            at.truth.fails_within(monitor, region, from, until)
                || at.cast.agents_of(region).any(errs)
        };

        // A region stays down across a short gap, and across fewer than `recover_after` successes.
        let recovery = (i64::from(policy.recover_after) + 1) * self.interval;
        let meets = |gap: &Range<i64>| gap.start < now + recovery && now - recovery < gap.end;
        let has_gap = self.gaps[region].iter().any(meets);
        let lag =
            if has_gap { recovery + policy.stale_after.as_millis() } else { 2 * self.interval };
        let first_check = at.control.db.able.get(&(monitor, region));
        fails(now - lag, now + STEP_MS)
            || (fails(now - recovery, now)
                && (fails(now, now + recovery) || now + recovery > at.now))
            || first_check.is_none_or(|first| first.as_millis() - EPOCH_MS > now)
    }
}

/// Returns the periods in which a region's results may be missing or ignored.
///
/// A disconnected agent delivers its results later, so it only causes a gap if its assignment
/// changes in the meantime.
fn gaps(at: &At<'_>, monitor: MonitorIndex, region: RegionIndex) -> Vec<Range<i64>> {
    let is_here = |agent: &usize| at.cast.agents[*agent].region == region;
    let is_changed = at.cast.monitors[monitor].changed_at.is_some();
    let loses_results = |it: &&Extent| match it.kind.side() {
        Side::Target => false,
        Side::Control => is_changed,
        _ if !it.agents.iter().any(is_here) => false,
        Side::Link => is_changed || at.cast.agents_of(region).count() > 1,
        Side::Agent => is_mute(it.kind) || it.kind == FaultKind::AgentResolver,
    };

    // A restarted agent can't resume until the control plane gives it assignments and the time.
    let back_at = |until: i64| {
        let ours = at.truth.extents.iter().filter(|it| it.kind.side() == Side::Control);
        ours.filter(|it| it.from <= until + GAP_MS).map(|it| it.until).fold(until, i64::max)
    };
    let end =
        |it: &Extent| if it.kind == FaultKind::AgentCrash { back_at(it.until) } else { it.until };
    let faults = at.truth.extents.iter().filter(loses_results).map(|it| (it.from, end(it)));

    let periods = at.control.db.distrust_periods.iter().filter(|((agent, _), _)| is_here(agent));
    let distrust = periods.map(|((_, from), until)| {
        (from.as_millis() - EPOCH_MS, until.map_or(at.now, |it| it.as_millis() - EPOCH_MS))
    });
    faults.chain(distrust).map(|(from, until)| from - GAP_MS..until + GAP_MS).collect()
}
