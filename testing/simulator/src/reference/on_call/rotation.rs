//! Checks that alerts follow an on-call rotation.

use super::scope::always_matches;
use super::{Findings, GROUP_UPDATE_MS, Run, Target};
use crate::control::EPOCH_MS;
use crate::scenario::to_millis;
use hyperverge_protocol::date::parse_rfc3339;

/// Checks that only the channel on call is alerted, and that a handover alerts the next one once.
/// This covers a scenario whose only route has a rotation in UTC, without overrides.
pub(super) fn check(run: &Run<'_>, target: &Target<'_>, findings: &mut Findings) {
    let topology = run.ctx.topology;
    let [route] = &topology.routes[..] else { return };
    let Some(rotation) = route.rotation.as_ref().filter(|rotation| {
        rotation.time_zone == "UTC"
            && rotation.overrides().is_empty()
            && always_matches(route, target.config)
    }) else {
        return;
    };
    let Some(starts) =
        parse_rfc3339(&rotation.starts).map(|at| at - EPOCH_MS).filter(|at| *at <= 0)
    else {
        return;
    };
    let shift_ms = to_millis(rotation.every);
    let on_call = |at: i64| {
        &rotation.channels
            [((at - starts) / shift_ms).unsigned_abs() as usize % rotation.channels.len()]
    };

    let name = target.config.name();
    let first_alerts =
        run.alerts(target.index).filter(|alert| alert.new_monitors.contains(&target.index));
    for alert in first_alerts.clone().filter(|_| rotation.escalate_after.is_none()) {
        let channel = &topology.channels[alert.channel];
        let may_be_on_call =
            [alert.at - GROUP_UPDATE_MS - run.delivery_delay(), alert.at].map(on_call);
        let is_always_notified =
            route.channels.contains(channel) || target.config.spec.notify.contains(channel);
        if !is_always_notified && !may_be_on_call.contains(&channel) {
            findings
                .violations
                .push(format!("{name} alerted {channel} at {} ms, outside its shift", alert.at));
        }
    }

    let Some((outage, first_alert)) = target.only_outage().zip(run.alerts(target.index).next())
    else {
        return;
    };
    let handover = first_alert.at + shift_ms - (first_alert.at - starts) % shift_ms;
    let deadline = handover + GROUP_UPDATE_MS + run.delivery_delay();
    let is_quiet = run.log.acknowledgements.is_empty() && !run.may_be_suppressed(target, outage);
    if deadline > outage.end || !is_quiet || !run.is_undisturbed(outage) {
        return;
    }

    findings.coverage.handovers += 1;
    let incoming = on_call(handover);
    let times: Vec<i64> = first_alerts
        .filter(|alert| topology.channels[alert.channel] == *incoming)
        .map(|alert| alert.at)
        .collect();
    if !matches!(times[..], [at] if at <= deadline) {
        findings.violations.push(format!(
            "{incoming} took over at {handover} ms, but was first alerted about {name} at {times:?} ms"
        ));
    }
}
