//! Checks that acknowledgements, silences and messages only cover a channel's own monitors.

use super::log::Acknowledgement;
use super::{Findings, GROUP_UPDATE_MS, Run, Target, has_labels};
use crate::control::database::IncidentId;
use crate::scenario::to_millis;
use crate::world::topology::MonitorConfig;
use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::time::Timestamp;

/// Checks that an outage escalates unless one of its own recipients has acknowledged it.
pub(super) fn check_escalations(run: &Run<'_>, target: &Target<'_>, findings: &mut Findings) {
    let Some(outage) = target.only_outage() else { return };
    let Some(first_alert) = run.alerts(target.index).next() else { return };
    if !run.is_undisturbed(outage) || run.may_be_suppressed(target, outage) {
        return;
    }

    let name = target.config.name();
    let acknowledged_at =
        find_acknowledgement(run, target).map(|acknowledgement| acknowledgement.at);
    let routes =
        run.ctx.topology.routes.iter().filter(|route| always_matches(route, target.config));
    for step in routes.flat_map(|route| &route.escalate) {
        let deadline =
            first_alert.at + to_millis(step.after) + GROUP_UPDATE_MS + run.delivery_delay();
        let mut escalations = run.alerts(target.index).filter(|alert| {
            alert.is_follow_up && step.channels.contains(&run.ctx.topology.channels[alert.channel])
        });

        match acknowledged_at.filter(|at| *at <= deadline) {
            Some(acknowledged_at) => {
                findings.coverage.stopped_escalations += 1;
                let needless = escalations.find(|alert| {
                    alert.at > acknowledged_at + run.delivery_delay()
                        && alert.new_monitors.contains(&target.index)
                });
                findings.violations.extend(needless.map(|alert| {
                    format!(
                        "{name} escalated at {} ms, but its alert was acknowledged at {acknowledged_at} ms",
                        alert.at
                    )
                }));
            }
            None if deadline <= outage.end => {
                findings.coverage.due_escalations += 1;
                if !escalations.any(|alert| alert.at <= deadline) {
                    findings.violations.push(format!(
                        "{name} did not escalate by {deadline} ms, but none of its recipients acknowledged it"
                    ));
                }
            }
            None => {}
        }
    }
}

/// Returns the first acknowledgement that covers the monitor's only outage, including one from
/// before the monitor joined the alert.
fn find_acknowledgement<'a>(run: &Run<'a>, target: &Target<'_>) -> Option<&'a Acknowledgement> {
    let outage = target.only_outage()?;
    run.log.acknowledgements.iter().find(|acknowledgement| {
        acknowledgement.at >= outage.start
            && run.alerts(target.index).any(|alert| {
                alert.incident == acknowledgement.incident
                    && (acknowledgement.whole_group || alert.channel == acknowledgement.channel)
            })
    })
}

/// Returns `true` if silencing `incident` at the time `at` may cover the monitor. It never covers a
/// later member of the group whose channels had no alert by then.
pub(super) fn may_share_silence(
    run: &Run<'_>,
    monitor: &MonitorConfig,
    incident: IncidentId,
    at: i64,
) -> bool {
    run.log.messages.iter().any(|message| {
        message.incident == incident && message.at <= at && may_reach(run, monitor, message.channel)
    })
}

/// Checks that a group's message names only monitors that may be routed to its channel.
pub(super) fn check_named_monitors(run: &Run<'_>, findings: &mut Findings) {
    let topology = run.ctx.topology;
    for message in run.log.messages.iter().filter(|message| !message.named_monitors.is_empty()) {
        findings.coverage.group_messages += 1;
        let mut monitors = message.named_monitors.iter().map(|index| &topology.monitors[*index]);
        let foreign_monitor = monitors.find(|monitor| {
            monitor.changed_at.is_none() && !may_reach(run, monitor, message.channel)
        });
        findings.violations.extend(foreign_monitor.map(|monitor| {
            format!(
                "the message to {} at {} ms names {}, which is not routed there",
                topology.channels[message.channel],
                message.at,
                monitor.name()
            )
        }));
    }
}

/// Returns `true` if some incident of the monitor could be routed to the channel.
fn may_reach(run: &Run<'_>, monitor: &MonitorConfig, channel: usize) -> bool {
    let topology = run.ctx.topology;
    let name = &topology.channels[channel];
    let mut routes =
        topology.routes.iter().filter(|route| has_labels(monitor, &route.matcher.labels));
    let uses_default = monitor.spec.notify.is_empty()
        && !topology.routes.iter().any(|route| always_matches(route, monitor));

    monitor.spec.notify.contains(name)
        || (channel == 0 && uses_default)
        || routes.any(|route| {
            route.channel_lists(Timestamp::MIN).iter().any(|(_, names)| names.contains(name))
        })
}

/// Returns `true` if the route matches every outage of the monitor.
pub(super) fn always_matches(route: &Route, monitor: &MonitorConfig) -> bool {
    let matcher = &route.matcher;
    has_labels(monitor, &matcher.labels)
        && matcher.severity.is_empty()
        && matcher.scope.is_empty()
        && matcher.subject.is_empty()
        && route.hours.is_empty()
}
