//! Runs the jobs that heartbeat monitors watch.

use super::{Event, World};
use crate::world::topology::MonitorIndex;

impl World {
    /// Sends the job's ping, unless a fault has stopped the job. Jobs don't retry, so the ping is
    /// lost if the API is unavailable.
    pub(super) fn run_job(&mut self, monitor: MonitorIndex) {
        let config = &self.topology.monitors[monitor];
        self.queue.push(self.now + config.run_interval(), Event::RunJob(monitor));
        if !config.spec.enabled
            || self.truth.active_monitor_faults(monitor, self.now).next().is_some()
        {
            return;
        }

        let Some(replica) = self.pick_api_replica() else { return };
        let events = self.control.record_ping(&self.topology, monitor, self.now);
        self.trigger_follow_up_work(replica, &events);
        self.record_events(events);
    }
}
