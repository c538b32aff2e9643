//! Checks that many hosts with the same error share a few alerts.

use super::{Findings, Run, Target};
use std::collections::BTreeSet;

/// The number of failing hosts from which one alert each would be a flood.
const MIN_HOSTS: usize = 10;
/// Two alerts may be sent before a third one starts the group.
const MAX_ALERTS: usize = 3;

/// Checks each channel's alerts, if the run's only fault affects many similar monitors.
pub(super) fn check(run: &Run<'_>, targets: &[Target<'_>], findings: &mut Findings) {
    let topology = run.ctx.topology;
    let [fault] = &run.ctx.truth.effects[..] else { return };
    let failing = Vec::from_iter(targets.iter().filter(|target| fault.affects(target.index)));
    let Some(first) = failing.first().map(|target| &target.config.spec) else { return };
    let is_similar = |target: &&Target<'_>| {
        let spec = &target.config.spec;
        target.only_outage().is_some()
            && target.alerts_at_once()
            && (spec.kind, spec.interval, &spec.policy, &spec.labels)
                == (first.kind, first.interval, &first.policy, &first.labels)
    };
    let hosts: BTreeSet<&str> = failing.iter().map(|target| &*target.config.monitor.host).collect();
    if hosts.len() < MIN_HOSTS
        || failing.len() < fault.monitors.len()
        || !failing.iter().all(is_similar)
    {
        return;
    }

    findings.coverage.shared_errors += 1;
    for (channel, name) in topology.channels.iter().enumerate() {
        let messages = run.log.messages.iter().filter(|message| message.channel == channel);
        let alerts: BTreeSet<_> =
            messages.filter(|message| message.is_alert).map(|message| message.incident).collect();
        if alerts.len() > MAX_ALERTS {
            findings.violations.push(format!(
                "{name} got {} alerts for {} hosts with the same error",
                alerts.len(),
                hosts.len()
            ));
        }
    }
}
