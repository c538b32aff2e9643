//! Applies a scenario's monitor edits, pauses, deletions and acknowledgements.

use super::{Event, World};
use crate::control::Task;

/// Delay before a rejected change is retried, in milliseconds.
const RETRY_DELAY_MS: i64 = 1_000;

impl World {
    /// Applies the scenario's change at `index`, or retries later if the API is unavailable.
    pub(super) fn apply_change(&mut self, index: usize) {
        let replica = self.pick_api_replica();

        // Apply a monitor's changes in order. Each change creates one revision, so the revision
        // count shows whether all earlier changes have been applied.
        let monitor = self.scenario.changes[index].monitor;
        let earlier_changes =
            self.scenario.changes[..index].iter().filter(|change| change.monitor == monitor);
        let is_next = earlier_changes.count() < self.control.db.monitor_revisions(monitor).count();
        let Some(replica) = replica.filter(|_| is_next) else {
            self.queue.push(self.now + RETRY_DELAY_MS, Event::Change(index));
            return;
        };

        let change = self.scenario.changes[index].clone();
        let spec = change.spec.as_ref();
        let events = self.control.update_monitor(&self.topology, monitor, spec, self.now);
        self.topology.update_monitor(monitor, spec, self.now);
        self.trigger_follow_up_work(replica, &events);
        self.record_events(events);
        self.wake_task(replica, Task::Planner);
    }

    /// Applies the scenario's acknowledgement at `index`, or retries later if the API is
    /// unavailable.
    pub(super) fn acknowledge(&mut self, index: usize) {
        if self.pick_api_replica().is_none() {
            self.queue.push(self.now + RETRY_DELAY_MS, Event::Acknowledge(index));
            return;
        }
        let acknowledgement = &self.scenario.acknowledgements[index];
        if acknowledgement.silence {
            let silences =
                self.control.build_silences(&self.topology, &acknowledgement.channel, self.now);
            return self.topology.suppressions.extend(silences);
        }
        let events = self.control.acknowledge(&self.topology, acknowledgement, self.now);
        self.record_events(events);
    }

    /// Returns a replica that can serve an API request, if there is one.
    pub(super) fn pick_api_replica(&mut self) -> Option<usize> {
        self.control.pick_replica(self.now).filter(|_| self.control.is_database_reachable(self.now))
    }
}
