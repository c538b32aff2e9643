//! Adds the last responding traceroute hop to a notification's per-region details.

use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use hyperverge_control_core::paging::AlertMessage;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::trace::is_connect_failure;
use hyperverge_control_store::traces::{self, Trace};
use hyperverge_control_store::{StoreError, Tx};
use std::collections::BTreeMap;

/// Traceroutes for the incidents about to be notified, keyed by incident ID.
#[derive(Default)]
pub(super) struct IncidentTraces(BTreeMap<IncidentId, Vec<Trace>>);

impl IncidentTraces {
    pub(super) async fn load(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        messages: &[AlertMessage],
        now: Timestamp,
    ) -> Result<Self, StoreError> {
        let has_connect_failure = |message: &&AlertMessage| {
            message.notice.regions.iter().any(|region| is_connect_failure(region.reason.as_deref()))
        };
        let ids: Vec<IncidentId> = messages
            .iter()
            .filter(has_connect_failure)
            .map(|message| message.subject_incident_id)
            .collect();
        if ids.is_empty() {
            return Ok(Self::default());
        }
        traces::list_for_incidents(tx, organisation_id, ids, now).await.map(Self)
    }

    /// Appends a summary of the latest traceroute to the message of each region that can't connect.
    pub(super) fn annotate(&self, message: &mut AlertMessage) {
        let Some(traces) = self.0.get(&message.subject_incident_id) else { return };
        for region in &mut message.notice.regions {
            let latest_trace = traces.iter().rfind(|trace| trace.region == region.region);
            if let Some(Trace { path, .. }) = latest_trace
                && let Some(message) = &mut region.message
                && is_connect_failure(region.reason.as_deref())
                && path.last_router().is_some()
            {
                *message = format!("{message}. {}", path.summary());
            }
        }
    }
}
