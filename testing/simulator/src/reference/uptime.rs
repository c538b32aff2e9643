//! Checks that recorded downtime matches the true downtime to within two check intervals per
//! outage.
//!
//! Each second of history is checked. It must be down if enough regions were certainly failing to
//! count as an outage. It must not be down if too few could have been failing. Regions without
//! data make up the quorum if the failure lasts for two minutes.
//!
//! An outage's start and end may each be recorded two intervals late. A late start shortens the
//! outage and a late end lengthens it, so the two errors never add up.

use super::CheckContext;
use super::rates::may_have_failure_rate;
use super::trust::{causes_false_failures, disrupts_reporting};
use crate::control::{EPOCH_MS, history};
use crate::scenario::{Component, FaultKind};
use crate::world::topology::{MonitorConfig, MonitorIndex, RegionIndex};
use crate::world::truth::{FailureLevel, FaultEffect};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::UNCONFIRMED_AFTER;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::uptime::VerdictChange;
use std::ops::Range;

/// Sampling interval in milliseconds. This is larger than any agent's clock error.
const STEP_MS: i64 = 1_000;
/// How long results may be missing before and after an infrastructure fault, in milliseconds. An
/// agent loses unwritten results, and runs no checks until it has its assignments again.
const GAP_MARGIN_MS: i64 = 60_000;
/// Maximum number of consecutive failures that may be treated as intermittent failures instead of
/// an outage.
const MAX_CONSECUTIVE_INTERMITTENT_FAILURES: i64 = 20;
/// How far the start of an intermittent outage can be backdated, in check intervals. The start may
/// move to an earlier failure, even an unrelated one.
const MAX_BACKDATE_INTERVALS: i64 = 15;

/// Checks every monitor's history. Returns the number of definite outages and any violations.
pub(super) fn compare_all(ctx: &CheckContext<'_>) -> (u64, Vec<String>) {
    let mut outages = 0;
    let mut violations = Vec::new();
    for monitor in
        (0..ctx.topology.monitors.len()).filter(|monitor| !ctx.topology.monitors[*monitor].is_job())
    {
        let changes = history::compute_verdicts(
            &ctx.control.db,
            ctx.topology,
            monitor,
            Timestamp::from_millis(EPOCH_MS + ctx.now),
        );
        let (count, mismatches) = compare(ctx, monitor, &changes);
        outages += count;
        violations.extend(mismatches);
    }
    (outages, violations)
}

/// Checks one monitor's verdict `changes`. Returns the number of definite outages and any
/// violations.
pub(super) fn compare(
    ctx: &CheckContext<'_>,
    monitor: MonitorIndex,
    changes: &[VerdictChange],
) -> (u64, Vec<String>) {
    let timeline = MonitorTimeline::new(ctx, monitor);
    let is_down = |now: i64| {
        let latest = changes.iter().rfind(|(since, _)| since.as_millis() - EPOCH_MS <= now);
        latest.is_some_and(|(_, verdict)| *verdict == Some(Verdict::Down))
    };

    let regions = 0..ctx.topology.regions.len();
    let failures: Vec<_> = regions.map(|region| timeline.definite_failures(region)).collect();
    let definitely_fails =
        |region: usize, now| failures[region].iter().any(|span| span.contains(&now));
    let outages =
        ranges_where(ctx, |now| timeline.has_quorum(now, |region| definitely_fails(region, now)));

    // Intermittent failures need looser checks. The history may show the monitor as down between
    // failures, or show no outage despite a few consecutive failures.
    let may_be_intermittent = |now: i64| {
        may_have_failure_rate(ctx, monitor, now + MAX_BACKDATE_INTERVALS * timeline.max_interval)
    };
    let must_be_down = |now: i64| {
        let is_long = |span: &Range<i64>| {
            span.end - span.start > MAX_CONSECUTIVE_INTERMITTENT_FAILURES * timeline.max_interval
        };
        outages
            .iter()
            .any(|span| span.contains(&now) && (!may_be_intermittent(now) || is_long(span)))
    };
    let unconfirmed_outages = timeline.possible_unconfirmed_outages(may_be_intermittent);
    let may_be_down = |now| {
        may_be_intermittent(now)
            || unconfirmed_outages.iter().any(|span| span.contains(&now))
            || timeline.has_quorum(now, |region| timeline.may_fail(region, now))
    };
    let missed_outages = ranges_where(ctx, |now| must_be_down(now) && !is_down(now));
    let false_outages = ranges_where(ctx, |now| is_down(now) && !may_be_down(now));

    let name = ctx.topology.monitors[monitor].name();
    let mismatches = [("lacks an outage", missed_outages), ("has a false outage", false_outages)];
    let violations = mismatches.into_iter().filter_map(|(problem, spans)| {
        let Range { start, end } = spans.first()?;
        Some(format!("the history of {name} {problem} from {start} to {end} ms"))
    });
    (outages.len() as u64, violations.collect())
}

/// Returns the time ranges of the run in which `predicate` is true.
fn ranges_where(ctx: &CheckContext<'_>, predicate: impl Fn(i64) -> bool) -> Vec<Range<i64>> {
    let mut ranges: Vec<Range<i64>> = Vec::new();
    for now in (0..ctx.now / STEP_MS).map(|step| step * STEP_MS).filter(|now| predicate(*now)) {
        match ranges.last_mut() {
            Some(last) if last.end == now => last.end += STEP_MS,
            _ => ranges.push(now..now + STEP_MS),
        }
    }
    ranges
}

/// A monitor's configuration and data gaps over the whole run, in virtual time.
struct MonitorTimeline<'a> {
    ctx: &'a CheckContext<'a>,
    monitor: MonitorIndex,
    /// Each revision with the time at which it took effect.
    revisions: Vec<(i64, MonitorConfig)>,
    /// The longest check interval of any revision, in milliseconds.
    max_interval: i64,
    /// For each region, the periods in which its results may be missing or ignored.
    gaps: Vec<Vec<Range<i64>>>,
}

impl<'a> MonitorTimeline<'a> {
    fn new(ctx: &'a CheckContext<'a>, monitor: MonitorIndex) -> Self {
        let revisions = ctx.control.db.monitor_revisions(monitor).map(|revision| {
            let spec = (!revision.deleted).then_some(&revision.spec);
            (
                revision.created_at.as_millis() - EPOCH_MS,
                ctx.topology.monitor_with_spec(monitor, spec),
            )
        });
        let revisions: Vec<_> = revisions.collect();
        let max_interval = revisions.iter().map(|(_, config)| config.interval).max().unwrap_or(0);
        let gaps =
            (0..ctx.topology.regions.len()).map(|region| data_gaps(ctx, monitor, region)).collect();
        Self { ctx, monitor, revisions, max_interval, gaps }
    }

    /// Returns the monitor's configuration at `now`, or `None` if it was paused or deleted.
    fn active_config(&self, now: i64) -> Option<&MonitorConfig> {
        let latest = self.revisions.iter().rfind(|(since, _)| *since <= now);
        latest.map(|(_, config)| config).filter(|config| config.spec.enabled)
    }

    fn is_checked(&self, region: RegionIndex, now: i64) -> bool {
        self.active_config(now).is_some_and(|config| config.regions.contains(&region))
    }

    fn has_quorum(&self, now: i64, is_failing: impl Fn(RegionIndex) -> bool) -> bool {
        self.active_config(now).is_some_and(|config| {
            config.regions.iter().filter(|region| is_failing(**region)).count() >= config.quorum
        })
    }

    /// Returns the periods in which a failure may have lasted long enough to count as an outage,
    /// although it only reaches the quorum together with regions that may lack data.
    fn possible_unconfirmed_outages(
        &self,
        may_be_intermittent: impl Fn(i64) -> bool,
    ) -> Vec<Range<i64>> {
        if self.gaps.iter().all(Vec::is_empty) {
            return Vec::new();
        }
        let mut spans = ranges_where(self.ctx, |now| {
            let may_fail = |region| self.is_checked(region, now) && self.may_fail(region, now);
            // A region has no data until its first check after the gap.
            let covers = |gap: &Range<i64>| (gap.start..gap.end + self.max_interval).contains(&now);
            let may_count =
                |region: RegionIndex| self.gaps[region].iter().any(covers) || may_fail(region);
            may_be_intermittent(now)
                || (self.has_quorum(now, may_count) && (0..self.gaps.len()).any(may_fail))
        });
        spans.retain(|span| span.end - span.start + STEP_MS >= UNCONFIRMED_AFTER.as_millis());
        spans
    }

    /// Returns the periods in which a region must be down, because at least `fail_after`
    /// consecutive checks fail.
    fn definite_failures(&self, region: RegionIndex) -> Vec<Range<i64>> {
        let affects_region = |fault: &FaultEffect| {
            fault.failure == FailureLevel::Down
                && fault.failure_rate >= 1.0
                && fault.regions.contains(&region)
        };
        let failures = ranges_where(self.ctx, |now| {
            self.ctx.truth.active_monitor_faults(self.monitor, now).any(affects_region)
                && self.is_checked(region, now)
                && !self.gaps[region].iter().any(|gap| gap.contains(&now))
        });

        let fail_after =
            self.revisions.iter().map(|(_, config)| config.thresholds.fail_after).max();
        let min_duration = (i64::from(fail_after.unwrap_or(0)) + 1) * self.max_interval;
        let long_failures =
            failures.into_iter().filter(|span| span.end - span.start >= min_duration);
        long_failures.map(|span| span.start + 2 * self.max_interval..span.end - STEP_MS).collect()
    }

    /// Returns `true` if the region may be down or hasn't checked the target yet. A region without
    /// checks matters because it lowers the number of failing regions needed for an outage.
    fn may_fail(&self, region: RegionIndex, now: i64) -> bool {
        let Self { ctx, monitor, .. } = *self;
        let Some(policy) = self.active_config(now).map(|config| config.thresholds) else {
            return false;
        };
        let fails_between = |from, until| {
            let was_faulty =
                |agent| ctx.truth.agent_had_fault(agent, from, until, causes_false_failures);
            ctx.truth.fails_within(monitor, region, from, until)
                || ctx.topology.agents_in(region).any(was_faulty)
        };

        // A region stays down across a short gap, and across fewer than `recover_after` successes.
        let recovery_ms = (i64::from(policy.recover_after) + 1) * self.max_interval;
        let overlaps =
            |gap: &Range<i64>| gap.start < now + recovery_ms && now - recovery_ms < gap.end;
        let has_gap = self.gaps[region].iter().any(overlaps);
        let lag = if has_gap {
            recovery_ms + policy.stale_after.as_millis()
        } else {
            2 * self.max_interval
        };
        let first_check = ctx.control.db.first_check_at.get(&(monitor, region));
        fails_between(now - lag, now + STEP_MS)
            || (fails_between(now - recovery_ms, now)
                && (fails_between(now, now + recovery_ms) || now + recovery_ms > ctx.now))
            || first_check.is_none_or(|first| first.as_millis() - EPOCH_MS > now)
    }
}

/// Returns the periods in which a region's results may be missing or ignored.
///
/// A disconnected agent delivers its results later, so it only causes a gap if its assignment
/// changes in the meantime.
fn data_gaps(
    ctx: &CheckContext<'_>,
    monitor: MonitorIndex,
    region: RegionIndex,
) -> Vec<Range<i64>> {
    let is_in_region = |agent: &usize| ctx.topology.agents[*agent].region == region;
    let is_changed = ctx.topology.monitors[monitor].changed_at.is_some();
    let loses_results = |fault: &&FaultEffect| match fault.kind.component() {
        Component::Target => false,
        Component::Control => is_changed,
        _ if !fault.agents.iter().any(is_in_region) => false,
        Component::Link => is_changed || ctx.topology.agents_in(region).count() > 1,
        Component::Agent => {
            disrupts_reporting(fault.kind) || fault.kind == FaultKind::AgentResolver
        }
    };

    // A restarted agent can't resume until the control plane gives it assignments and the time.
    let resume_time = |until: i64| {
        let control_faults =
            ctx.truth.effects.iter().filter(|fault| fault.kind.component() == Component::Control);
        control_faults
            .filter(|fault| fault.start_ms <= until + GAP_MARGIN_MS)
            .map(|fault| fault.end_ms)
            .fold(until, i64::max)
    };
    let end = |fault: &FaultEffect| {
        if fault.kind == FaultKind::AgentCrash { resume_time(fault.end_ms) } else { fault.end_ms }
    };
    let faults =
        ctx.truth.effects.iter().filter(loses_results).map(|fault| (fault.start_ms, end(fault)));

    let periods =
        ctx.control.db.distrust_periods.iter().filter(|((agent, _), _)| is_in_region(agent));
    let exclusion_periods = periods.map(|((_, from), until)| {
        (from.as_millis() - EPOCH_MS, until.map_or(ctx.now, |time| time.as_millis() - EPOCH_MS))
    });
    faults
        .chain(exclusion_periods)
        .map(|(from, until)| from - GAP_MARGIN_MS..until + GAP_MARGIN_MS)
        .collect()
}
