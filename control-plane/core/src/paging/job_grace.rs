//! Keeps a maintenance window's suppression in force for a job that missed its deadline during the
//! window, until the job's next deadline.

use super::PagingSnapshot;
use crate::heartbeat::{PingHistory, job_status};
use crate::ids::MonitorId;
use crate::incident::Incident;
use crate::notification::suppression::{ActiveSuppression, Suppression, matching_suppression};
use crate::time::Timestamp;
use hyperverge_protocol::probes::heartbeat::FAILED;
use std::collections::BTreeMap;

/// The data needed to extend maintenance windows for heartbeat monitors with pending notifications.
#[derive(Debug, Clone, Default)]
pub struct JobMaintenance {
    /// The maintenance windows that have been active since the earliest of the incidents started.
    pub windows: Vec<Suppression>,
    pub pings: BTreeMap<MonitorId, PingHistory>,
}

impl PagingSnapshot {
    /// Returns the maintenance window that has ended but still suppresses `incident` at `at`.
    pub(super) fn extended_maintenance(
        &self,
        incident: &Incident,
        at: Timestamp,
    ) -> Option<ActiveSuppression> {
        let JobMaintenance { windows, pings } = &self.job_maintenance;
        let pings = pings.get(&incident.monitor_id()?)?;
        let spec = &self.monitor(incident)?.spec;
        let attributes = self.routing_attributes(incident);

        // The pings no longer show the fault once the job has recovered, so use the incident then.
        let fault = job_status(spec, pings, at).fault.filter(|_| incident.resolved_at.is_none());
        let deadline = match fault {
            Some(fault) => fault.since,
            None if incident.cause.as_deref() == Some(FAILED.word) => return None,
            None => incident.started_at,
        };

        let window_at = |at| {
            matching_suppression(windows, &attributes, at).map(|window| (window.until, window))
        };
        let (until, window) = pings.extended_maintenance(spec, deadline, window_at, at)?;
        Some(ActiveSuppression { until, ..window })
    }
}
