//! Sends monitor assignments and on-demand requests to the agent.

use super::{CloseReason, Session};
use crate::link::frames::WriteError;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::ConfirmationId;
use hyperverge_control_store::assignments::{self, StoredAssignmentSet};
use hyperverge_control_store::confirmations::OrderKind;
use hyperverge_protocol::frame::FrameError;
use hyperverge_protocol::wire::{Envelope, SetManifest, SetPart, control_frame::Body};
use prost::Message;
use tracing::debug;

impl Session<'_> {
    pub(super) async fn send_latest_set(&mut self) -> Result<(), CloseReason> {
        let agent = &self.admitted_agent.agent;
        let accepted_version = self.set_delivery.accepted_version;
        let keys = &self.gateway.shared.keys;
        let mut tx = self.gateway.shared.store.read().await?;
        let assignment_set = assignments::load_set_if_newer(
            &mut tx,
            keys,
            agent.organisation_id,
            &agent.id,
            accepted_version,
        )
        .await?;
        drop(tx);
        let Some(assignment_set) = assignment_set else {
            self.set_delivery.cancel_pending();
            return Ok(());
        };

        let version = assignment_set.version;
        let bytes = assignment_set.parts.iter().map(Vec::len).sum();
        for body in build_assignment_frames(assignment_set)? {
            self.send.write(body).await?;
        }

        self.set_delivery.handle_sent(version, bytes, clock::monotonic());
        self.gateway.shared.metrics.assignment_updates_sent_total.inc();
        debug!(version, bytes, "assignments sent");
        Ok(())
    }

    pub(super) async fn send_orders(&mut self) -> Result<(), CloseReason> {
        let open_orders = self.signals.orders.borrow_and_update().clone();
        self.sent_orders.retain(|id| open_orders.iter().any(|order| order.id == *id));

        for order in open_orders {
            if self.sent_orders.contains(&order.id) {
                continue;
            }

            let malformed_error = |_| WriteError::Frame(FrameError::Malformed);
            let envelope = Envelope::decode(order.envelope.as_slice()).map_err(malformed_error)?;
            self.sent_orders.insert(order.id);
            match order.kind {
                OrderKind::Trial => self.send.write(Body::Trial(envelope)).await?,
                OrderKind::Trace => self.send.write(Body::Trace(envelope)).await?,
                OrderKind::FallbackPlan => self.send.write(Body::FallbackPlan(envelope)).await?,
                OrderKind::Confirmation => {
                    self.send.write(Body::Burst(envelope)).await?;
                    self.update_report(|report| {
                        report.sent_confirmations.push(ConfirmationId::from_uuid(order.id))
                    });
                    self.gateway.shared.metrics.confirmation_orders_sent_total.inc();
                }
            }
        }
        Ok(())
    }
}

fn build_assignment_frames(assignment_set: StoredAssignmentSet) -> Result<Vec<Body>, WriteError> {
    let malformed_error = |_| WriteError::Frame(FrameError::Malformed);
    let envelope = Envelope::decode(assignment_set.envelope.as_slice()).map_err(malformed_error)?;
    let mut bodies = vec![Body::SetManifest(SetManifest { envelope: Some(envelope) })];
    for (index, payload) in (0u32..).zip(assignment_set.parts) {
        let payload = payload.into();
        let version = u64::try_from(assignment_set.version).unwrap_or_default();
        bodies.push(Body::SetPart(SetPart { version, index, payload }));
    }
    Ok(bodies)
}
