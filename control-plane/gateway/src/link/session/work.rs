//! Sends assignment sets and orders to the agent.

use super::{End, Session};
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
    pub(super) async fn send_newest_set(&mut self) -> Result<(), End> {
        let (agent, held) = (&self.admitted.agent, self.sets.held);
        let keys = &self.gateway.shared.keys;
        let mut tx = self.gateway.shared.store.read().await?;
        let set =
            assignments::load_set_if_newer(&mut tx, keys, agent.organisation_id, &agent.id, held).await?;
        drop(tx);
        let Some(set) = set else {
            self.sets.handle_gone();
            return Ok(());
        };

        let (version, bytes) = (set.version, set.parts.iter().map(Vec::len).sum());
        for body in set_frames(set)? {
            self.send.write(body).await?;
        }

        self.sets.handle_sent(version, bytes, clock::monotonic());
        self.gateway.shared.metrics.link_sets_sent_total.inc();
        debug!(version, bytes, "set sent");
        Ok(())
    }

    pub(super) async fn send_orders(&mut self) -> Result<(), End> {
        let open = self.line.orders.borrow_and_update().clone();
        self.sent_orders.retain(|id| open.iter().any(|order| order.id == *id));

        for order in open {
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
                    self.note(|report| {
                        report.sent_confirmations.push(ConfirmationId::from_uuid(order.id))
                    });
                    self.gateway.shared.metrics.confirmation_orders_sent_total.inc();
                }
            }
        }
        Ok(())
    }
}

fn set_frames(set: StoredSet) -> Result<Vec<Body>, WriteError> {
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
