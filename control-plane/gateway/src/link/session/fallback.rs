//! Stores an agent's fallback reports. The agent resends a report until it is acknowledged.

use super::{CloseReason, Session};
use crate::limits::FALLBACK_REPORT_TIMEOUT;
use hyperverge_control_base::telemetry;
use hyperverge_control_store::fallback::{messages, plans};
use hyperverge_protocol::fallback::MAX_REPORTED_MESSAGES;
use hyperverge_protocol::wire::{FallbackAcknowledged, FallbackReport, control_frame::Body};
use tracing::{debug, warn};

impl Session<'_> {
    pub(super) async fn handle_fallback_report(
        &mut self,
        mut report: FallbackReport,
    ) -> Result<(), CloseReason> {
        report.messages.truncate(MAX_REPORTED_MESSAGES);
        let agent = &self.admitted_agent.agent;
        let store = &self.gateway.shared.store;
        let version = i64::try_from(report.plan_version).unwrap_or(0);
        let store_report = async {
            // Every session starts with a report, so avoid a write if the agent never had a plan.
            if version == 0
                && !plans::exists(&mut store.read().await?, agent.organisation_id, &agent.id)
                    .await?
            {
                return Ok(());
            }
            let mut tx = store.begin().await?;
            let now = tx.now().await?;
            plans::record_accepted(&mut tx, agent.organisation_id, &agent.id, version).await?;
            // Commit each message separately, so that a report that times out still makes progress.
            for message in &report.messages {
                tx.commit().await?;
                tx = store.begin().await?;
                messages::insert(&mut tx, agent, message, now).await?;
            }
            tx.commit().await
        };

        let result = tokio::time::timeout(FALLBACK_REPORT_TIMEOUT, store_report).await;
        match result {
            Ok(Ok(())) => {
                let message_ids = report.messages.into_iter().map(|message| message.id).collect();
                let ack = FallbackAcknowledged { plan_version: report.plan_version, message_ids };
                self.send.write(Body::FallbackAcknowledged(ack)).await?;
            }
            Ok(Err(error)) => {
                warn!(error = telemetry::error_chain(&error), "cannot store a fallback report")
            }
            Err(_) => debug!("timed out storing a fallback report"),
        }
        Ok(())
    }
}
