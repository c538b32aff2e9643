//! Test runs: one-off checks of unsaved monitors, which bypass the schedule and the spool.

use super::{Engine, set};
use crate::assignments::{TestRunRequest, VerifiedAssignment};
use crate::clock::ClockReading;
use crate::rows::{self, Timing};
use crate::runner::{self, Prober};
use bytes::Bytes;
use hyperverge_protocol::wire::{TrialAnswer, agent_frame::Body};
use prost::Message;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tracing::warn;

impl<P: Prober> Engine<P> {
    /// Starts a test run. If too many are already running, the request is dropped and the control
    /// plane reports that it got no response.
    pub(super) fn handle_test_run(
        &mut self,
        test_run: TestRunRequest,
        reply_tx: mpsc::Sender<Body>,
    ) {
        let TestRunRequest { id, region, spec_json, traceparent, expires_ms, preview } = test_run;
        if self.clock.is_synced() && self.now().control_ms >= expires_ms {
            return;
        }
        let Ok(permit) = self.test_run_permits.clone().try_acquire_owned() else {
            warn!(trial = %id, "too many monitor tests are running; dropping this request");
            return;
        };

        let assignment = VerifiedAssignment {
            monitor: id,
            revision: 0,
            anchor_ms: 0,
            first_due_ms: None,
            interval_ms: 1,
            first_slot: 0,
            spec_json,
            traceparent,
        };
        let offset_us = self.clock.offset_us().unwrap_or(0);
        let preview_prober = self.prober.with_previews().filter(|_| preview);
        let prober = preview_prober.map_or_else(|| self.prober.clone(), Arc::new);

        tokio::spawn(async move {
            let _permit = permit;
            let task_prober = prober.clone();
            let region: Arc<str> = region.into();
            let prepared =
                spawn_blocking(move || set::prepare(&*task_prober, &assignment, &region)).await;
            let Ok(set::PreparedCheck { check, .. }) = prepared else { return };

            let to_control_us = |reading: ClockReading| reading.boot_us.saturating_add(offset_us);
            let started_us = to_control_us(ClockReading::now());
            let mut observation = runner::run_check(&*prober, &check, 0, None).await;
            let ended_us = to_control_us(ClockReading::now());

            let due_us = started_us;
            let confirmation = None;
            let timing = Timing {
                monitor: id,
                revision: 0,
                slot: 0,
                due_us,
                confirmation,
                started_us,
                ended_us,
            };
            let trial_id = Bytes::copy_from_slice(id.as_bytes());
            let preview = observation.preview.take().map(|preview| *preview);
            let row =
                rows::build_row(timing, observation, check.trace_seed()).encode_to_vec().into();
            let response = TrialAnswer { trial_id, row, preview };
            // Sending only fails if the agent is shutting down.
            let _result = reply_tx.send(Body::Trial(response)).await;
        });
    }
}
