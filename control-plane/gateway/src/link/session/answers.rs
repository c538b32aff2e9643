//! Stores the results of test runs and traceroutes. If a result can't be stored, its request times
//! out.

use super::Session;
use hyperverge_control_base::telemetry;
use hyperverge_control_core::ids::{Id, TraceId, TrialId};
use hyperverge_control_core::trace::NetworkPath;
use hyperverge_control_store::{StoreError, traces, trials};
use hyperverge_protocol::wire::{TraceAnswer, TrialAnswer};
use tracing::warn;

impl Session<'_> {
    pub(super) async fn handle_trial_result(&mut self, response: TrialAnswer) {
        let agent = &self.admitted_agent.agent;
        let shared = &self.gateway.shared;
        let Ok(id) = TrialId::from_slice(&response.trial_id) else { return };

        let store_result = async {
            let mut tx = shared.store.begin().await?;
            trials::record_result(&mut tx, agent.organisation_id, &agent.id, id, &response.row)
                .await?;
            if let Some(preview) =
                response.preview.as_ref().filter(|preview| !preview.answers.is_empty())
            {
                let keys = &shared.keys;
                let organisation = agent.organisation_id;
                trials::previews::save(&mut tx, keys, organisation, id, &agent.id, preview).await?;
            }
            tx.commit().await
        };
        log_store_error(id, store_result.await);

        // The agent now has capacity for another test run.
        shared.wake_signals.test_runs.notify_one();
    }

    pub(super) async fn handle_trace_result(&mut self, response: TraceAnswer) {
        let agent = &self.admitted_agent.agent;
        let shared = &self.gateway.shared;
        let Ok(id) = TraceId::from_slice(&response.trace_id) else { return };
        let path = NetworkPath::from_wire(&response);
        let store_result = async {
            let mut tx = shared.store.begin().await?;
            traces::record_result(&mut tx, agent.organisation_id, &agent.id, id, &path).await?;
            tx.commit().await
        };
        log_store_error(id, store_result.await);
        shared.wake_signals.traceroutes.notify_one();
    }
}

fn log_store_error(order: impl Id, result: Result<(), StoreError>) {
    if let Err(error) = result {
        warn!(%order, error = telemetry::error_chain(&error), "failed to store an agent's response");
    }
}
