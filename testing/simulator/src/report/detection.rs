//! Measures how quickly each fault was detected, relative to the ground truth.

use super::Detection;
use crate::control::note::Note;
use crate::world::World;
use crate::world::cast::MonitorIndex;
use crate::world::truth::{Extent, Failure};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::BTreeMap;

/// Maximum number of undetected monitors listed per fault.
const NAMED: usize = 20;

/// Returns the detection statistics for every target fault.
pub(super) fn of(world: &World) -> Vec<Detection> {
    let changes = changes(world);
    let extents = world.truth.extents.iter().filter(|extent| !extent.monitors.is_empty());
    extents.map(|extent| one(world, extent, &changes)).collect()
}

/// Returns each monitor's verdict changes in chronological order.
fn changes(world: &World) -> BTreeMap<MonitorIndex, Vec<(i64, Verdict)>> {
    let mut changes: BTreeMap<MonitorIndex, Vec<(i64, Verdict)>> = BTreeMap::new();
    for line in &world.lines {
        if let Note::Verdict { monitor, to, .. } = &line.note {
            changes.entry(*monitor).or_default().push((line.at, *to));
        }
    }
    changes
}

/// Returns the latest time at which a fault can be detected, allowing for checks still in flight
/// when it ends.
fn late_until(world: &World, monitor: MonitorIndex, extent: &Extent) -> i64 {
    extent.until + world.cast.monitors[monitor].timeout + 5_000
}

/// Returns `true` if the fault makes the monitor fail in a quorum of regions.
pub(crate) fn reaches_quorum(world: &World, monitor: MonitorIndex, extent: &Extent) -> bool {
    let watched = &world.cast.monitors[monitor];
    let failing = watched.seats.iter().filter(|region| extent.regions.contains(region)).count();
    failing >= watched.needed && !is_paused(world, monitor, extent)
}

/// Returns `true` if the monitor was paused or deleted at any point during the fault.
fn is_paused(world: &World, monitor: MonitorIndex, extent: &Extent) -> bool {
    let mut paused_from = None;
    for change in world.scenario.changes.iter().filter(|change| change.monitor == monitor) {
        let runs = change.spec.as_ref().is_some_and(|spec| spec.enabled);
        match (paused_from, runs) {
            (None, false) => paused_from = Some(change.at),
            (Some(from), true) if from < extent.until && change.at > extent.from => return true,
            (Some(_), true) => paused_from = None,
            _ => {}
        }
    }
    paused_from.is_some_and(|from| from < extent.until)
}

fn one(
    world: &World,
    extent: &Extent,
    changes: &BTreeMap<MonitorIndex, Vec<(i64, Verdict)>>,
) -> Detection {
    let reached: Vec<MonitorIndex> =
        extent.monitors.iter().copied().filter(|it| reaches_quorum(world, *it, extent)).collect();
    let mut delays = Vec::new();
    let mut missed = Vec::new();
    for monitor in &reached {
        let known = changes.get(monitor).and_then(|changes| {
            let until = late_until(world, *monitor, extent);
            known_at(changes, extent, until)
        });
        match known {
            Some(at) => delays.push((at - extent.from).max(0)),
            None => missed.push(world.cast.monitors[*monitor].name().to_owned()),
        }
    }

    delays.sort_unstable();
    missed.truncate(NAMED);
    let middle = delays.get(delays.len() / 2).copied();
    let ends = delays.first().copied().zip(delays.last().copied());
    let (pages, first) = pages(world, extent, &reached);
    Detection {
        fault: extent.fault,
        kind: extent.kind.as_str(),
        failure: extent.failure.as_str(),
        from_ms: extent.from,
        until_ms: extent.until,
        reach_quorum: reached.len(),
        detected: delays.len(),
        missed,
        verdict_delay_ms: ends.zip(middle).map(|((least, most), middle)| [least, middle, most]),
        page_delay_ms: first.map(|(at, waited)| at - waited - extent.from),
        group_wait_ms: first.map(|(_, waited)| waited),
        pages,
    }
}

/// Returns when the verdict first matched the fault, or the fault's start time if it already did.
fn known_at(changes: &[(i64, Verdict)], extent: &Extent, until: i64) -> Option<i64> {
    let fits = |verdict: Verdict| match extent.failure {
        Failure::Down => verdict == Verdict::Down,
        Failure::Degraded => matches!(verdict, Verdict::Down | Verdict::Degraded),
    };
    let before = changes.iter().rfind(|(at, _)| *at < extent.from);
    if before.is_some_and(|(_, verdict)| fits(*verdict)) {
        return Some(extent.from);
    }
    let within = changes.iter().filter(|(at, _)| (extent.from..=until).contains(at));
    within.clone().find(|(_, verdict)| fits(*verdict)).map(|(at, _)| *at)
}

/// Returns the number of opening alerts for the affected monitors, and the time and group wait of
/// the first alert.
fn pages(world: &World, extent: &Extent, reached: &[MonitorIndex]) -> (usize, Option<(i64, i64)>) {
    let mut count = 0;
    let mut first = None;
    for line in &world.lines {
        let Note::Notified(notified) = &line.note else { continue };
        let opening = notified.kind == NoticeKind::Opened || notified.opening_included;
        let late = world.cast.group_wait + 65_000;
        if !opening || !(extent.from..=extent.until + late).contains(&line.at) {
            continue;
        }

        let about = notified.members.iter().any(|id| {
            let row = world.control.db.incidents.get(id);
            row.is_some_and(|row| {
                row.subject.0 == SubjectKind::Monitor && reached.contains(&row.subject.1)
            })
        });
        if about {
            count += 1;
            first = first.or(Some((line.at, notified.waited)));
        }
    }
    (count, first)
}
