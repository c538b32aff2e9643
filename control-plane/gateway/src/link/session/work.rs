//! Sends monitor assignments and on-demand requests to the agent.

use super::{CloseReason, Session};
use crate::link::frames::WriteError;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::ConfirmationId;
use hyperverge_control_store::assignments::{self, StoredSet};
use hyperverge_control_store::confirmations::OrderKind;
use hyperverge_logging::debug;
use hyperverge_protocol::frame::FrameError;
use hyperverge_protocol::wire::{Envelope, SetManifest, SetPart, control_frame::Body};
use prost::Message;

impl Session<'_> {
    pub(super) async fn send_latest_set(&mut self) -> Result<(), CloseReason> {
        let agent = &self.admitted.agent;
        let accepted_version = self.set_delivery.accepted_version;
        let keys = &self.gateway.shared.keys;
        let mut tx = self.gateway.shared.store.read().await?;
        let set = assignments::load_set_if_newer(
            &mut tx,
            keys,
            agent.organisation_id,
            &agent.id,
            accepted_version,
        )
        .await?;
        drop(tx);
        let Some(set) = set else {
            self.set_delivery.cancel_pending();
            return Ok(());
        };

        let version = set.version;
        let bytes = set.parts.iter().map(Vec::len).sum();
        for body in frames_for_set(set)? {
            self.send.write(body).await?;
        }

        self.set_delivery.handle_sent(version, bytes, clock::monotonic());
        self.gateway.shared.metrics.link_sets_sent_total.inc();
        debug!(version, bytes, "set sent");
        Ok(())
    }

    pub(super) async fn send_orders(&mut self) -> Result<(), CloseReason> {
        let open_orders = self.signals.orders.borrow_and_update().clone();
        self.sent_orders.retain(|id| open_orders.iter().any(|order| order.id == *id));

        for order in open_orders {
            if self.sent_orders.contains(&order.id) {
                continue;
            }

            let malformed = |_| WriteError::Frame(FrameError::Malformed);
            let envelope = Envelope::decode(order.envelope.as_slice()).map_err(malformed)?;
            self.sent_orders.insert(order.id);
            match order.kind {
                OrderKind::Trial => self.send.write(Body::Trial(envelope)).await?,
                OrderKind::Trace => self.send.write(Body::Trace(envelope)).await?,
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

fn frames_for_set(set: StoredSet) -> Result<Vec<Body>, WriteError> {
    let malformed = |_| WriteError::Frame(FrameError::Malformed);
    let envelope = Envelope::decode(set.envelope.as_slice()).map_err(malformed)?;
    let mut bodies = vec![Body::SetManifest(SetManifest { envelope: Some(envelope) })];
    for (index, payload) in (0u32..).zip(set.parts) {
        let payload = payload.into();
        let version = u64::try_from(set.version).unwrap_or_default();
        bodies.push(Body::SetPart(SetPart { version, index, payload }));
    }
    Ok(bodies)
}
