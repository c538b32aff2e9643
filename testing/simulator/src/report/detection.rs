//! Measures how quickly each fault was detected, relative to the ground truth.

use super::Detection;
use crate::control::note::ControlEvent;
use crate::world::World;
use crate::world::topology::MonitorIndex;
use crate::world::truth::{FailureLevel, FaultEffect};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// Maximum number of undetected monitors listed per fault.
const MAX_LISTED_MONITORS: usize = 20;

/// Returns the detection statistics for every target fault.
pub(super) fn measure_all(world: &World) -> Vec<Detection> {
    let changes = verdict_changes(world);
    let effects = world.truth.effects.iter().filter(|effect| !effect.monitors.is_empty());
    effects.map(|effect| measure_fault(world, effect, &changes)).collect()
}

/// Returns each monitor's verdict changes in chronological order.
fn verdict_changes(world: &World) -> BTreeMap<MonitorIndex, Vec<(i64, Verdict)>> {
    let mut changes: BTreeMap<MonitorIndex, Vec<(i64, Verdict)>> = BTreeMap::new();
    for entry in &world.event_log {
        if let ControlEvent::VerdictChanged { monitor, to, .. } = &entry.event {
            changes.entry(*monitor).or_default().push((entry.at, *to));
        }
    }
    changes
}

/// Returns the latest time at which a fault can be detected, allowing for checks still in flight
/// when it ends.
fn detection_cutoff(world: &World, monitor: MonitorIndex, effect: &FaultEffect) -> i64 {
    effect.end_ms + world.topology.monitors[monitor].timeout + 5_000
}

/// Returns `true` if the fault makes the monitor fail in enough regions to count as down.
pub(crate) fn reaches_quorum(world: &World, monitor: MonitorIndex, effect: &FaultEffect) -> bool {
    let config = &world.topology.monitors[monitor];
    let failing_regions =
        config.regions.iter().filter(|region| effect.regions.contains(region)).count();
    failing_regions >= config.quorum && !was_paused_during(world, monitor, effect)
}

/// Returns `true` if the monitor was paused or deleted at any point during the fault.
fn was_paused_during(world: &World, monitor: MonitorIndex, effect: &FaultEffect) -> bool {
    let mut paused_from = None;
    for change in world.scenario.changes.iter().filter(|change| change.monitor == monitor) {
        let is_enabled = change.spec.as_ref().is_some_and(|spec| spec.enabled);
        match (paused_from, is_enabled) {
            (None, false) => paused_from = Some(change.at),
            (Some(from), true) if from < effect.end_ms && change.at > effect.start_ms => {
                return true;
            }
            (Some(_), true) => paused_from = None,
            _ => {}
        }
    }
    paused_from.is_some_and(|from| from < effect.end_ms)
}

fn measure_fault(
    world: &World,
    effect: &FaultEffect,
    changes: &BTreeMap<MonitorIndex, Vec<(i64, Verdict)>>,
) -> Detection {
    let detectable_monitors: Vec<MonitorIndex> = effect
        .monitors
        .iter()
        .copied()
        .filter(|monitor| reaches_quorum(world, *monitor, effect))
        .collect();
    let mut delays = Vec::new();
    let mut missed_monitors = Vec::new();
    for monitor in &detectable_monitors {
        let detected_at = changes.get(monitor).and_then(|changes| {
            let until = detection_cutoff(world, *monitor, effect);
            detection_time(changes, effect, until)
        });
        match detected_at {
            Some(at) => delays.push((at - effect.start_ms).max(0)),
            None => missed_monitors.push(world.topology.monitors[*monitor].name().to_owned()),
        }
    }

    delays.sort_unstable();
    missed_monitors.truncate(MAX_LISTED_MONITORS);
    let median = delays.get(delays.len() / 2).copied();
    let min_max = delays.first().copied().zip(delays.last().copied());
    let (alert_count, first_alert) = count_alerts(world, effect, &detectable_monitors);
    Detection {
        fault: effect.fault_index,
        kind: effect.kind.as_str(),
        failure: effect.failure.as_str(),
        from_ms: effect.start_ms,
        until_ms: effect.end_ms,
        detectable_count: detectable_monitors.len(),
        detected_count: delays.len(),
        missed_monitors,
        verdict_delay_ms: min_max.zip(median).map(|((min, max), median)| [min, median, max]),
        alert_delay_ms: first_alert.map(|(at, group_wait)| at - group_wait - effect.start_ms),
        group_wait_ms: first_alert.map(|(_, group_wait)| group_wait),
        alert_count,
    }
}

/// Returns when the monitor's status first reflected the fault. If the monitor already had that
/// status, returns the fault's start time.
fn detection_time(changes: &[(i64, Verdict)], effect: &FaultEffect, until: i64) -> Option<i64> {
    let matches_fault = |verdict: Verdict| match effect.failure {
        FailureLevel::Down => verdict == Verdict::Down,
        FailureLevel::Degraded => matches!(verdict, Verdict::Down | Verdict::Degraded),
    };
    let previous_change = changes.iter().rfind(|(at, _)| *at < effect.start_ms);
    if previous_change.is_some_and(|(_, verdict)| matches_fault(*verdict)) {
        return Some(effect.start_ms);
    }
    let changes_during_fault =
        changes.iter().filter(|(at, _)| (effect.start_ms..=until).contains(at));
    changes_during_fault.clone().find(|(_, verdict)| matches_fault(*verdict)).map(|(at, _)| *at)
}

/// Returns the number of new-incident alerts for `monitors`, along with when the first was sent and
/// how long it was delayed for grouping.
fn count_alerts(
    world: &World,
    effect: &FaultEffect,
    monitors: &[MonitorIndex],
) -> (usize, Option<(i64, i64)>) {
    let mut count = 0;
    let mut first_alert = None;
    for entry in &world.event_log {
        let ControlEvent::Notified(notice) = &entry.event else { continue };
        let is_opening = notice.kind == NoticeKind::Opened || notice.opening_included;
        let max_delay = world.topology.group_wait_ms + 65_000;
        if !is_opening || !(effect.start_ms..=effect.end_ms + max_delay).contains(&entry.at) {
            continue;
        }

        let is_relevant = notice.members.iter().any(|id| {
            let row = world.control.db.incidents.get(id);
            row.is_some_and(|row| {
                row.subject.0 == SubjectKind::Monitor && monitors.contains(&row.subject.1)
            })
        });
        if is_relevant {
            count += 1;
            first_alert = first_alert.or(Some((entry.at, notice.group_wait_ms)));
        }
    }
    (count, first_alert)
}
