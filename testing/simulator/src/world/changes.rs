//! Applies a scenario's monitor edits, pauses and deletions.

use super::{Event, World};
use crate::control::Task;

/// Delay before a rejected change is retried, in milliseconds.
const AGAIN_MS: i64 = 1_000;

impl World {
    /// Applies the scenario's change at `index`, or retries later if the API is unavailable.
    pub(super) fn change(&mut self, index: usize) {
        let replica = self.control.pick(self.now).filter(|_| self.control.is_reachable(self.now));

        // Each change creates one revision, so comparing the counts keeps a monitor's changes in
        // order.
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
