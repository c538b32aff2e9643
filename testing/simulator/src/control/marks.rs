//! Queues requests to recalculate verdict history. Mirrors `control-plane/store/src/record/marks.rs`.

use super::ControlPlane;
use super::database::{Database, OutdatedRow};
use crate::world::topology::MonitorIndex;
use hyperverge_control_core::evaluation::OutdatedHistory;
use hyperverge_control_core::liveness::GatewayRun;
use hyperverge_control_core::record::{RecomputeCause, RecomputeRequest};
use hyperverge_control_core::time::{TimeDelta, Timestamp};

const DEBOUNCE: TimeDelta = TimeDelta::from_secs(3);
/// A request that is due later than this was written before the clock was set back.
const MAX_DELAY: TimeDelta = TimeDelta::from_mins(10);
/// A longer gap in the control plane's presence outdates every monitor's history.
const DOWNTIME_THRESHOLD: TimeDelta = TimeDelta::from_secs(3);

/// Marks a monitor's history as outdated. Unless results were late, the recalculation waits until
/// `not_before`.
pub(super) fn mark_outdated(
    db: &mut Database,
    monitor: MonitorIndex,
    outdated: OutdatedHistory,
    not_before: Option<Timestamp>,
    now: Timestamp,
) {
    let cause =
        if outdated.is_late { RecomputeCause::LateResults } else { RecomputeCause::StateChange };
    let mut request = RecomputeRequest { cause, from: outdated.from, until: now, marked_at: now };
    let mut due_at = not_before.filter(|_| !outdated.is_late).unwrap_or(now).max(now + DEBOUNCE);
    if let Some(existing) = db.outdated_records.lock(&monitor) {
        request.cause = cause.max(existing.request.cause);
        request.from = request.from.min(existing.request.from);
        request.marked_at = existing.request.marked_at;
        due_at = due_at.min(existing.due_at);
    }
    db.outdated_records.put(monitor, OutdatedRow { request, due_at });
}

/// Makes the monitor's recalculation due at once, because a notification is waiting for it.
pub(super) fn prioritise(db: &mut Database, monitor: MonitorIndex) {
    if let Some(row) = db.outdated_records.lock(&monitor).copied() {
        db.outdated_records.put(monitor, OutdatedRow { due_at: Timestamp::UNIX_EPOCH, ..row });
    }
}

/// Returns the start of the monitor's unprocessed late results, if it has any.
pub(super) fn late_from(db: &Database, monitor: MonitorIndex) -> Option<Timestamp> {
    let request = db.outdated_records.get(&monitor)?.request;
    (request.cause == RecomputeCause::LateResults).then_some(request.from)
}

pub(super) fn due_monitors(db: &Database, now: Timestamp) -> impl Iterator<Item = MonitorIndex> {
    let rows = db.outdated_records.iter();
    rows.filter(move |(_, row)| row.due_at <= now || row.due_at > now + MAX_DELAY)
        .map(|(monitor, _)| *monitor)
}

impl ControlPlane {
    /// Records that the control plane is running, and outdates all history after downtime.
    pub(super) fn record_presence(&mut self, now: Timestamp) {
        let db = &mut self.db;
        if let Some(run) = db.presence.last_mut()
            && (now - DOWNTIME_THRESHOLD..=now).contains(&run.heard_at)
        {
            run.heard_at = now;
            return;
        }

        let last_seen_at = db.presence.last().map(|run| run.heard_at).filter(|at| *at < now);
        db.presence.push(GatewayRun { since: now, heard_at: now });
        let Some(last_seen_at) = last_seen_at else { return };

        let monitors = Vec::from_iter(db.monitor_states.iter().map(|(monitor, _)| *monitor));
        for monitor in monitors {
            let existing = db.outdated_records.get(&monitor);
            let from = existing.map_or(last_seen_at, |row| row.request.from.min(last_seen_at));
            db.outdated_records.remove(&monitor);
            mark_outdated(db, monitor, OutdatedHistory { from, is_late: true }, None, now);
        }
        let transaction = db.roll_back();
        db.commit(transaction);
    }
}
