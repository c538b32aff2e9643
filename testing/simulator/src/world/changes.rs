//! Monitors that somebody edits, pauses or deletes.

use super::{Event, World};
use crate::control::Task;

/// So long somebody waits whose change was refused, ms.
const AGAIN_MS: i64 = 1_000;

impl World {
    /// Carries out the scenario's change of this place, as soon as the API can.
    pub(super) fn change(&mut self, index: usize) {
        let replica = self.control.pick(self.now).filter(|_| self.control.is_reachable(self.now));
        // Every change makes one revision, so this keeps those of a monitor in their order.
        let monitor = self.scenario.changes[index].monitor;
        let earlier = self.scenario.changes[..index].iter().filter(|it| it.monitor == monitor);
        let is_next = earlier.count() < self.control.db.revisions_of(monitor).count();
        let Some(replica) = replica.filter(|_| is_next) else {
            self.queue.push(self.now + AGAIN_MS, Event::Change(index));
            return;
        };
        let change = self.scenario.changes[index].clone();
        let spec = change.spec.as_ref();
        let notes = self.control.change(&self.cast, monitor, spec, self.now);
        self.cast.change(monitor, spec, self.now);
        self.follow(replica, &notes);
        self.note(notes);
        self.hint(replica, Task::Planner);
    }
}
