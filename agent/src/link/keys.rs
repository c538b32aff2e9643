//! Handles rotation of the control plane's keys and the agent's own key.

use super::connection::Connection;
use super::drive::CloseReason;
use super::task::LinkTask;
use crate::identity::{self, ActiveEnrollment};
use bytes::Bytes;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::identity::{Fingerprint, fingerprint};
use hyperverge_protocol::wire::{Envelope, TrustedKeys, agent_frame};
use prost::Message;
use tracing::{info, warn};

impl LinkTask {
    /// Reloads keys from disk, picking up changes made by `rotate-key` or `enroll`. Returns `true`
    /// if any key changed.
    pub(super) fn reload_keys(&mut self) -> bool {
        let stored_identity = identity::load(&self.state_dir).ok().flatten();
        let stored_identity =
            stored_identity.filter(|(key, _)| key.agent_id == self.enrolment.agent_id);
        let Some((key, enrolment)) = stored_identity else { return false };

        let has_new_key = key.signing_key != self.connector.key;
        let was_reenrolled = !enrolment.has_same_keys(&self.enrolment);
        if has_new_key {
            info!(key = %fingerprint(&key.signing_key), "loaded a new agent key");
            self.connector.key = key.signing_key;
        }
        if was_reenrolled {
            info!("this agent was re-enrolled");
            self.apply_enrolment(enrolment);
        }
        has_new_key || was_reenrolled
    }

    /// Saves the keys in `updated`, then trusts them and reports them to the control plane.
    ///
    /// The keys must be on disk first, because operators rely on that report to retire old keys.
    pub(super) async fn update_trusted_keys(
        &mut self,
        updated: ActiveEnrollment,
        conn: &mut Connection,
    ) -> Result<(), CloseReason> {
        if updated.has_same_keys(&self.enrolment) || !self.save_enrolment(&updated).await {
            return Ok(());
        }
        info!("the control plane's keys have changed");
        self.apply_enrolment(updated);
        self.report_keys(conn)
    }

    pub(super) fn report_keys(&self, conn: &mut Connection) -> Result<(), CloseReason> {
        let keys = self.enrolment.pinned_keys.iter().chain(&self.enrolment.assignment_keys);
        let ids = keys.map(|key| Bytes::copy_from_slice(Fingerprint::from_key(key).as_bytes()));
        Ok(conn.send(agent_frame::Body::TrustedKeys(TrustedKeys { key_ids: ids.collect() }))?)
    }

    /// Saves an updated enrolment. Returns `true` on success.
    pub(super) async fn save_enrolment(&self, updated_enrolment: &ActiveEnrollment) -> bool {
        let state_dir = self.state_dir.clone();
        let old_enrolment = self.enrolment.clone();
        let new_enrolment = updated_enrolment.clone();
        let save = move || identity::save_changes(&state_dir, &old_enrolment, &new_enrolment);
        let Ok(save_result) = tokio::task::spawn_blocking(save).await else { return false };
        save_result.unwrap_or_else(|error| {
            warn!(%error, "cannot save the control plane's addresses and keys");
            false
        })
    }

    /// Switches to the addresses and keys in `enrolment`.
    pub(super) fn apply_enrolment(&mut self, enrolment: ActiveEnrollment) {
        let transport = self.connector.settings.transport;
        enrolment.addresses.update_routes(&mut self.routes, enrolment.agent_id, transport);
        self.connector.pinned_keys.clone_from(&enrolment.pinned_keys);
        self.assembler.set_trusted_keys(enrolment.assignment_keys.clone());
        self.enrolment = enrolment;
    }

    /// Re-signs a spooled batch if it was signed with an older key. The payload is unchanged.
    pub(super) fn sign_with_current_key(&self, encoded_envelope: Bytes) -> Bytes {
        let key = &self.connector.key;
        match Envelope::decode(encoded_envelope.clone()) {
            Ok(old_envelope) if old_envelope.key_id != fingerprint(key).as_bytes()[..] => {
                envelope::seal(Purpose::ResultBatch, old_envelope.payload, key)
                    .encode_to_vec()
                    .into()
            }
            _ => encoded_envelope,
        }
    }
}
