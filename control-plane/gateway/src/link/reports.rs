//! Flushes all sessions' reports to the database once per second, in a single transaction.
//!
//! During a large outage a flush can block for seconds, because ingest transactions lock the same
//! agent rows.

use super::endpoint::Gateway;
use super::registry::{Ending, Reporter};
use crate::limits::GATEWAY_POLL;
use hyperverge_control_base::telemetry;
use hyperverge_control_core::ids::AgentSessionId;
use hyperverge_control_store::{Store, StoreError, agents, confirmations};
use hyperverge_logging::warn;
use std::collections::BTreeSet;
use tokio_util::sync::CancellationToken;

/// Flushes reports until `stop` is cancelled, then flushes one final time.
pub(super) async fn run(gateway: &Gateway, stop: CancellationToken) {
    let mut is_failing = false;
    loop {
        let is_last = stop.run_until_cancelled(tokio::time::sleep(GATEWAY_POLL)).await.is_none();
        let reporters = gateway.registry.take_reports();
        match write(&gateway.shared.store, &reporters).await {
            Ok(newest) => {
                is_failing = false;
                gateway.contact.note_reports();
                for old in reporters.iter().filter(|it| !newest.contains(&it.session_id)) {
                    gateway.registry.end(&old.agent_id, Some(old.session_id), Ending::Superseded);
                }
            }
            Err(error) => {
                if !std::mem::replace(&mut is_failing, true) {
                    let error = telemetry::error_chain(&error);
                    warn!(error, "the heartbeats of agents wait for the database");
                }
                gateway.registry.return_reports(reporters);
            }
        }

        if is_last {
            return;
        }
    }
}

/// Writes the reports and returns the IDs of the sessions that haven't been superseded.
async fn write(
    store: &Store,
    reporters: &[Reporter],
) -> Result<BTreeSet<AgentSessionId>, StoreError> {
    if reporters.is_empty() {
        return Ok(BTreeSet::new());
    }

    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    let reports: Vec<_> = reporters.iter().map(session_report).collect();
    let newest = agents::store_reports(&mut tx, &reports, now).await?;

    // Lock agents before orders, as ingest does, to avoid deadlocks.
    for Reporter { agent_id, organisation_id, report, .. } in reporters {
        if let Some(trusted) = &report.trusted_keys {
            agents::set_trusted_keys(&mut tx, agent_id, trusted).await?;
        }
        if !report.sent_confirmations.is_empty() {
            let ids = report.sent_confirmations.clone();
            confirmations::mark_sent(&mut tx, *organisation_id, agent_id, ids, now).await?;
        }
    }

    tx.commit().await?;
    Ok(newest)
}

fn session_report(reporter: &Reporter) -> agents::SessionReport<'_> {
    agents::SessionReport {
        agent_id: &reporter.agent_id,
        session_id: reporter.session_id,
        wall_skew: reporter.report.heartbeat_skew_ms,
        accepted_version: reporter.report.accepted_set,
    }
}
