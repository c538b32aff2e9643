//! Handles the frames that the control plane sends in a session.

use super::connection::Connection;
use super::drive::CloseReason;
use super::task::LinkTask;
use crate::assignments::store::{self, AssignmentsAge};
use crate::assignments::{AssembledSet, AssignmentSetError};
use crate::clock;
use crate::engine::Input;
use crate::identity::ActiveEnrollment;
use crate::metrics::CONFIRMATION_FORGED;
use hyperverge_protocol::version;
use hyperverge_protocol::wire::{
    ControlFrame, Envelope, Refusal, RefusalCode, SetAccepted, Welcome, agent_frame, control_frame,
};
use std::sync::Arc;
use tracing::{debug, error, warn};

impl LinkTask {
    pub(super) async fn handle_frame(
        &mut self,
        frame: ControlFrame,
        conn: &mut Connection,
    ) -> Result<(), CloseReason> {
        let boot_ms = clock::boot_ms();
        match frame.body {
            Some(control_frame::Body::Welcome(welcome)) => {
                self.handle_welcome(&welcome);
                self.report_keys(conn)?;
            }
            Some(control_frame::Body::Addresses(envelope)) => {
                self.handle_addresses(&envelope, conn).await?;
            }
            Some(control_frame::Body::Leaving(reply)) => {
                let _result =
                    self.handover_reply.take().map(|reply_tx| reply_tx.send(reply.has_successor));
            }
            Some(control_frame::Body::Heartbeat(reply)) => {
                self.session.handle_heartbeat_reply(&reply);
            }
            Some(control_frame::Body::Acknowledged(ack)) => self.session.handle_acknowledged(&ack),
            Some(control_frame::Body::Refusal(rejection)) => {
                log_rejection(&rejection);
                self.session.handle_rejection(&rejection, boot_ms);
            }
            Some(control_frame::Body::SetManifest(manifest)) => {
                let result = self.assembler.handle_manifest(manifest);
                self.handle_assignments(result, conn).await?;
            }
            Some(control_frame::Body::SetPart(part)) => {
                let result = self.assembler.handle_part(part);
                self.handle_assignments(result, conn).await?;
            }
            Some(control_frame::Body::Burst(envelope)) => {
                self.handle_confirmation(&envelope).await?
            }
            Some(control_frame::Body::Trial(envelope)) => {
                match self.assembler.verify_test_run(&envelope) {
                    Ok(test_run) => {
                        self.send_to_engine(Input::TestRun(test_run, self.replies.0.clone()))
                            .await?
                    }
                    Err(error) => warn!(%error, "rejected a monitor test request"),
                }
            }
            Some(control_frame::Body::Trace(envelope)) => {
                match self.assembler.verify_traceroute(&envelope) {
                    Ok(order) => {
                        self.send_to_engine(Input::Traceroute(order, self.replies.0.clone()))
                            .await?
                    }
                    Err(error) => warn!(%error, "rejected a traceroute request"),
                }
            }
            Some(control_frame::Body::FallbackPlan(envelope)) => {
                match self.assembler.verify_fallback_plan(&envelope) {
                    Ok(plan) => self.fallback.apply_plan(plan).await,
                    Err(error) => warn!(%error, "rejected a fallback plan"),
                }
            }
            Some(control_frame::Body::FallbackAcknowledged(ack)) => {
                self.fallback.lock().handle_acknowledged(&ack);
            }
            // Ignore unknown frames, which a newer control plane may send.
            Some(control_frame::Body::Enrolled(_)) | None => {}
        }
        Ok(())
    }

    fn handle_welcome(&mut self, welcome: &Welcome) {
        if version::is_unsupported(&welcome.control_version) {
            error!("{}", version::describe_unsupported_control_plane(&welcome.control_version));
        }
        self.fallback.lock().request_report();
        self.session.handle_welcome(welcome);
    }

    async fn handle_confirmation(&self, envelope: &Envelope) -> Result<(), CloseReason> {
        match self.assembler.verify_confirmation(envelope) {
            Ok(round) => self.send_to_engine(Input::Confirmation(round)).await,
            Err(error) => {
                self.metrics
                    .confirmation_requests_total
                    .with_label_values(&[CONFIRMATION_FORGED])
                    .inc();
                warn!(%error, "rejected a confirmation check request");
                Ok(())
            }
        }
    }

    async fn handle_assignments(
        &mut self,
        result: Result<Option<AssembledSet>, AssignmentSetError>,
        conn: &mut Connection,
    ) -> Result<(), CloseReason> {
        let assembled_set = match result {
            Ok(Some(assembled)) => assembled,
            Ok(None) => return Ok(()),
            Err(error) => {
                self.metrics.assignment_sets_rejected_total.inc();
                warn!(%error, "rejected monitor assignments");
                return Ok(());
            }
        };
        if let Some(assignment_keys) = assembled_set.keys.clone() {
            self.update_trusted_keys(
                ActiveEnrollment { assignment_keys, ..self.enrolment.clone() },
                conn,
            )
            .await?;
        }

        let version = assembled_set.set.version;
        let age = AssignmentsAge::new(version, self.boot_id, clock::boot_ms());
        let state_dir = self.state_dir.clone();
        let saved_age = age.clone();
        let save_task = tokio::task::spawn_blocking(move || {
            store::save(&state_dir, &assembled_set, &saved_age).map(|()| assembled_set.set)
        });
        match save_task.await {
            Ok(Ok(set)) => {
                self.assembler.advance_version(version);
                self.send_to_engine(Input::AssignmentSet(Arc::new(set), age)).await?;
                Ok(conn.send(agent_frame::Body::SetAccepted(SetAccepted { version }))?)
            }
            Ok(Err(error)) => {
                error!(%error, "cannot save the monitor assignments; waiting for the control plane to \
                     resend them");
                Ok(())
            }
            Err(_) => Ok(()),
        }
    }
}

/// Logs a rejection. Transient rejections use debug level, because a busy control plane rejects
/// every batch and logs the condition itself.
fn log_rejection(rejection: &Refusal) {
    let code = rejection.code().as_str_name();
    let message = &rejection.message;
    match rejection.code() {
        RefusalCode::Busy | RefusalCode::WrongNumber => debug!(code, message, "refused"),
        _ => warn!(code, message, "refused"),
    }
}
