//! Checks that an offline or formerly faulty agent delays an outage's alert no more than it must.

use super::{Findings, Run, SLACK_MS, Target};
use crate::reference::timeliness::slow_detection_limit;
use crate::reference::trust::causes_false_failures;
use crate::scenario::FaultKind;
use hyperverge_control_core::incident::UNCONFIRMED_AFTER;
use std::ops::Range;

/// Checks that the wait for an unconfirmed outage overlaps the wait for the missing region's results
/// to become stale.
pub(super) fn check_unconfirmed_outage(
    run: &Run<'_>,
    target: &Target<'_>,
    findings: &mut Findings,
) {
    let Some(outage) = target.only_outage() else { return };
    let [absence] = &run.own_faults().collect::<Vec<_>>()[..] else { return };
    let config = target.config;
    let is_reporting = |region: &usize| {
        run.ctx.topology.agents_in(*region).all(|agent| !absence.agents.contains(&agent))
    };

    let stale_at = absence.start_ms + config.thresholds.stale_after.as_millis();
    let deadline = stale_at
        .max(outage.start + config.interval + UNCONFIRMED_AFTER.as_millis())
        .max(outage.start + slow_detection_limit(config))
        + run.delivery_delay()
        + SLACK_MS;
    let is_unconfirmed = matches!(absence.kind, FaultKind::AgentCrash | FaultKind::Partition)
        && config.regions.iter().all(|region| run.ctx.topology.agents_in(*region).count() == 1)
        && (1..config.quorum)
            .contains(&config.regions.iter().filter(|region| is_reporting(region)).count())
        && absence.start_ms <= outage.start
        && deadline <= absence.end_ms.min(outage.end);
    // Another monitor's alert could delay this one to its group's next update.
    if !is_unconfirmed || !target.alerts_at_once() || !is_only_failing_monitor(run, target) {
        return;
    }

    findings.coverage.unconfirmed_outages += 1;
    if !was_notified(run, target, outage.start..deadline) {
        let name = config.name();
        findings
            .violations
            .push(format!("{name}'s unconfirmed outage did not alert by {deadline} ms"));
    }
}

/// Checks that an agent that works again helps to detect an outage, even though it was marked as
/// unreliable moments ago.
pub(super) fn check_outage_after_distrust(
    run: &Run<'_>,
    target: &Target<'_>,
    findings: &mut Findings,
) {
    let Some(outage) = target.only_outage() else { return };
    let [fault] = &run.own_faults().collect::<Vec<_>>()[..] else { return };
    let deadline = outage.start + slow_detection_limit(target.config) + run.delivery_delay();
    // A timeout can't be told apart from the agent's own fault until a check has passed in between.
    let has_timeouts = run.ctx.truth.effects.iter().any(|effect| {
        effect.affects(target.index)
            && !matches!(effect.kind, FaultKind::Refuse | FaultKind::ServerError)
    });
    let follows_fault = causes_false_failures(fault.kind)
        && fault.end_ms <= outage.start
        && run.log.first_distrust_at.is_some_and(|at| at < outage.start);
    if !follows_fault
        || has_timeouts
        || outage.end < deadline
        || !target.alerts_at_once()
        || !is_only_failing_monitor(run, target)
    {
        return;
    }

    findings.coverage.outages_after_distrust += 1;
    if !was_notified(run, target, outage.start..deadline) {
        findings.violations.push(format!(
            "{} did not alert by {deadline} ms, but its agents had been working since {} ms",
            target.config.name(),
            fault.end_ms
        ));
    }
}

fn was_notified(run: &Run<'_>, target: &Target<'_>, period: Range<i64>) -> bool {
    let mut messages = run.log.messages.iter();
    messages.any(|message| period.contains(&message.at) && message.monitors.contains(&target.index))
}

fn is_only_failing_monitor(run: &Run<'_>, target: &Target<'_>) -> bool {
    let mut monitors = run.ctx.truth.effects.iter().flat_map(|effect| &effect.monitors);
    monitors.all(|monitor| *monitor == target.index)
        && run.ctx.topology.monitors.iter().all(|config| config.changed_at.is_none())
}
