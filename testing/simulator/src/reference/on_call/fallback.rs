//! Checks that agents send fallback alerts exactly when the control plane is down.

use super::{Findings, Run, SLACK_MS, Target};
use crate::agent::FallbackRecord;
use crate::control::EPOCH_MS;
use crate::reference::timeliness::slow_detection_limit;
use crate::scenario::{FaultKind, to_millis};
use crate::world::topology::AgentIndex;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_protocol::fallback::MessageKind;
use std::ops::Range;

/// How long an agent waits for the control plane after reaching the receiver, in milliseconds.
const LAST_CHANCE_MS: i64 = 15_000;

/// Checks every agent that is the only one in a region with fallback alerts.
pub(super) fn check(run: &Run<'_>, targets: &[Target<'_>], findings: &mut Findings) {
    let topology = run.ctx.topology;
    for (agent, config) in topology.agents.iter().enumerate() {
        let Some(after) = topology.regions[config.region].fallback_after else { continue };
        if topology.agents_in(config.region).count() > 1 || topology.replicas > 1 {
            continue;
        }

        findings.coverage.fallback_agents += 1;
        let alerts = Vec::from_iter(run.log.fallback_messages.iter().filter(|message| {
            message.agent == config.name && message.kind != MessageKind::Closed.as_str()
        }));
        let interruptions = find_interruptions(run, agent);
        let mut problems = Vec::from_iter(find_false_alert(run, &alerts, &interruptions));
        if let ([interruption], 1) = (&interruptions[..], run.own_faults().count()) {
            let due = interruption.start + to_millis(after)..interruption.end;
            problems.extend(find_missing_alert(run, targets, &alerts, &due));
        }
        let violations = problems.iter().map(|problem| format!("{} {problem}", config.name));
        findings.violations.extend(violations);
    }
}

/// Returns the periods in which the agent's results can't be stored, unless its own network is down.
fn find_interruptions(run: &Run<'_>, agent: AgentIndex) -> Vec<Range<i64>> {
    let lacks_network = |period: &Range<i64>| {
        run.own_faults().any(|fault| {
            fault.kind == FaultKind::AgentEgress
                && fault.agents.contains(&agent)
                && fault.start_ms <= period.start
                && period.end <= fault.end_ms
        })
    };
    let faults = run.own_faults().filter(|fault| match fault.kind {
        FaultKind::ControlCrash | FaultKind::ControlPause | FaultKind::Database => true,
        FaultKind::Partition | FaultKind::LinkLoss => fault.agents.contains(&agent),
        _ => false,
    });
    let periods = faults.map(|fault| fault.start_ms..fault.end_ms);
    periods.filter(|period| !lacks_network(period)).collect()
}

/// Returns the maintenance windows that cover all monitors.
fn global_maintenance(run: &Run<'_>) -> Vec<Range<i64>> {
    let windows = run.ctx.topology.suppressions.iter().filter(|window| {
        window.kind == SuppressionKind::Maintenance
            && window.matchers.labels.is_empty()
            && window.matchers.monitors.iter().any(|name| name == "*")
    });
    windows
        .map(|window| {
            window.starts_at.as_millis() - EPOCH_MS..window.ends_at.as_millis() - EPOCH_MS
        })
        .collect()
}

fn find_false_alert(
    run: &Run<'_>,
    alerts: &[&FallbackRecord],
    interruptions: &[Range<i64>],
) -> Option<String> {
    let windows = global_maintenance(run);
    alerts.iter().find_map(|FallbackRecord { at_ms, .. }| {
        let is_down =
            |period: &Range<i64>| (period.start..period.end + LAST_CHANCE_MS).contains(at_ms);
        let is_planned =
            |window: &Range<i64>| (window.start + SLACK_MS..window.end - SLACK_MS).contains(at_ms);
        if !interruptions.iter().any(is_down) {
            Some(format!("sent a fallback alert at {at_ms} ms, but the control plane was working"))
        } else if windows.iter().any(is_planned) {
            Some(format!("sent a fallback alert at {at_ms} ms, during maintenance of all monitors"))
        } else {
            None
        }
    })
}

/// Checks that the agent alerts while that is `due`, and promptly names the only failing monitor.
fn find_missing_alert(
    run: &Run<'_>,
    targets: &[Target<'_>],
    alerts: &[&FallbackRecord],
    due: &Range<i64>,
) -> Option<String> {
    let start = global_maintenance(run).iter().map(|window| window.end).fold(due.start, i64::max);
    let deadline = start + LAST_CHANCE_MS + SLACK_MS;
    if deadline < due.end && !alerts.iter().any(|alert| alert.at_ms <= deadline) {
        return Some(format!("sent no fallback alert by {deadline} ms"));
    }

    let failing = Vec::from_iter(targets.iter().filter(|target| !target.failures.is_empty()));
    let [target] = &failing[..] else { return None };
    let outage = target.only_outage().filter(|_| target.alerts_at_once())?;
    let detected_at = outage.start + slow_detection_limit(target.config);
    let deadline = deadline.max(detected_at + LAST_CHANCE_MS);
    let name = target.config.name();
    let is_named = alerts.iter().any(|alert| alert.at_ms <= deadline && alert.text.contains(name));
    (deadline < due.end.min(outage.end) && !is_named)
        .then(|| format!("did not name {name} in a fallback alert by {deadline} ms"))
}
