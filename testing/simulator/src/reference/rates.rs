//! Checks that a target with persistent partial failures is not reported as up, and that no other
//! target is reported as failing intermittently.

use super::timeliness::TimelinessChecker;
use super::{CheckContext, lacks_comparable_checks};
use crate::scenario::FaultKind;
use crate::world::topology::MonitorIndex;
use crate::world::truth::{FailureLevel, FaultEffect};
use hyperverge_control_core::correlation::Verdict;

/// Number of checks per region within which a failure rate of at least 20% must be detected.
const MAX_CHECKS_TO_DETECT: i64 = 60;
/// Maximum number of checks after a recovery until the monitor is no longer reported as failing
/// intermittently. Checks from all regions count.
const MAX_CHECKS_TO_CLEAR: i64 = 110;

/// Returns `true` if HyperVerge reports the monitor as failing intermittently, and the injected
/// faults could explain that.
pub(super) fn has_failure_rate(ctx: &CheckContext<'_>, monitor: MonitorIndex) -> bool {
    reports_failure_rate(ctx, monitor) && may_have_failure_rate(ctx, monitor, ctx.now)
}

fn reports_failure_rate(ctx: &CheckContext<'_>, monitor: MonitorIndex) -> bool {
    ctx.control.db.recent_checks.get(&monitor).is_some_and(|recent| recent.active_rate().is_some())
}

/// Returns `true` if the monitor may have failed intermittently by `now`. This includes slow
/// targets, whose response times may be close to the timeout.
pub(super) fn may_have_failure_rate(
    ctx: &CheckContext<'_>,
    monitor: MonitorIndex,
    now: i64,
) -> bool {
    intermittent_faults(ctx, monitor).any(|effect| effect.start_ms <= now)
}

fn intermittent_faults<'a>(
    ctx: &CheckContext<'a>,
    monitor: MonitorIndex,
) -> impl Iterator<Item = &'a FaultEffect> {
    let is_intermittent = |fault: &FaultEffect| {
        fault.failure_rate < 1.0 || matches!(fault.kind, FaultKind::Flap | FaultKind::Slow)
    };
    ctx.truth
        .effects
        .iter()
        .filter(move |fault| fault.monitors.contains(&monitor) && is_intermittent(fault))
}

/// Returns `true` if too few checks have run since the last fault to clear every monitor's
/// intermittent failure status. This covers both confirmed and suspected intermittent failures.
pub(super) fn is_failure_rate_still_clearing(ctx: &CheckContext<'_>) -> bool {
    let faults_end_at = ctx.truth.effects.iter().map(|effect| effect.end_ms).max().unwrap_or(0);
    ctx.control.db.recent_checks.iter().any(|(monitor, recent)| {
        let config = &ctx.topology.monitors[*monitor];
        let regions = i64::try_from(config.regions.len()).unwrap_or(i64::MAX);
        (has_failure_rate(ctx, *monitor) || recent.is_rate_suspected())
            && (ctx.now - faults_end_at) / config.interval * regions < MAX_CHECKS_TO_CLEAR
    })
}

/// Returns a violation if the monitor is wrongly reported as failing intermittently, or is reported
/// as up despite real intermittent failures.
pub(super) fn check_failure_rate(
    ctx: &CheckContext<'_>,
    timeliness: &TimelinessChecker,
    monitor: MonitorIndex,
) -> Option<String> {
    let config = &ctx.topology.monitors[monitor];
    let state = ctx.control.db.monitor_states.get(&monitor)?;
    if reports_failure_rate(ctx, monitor) && !may_have_failure_rate(ctx, monitor, ctx.now) {
        return Some(format!("{} has a failure rate, and no fault scatters", config.name()));
    }

    let must_be_detected = |fault: &FaultEffect| {
        (fault.failure, fault.kind) == (FailureLevel::Down, FaultKind::ServerError)
            && fault.failure_rate >= 0.2
            && config.regions.iter().all(|region| fault.regions.contains(region))
            && (fault.start_ms + MAX_CHECKS_TO_DETECT * config.interval..fault.end_ms)
                .contains(&ctx.now)
            && !timeliness.overlaps_infrastructure_fault(fault.start_ms, ctx.now)
            && ctx.control.db.distrust_periods.iter().next().is_none()
    };
    let should_check = config.changed_at.is_none() && !lacks_comparable_checks(ctx, monitor);
    (should_check
        && state.verdict == Verdict::Up
        && intermittent_faults(ctx, monitor).any(must_be_detected))
    .then(|| format!("{} is up, and a share of its checks fails", config.name()))
}
