//! Handles the frames that the control plane sends in a session.

use super::drive::Ended;
use super::task::LinkTask;
use super::wires::Wires;
use crate::assignments::store::{self, Life};
use crate::assignments::{Complete, SetError};
use crate::clock;
use crate::engine::Input;
use crate::identity::Enrolled;
use crate::metrics::BURST_FORGED;
use hyperverge_protocol::wire::{
    ControlFrame, Envelope, Refusal, RefusalCode, SetAccepted, agent_frame, control_frame,
};
use hyperverge_protocol::{KEYS_CAPABILITY, LEAVING_CAPABILITY};
use std::sync::Arc;
use tracing::{debug, error, warn};

impl LinkTask {
    pub(super) async fn handle_frame(
        &mut self,
        frame: ControlFrame,
        wires: &mut Wires,
    ) -> Result<(), Ended> {
        let boot_ms = clock::boot_ms();
        match frame.body {
            Some(control_frame::Body::Welcome(welcome)) => {
                let offers = |capability| welcome.capabilities.iter().any(|it| it == capability);
                self.may_leave = offers(LEAVING_CAPABILITY);
                self.may_report_keys = offers(KEYS_CAPABILITY);
                self.session.handle_welcome(&welcome);
                self.report_keys(wires)?;
            }
            Some(control_frame::Body::Addresses(envelope)) => {
                self.handle_addresses(&envelope, wires).await?;
            }
            Some(control_frame::Body::Leaving(reply)) => {
                let _gone = self.leaving.take().map(|asker| asker.send(reply.has_successor));
            }
            Some(control_frame::Body::Heartbeat(reply)) => {
                self.session.handle_heartbeat_reply(&reply);
            }
            Some(control_frame::Body::Acknowledged(ack)) => self.session.handle_acknowledged(&ack),
            Some(control_frame::Body::Refusal(refusal)) => {
                log_refusal(&refusal);
                self.session.handle_rejection(&refusal, boot_ms);
            }
            Some(control_frame::Body::SetManifest(manifest)) => {
                let taken = self.assembler.handle_manifest(manifest);
                self.handle_set(taken, wires).await?;
            }
            Some(control_frame::Body::SetPart(part)) => {
                let taken = self.assembler.handle_part(part);
                self.handle_set(taken, wires).await?;
            }
            Some(control_frame::Body::Burst(envelope)) => self.handle_burst(&envelope).await?,
            Some(control_frame::Body::Trial(envelope)) => {
                match self.assembler.open_trial(&envelope) {
                    Ok(trial) => self.tell(Input::Trial(trial, self.answers.0.clone())).await?,
                    Err(error) => warn!(%error, "refused an order for a trial check"),
                }
            }
            Some(control_frame::Body::Trace(envelope)) => {
                match self.assembler.open_trace(&envelope) {
                    Ok(order) => self.tell(Input::Trace(order, self.answers.0.clone())).await?,
                    Err(error) => warn!(%error, "refused an order for a trace"),
                }
            }
            // Ignore unknown frames, which a newer control plane may send.
            Some(control_frame::Body::Enrolled(_)) | None => {}
        }
        Ok(())
    }

    async fn handle_burst(&self, envelope: &Envelope) -> Result<(), Ended> {
        match self.assembler.open_burst(envelope) {
            Ok(burst) => self.tell(Input::Burst(burst)).await,
            Err(error) => {
                self.metrics.burst_orders_total.with_label_values(&[BURST_FORGED]).inc();
                warn!(%error, "refused an order for confirmation checks");
                Ok(())
            }
        }
    }

    async fn handle_set(
        &mut self,
        taken: Result<Option<Complete>, SetError>,
        wires: &mut Wires,
    ) -> Result<(), Ended> {
        let complete = match taken {
            Ok(Some(complete)) => complete,
            Ok(None) => return Ok(()),
            Err(error) => {
                self.metrics.assignment_sets_refused_total.inc();
                warn!(%error, "assignment set refused");
                return Ok(());
            }
        };
        if let Some(assignment_keys) = complete.keys.clone() {
            self.learn_keys(Enrolled { assignment_keys, ..self.enrolled.clone() }, wires).await?;
        }

        let version = complete.set.version;
        let life = Life::begin(version, self.boot_id, clock::boot_ms());
        let (state_dir, saved_life) = (self.state_dir.clone(), life.clone());
        let saved = tokio::task::spawn_blocking(move || {
            store::save(&state_dir, &complete, &saved_life).map(|()| complete.set)
        });
        match saved.await {
            Ok(Ok(set)) => {
                self.assembler.handle_held(version);
                self.tell(Input::Set(Arc::new(set), life)).await?;
                Ok(wires.post(agent_frame::Body::SetAccepted(SetAccepted { version }))?)
            }
            Ok(Err(error)) => {
                error!(%error, "cannot store the assignment set, so it is not applied until it comes again");
                Ok(())
            }
            Err(_) => Ok(()),
        }
    }
}

/// Logs a rejection. Transient rejections use debug level, because a busy control plane rejects
/// every batch and logs the condition itself.
fn log_refusal(refusal: &Refusal) {
    let (code, message) = (refusal.code().as_str_name(), &refusal.message);
    match refusal.code() {
        RefusalCode::Busy | RefusalCode::WrongNumber => debug!(code, message, "refused"),
        _ => warn!(code, message, "refused"),
    }
}
