//! Flushes all sessions' reports to the database once per second, in a single transaction.
//! In idle mode, ingest stores a heartbeat with the agent's next batch instead.
//!
//! During a large outage a flush can block for seconds, because ingest transactions lock the same
//! agent rows.

use super::endpoint::Gateway;
use super::registry::{EvictionReason, PendingReport};
use crate::limits::GATEWAY_POLL_INTERVAL;
use hyperverge_control_core::ids::AgentSessionId;
use hyperverge_control_services::fault_log::FaultLog;
use hyperverge_control_store::{Store, StoreError, agents, confirmations};
use std::collections::BTreeSet;
use tokio_util::sync::CancellationToken;

/// Flushes reports until `stop` is cancelled, then flushes one final time.
pub(super) async fn run(gateway: &Gateway, stop: CancellationToken) {
    let mut faults = FaultLog::new("heartbeats", "failed to store agent heartbeats; will retry");
    loop {
        let is_final_flush =
            stop.run_until_cancelled(tokio::time::sleep(GATEWAY_POLL_INTERVAL)).await.is_none();
        let pending_reports = gateway.registry.take_reports();
        let result = write_reports(&gateway.shared.store, &pending_reports).await;
        faults.record(&result);
        match result {
            Ok(current_sessions) => {
                gateway.db_health.record_flush();
                for superseded_report in pending_reports
                    .iter()
                    .filter(|report| !current_sessions.contains(&report.session_id))
                {
                    gateway.registry.evict(
                        &superseded_report.agent_id,
                        Some(superseded_report.session_id),
                        EvictionReason::Superseded,
                    );
                }
            }
            Err(_) => gateway.registry.requeue_reports(pending_reports),
        }

        if is_final_flush {
            return;
        }
    }
}

/// Writes the reports and returns the IDs of the sessions that haven't been superseded.
async fn write_reports(
    store: &Store,
    pending_reports: &[PendingReport],
) -> Result<BTreeSet<AgentSessionId>, StoreError> {
    if pending_reports.is_empty() {
        return Ok(BTreeSet::new());
    }

    let mut tx = store.begin_unsynced().await?;
    let now = tx.now().await?;
    let reports: Vec<_> = pending_reports.iter().map(session_report).collect();
    let current_sessions = agents::store_reports(&mut tx, &reports, now).await?;

    // Update confirmation requests after the agent rows. Ingest locks them in the same sequence,
    // which avoids deadlocks.
    for PendingReport { agent_id, organisation_id, report, .. } in pending_reports {
        if let Some(trusted_keys) = &report.trusted_keys {
            agents::set_trusted_keys(&mut tx, agent_id, trusted_keys).await?;
        }
        if !report.sent_confirmations.is_empty() {
            let ids = report.sent_confirmations.clone();
            confirmations::mark_sent(&mut tx, *organisation_id, agent_id, ids, now).await?;
        }
    }

    tx.commit().await?;
    Ok(current_sessions)
}

fn session_report(pending_report: &PendingReport) -> agents::SessionReport<'_> {
    agents::SessionReport {
        agent_id: &pending_report.agent_id,
        session_id: pending_report.session_id,
        wall_skew: pending_report.report.heartbeat_skew,
        accepted_version: pending_report.report.accepted_assignments_version,
    }
}
