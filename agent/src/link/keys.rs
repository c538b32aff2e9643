//! Handles rotation of the control plane's keys and the agent's own key.

use super::drive::Ended;
use super::task::LinkTask;
use super::wires::Wires;
use crate::identity::{self, Enrolled};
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
        let stored = identity::load(&self.state_dir).ok().flatten();
        let stored = stored.filter(|(key, _)| key.agent_id == self.enrolled.agent_id);
        let Some((key, enrolled)) = stored else { return false };

        let has_new_key = key.signing != self.connector.key;
        let is_enrolled_again = !enrolled.has_keys_of(&self.enrolled);
        if has_new_key {
            info!(key = %fingerprint(&key.signing), "this agent has a new key");
            self.connector.key = key.signing;
        }
        if is_enrolled_again {
            info!("this agent was enrolled again");
            self.adopt(enrolled);
        }
        has_new_key || is_enrolled_again
    }

    /// Saves the keys in `updated`, then trusts them and reports them to the control plane.
    ///
    /// The keys must be on disk first, because operators rely on that report to retire old keys.
    pub(super) async fn learn_keys(
        &mut self,
        learned: Enrolled,
        wires: &mut Wires,
    ) -> Result<(), Ended> {
        if learned.has_keys_of(&self.enrolled) || !self.save(&learned).await {
            return Ok(());
        }
        info!("the keys of the control plane have changed");
        self.adopt(learned);
        self.report_keys(wires)
    }

    pub(super) fn report_keys(&self, wires: &mut Wires) -> Result<(), Ended> {
        if self.may_report_keys {
            let keys = self.enrolled.pins.iter().chain(&self.enrolled.assignment_keys);
            let ids = keys.map(|key| Bytes::copy_from_slice(Fingerprint::from_key(key).as_bytes()));
            wires.post(agent_frame::Body::TrustedKeys(TrustedKeys { key_ids: ids.collect() }))?;
        }
        Ok(())
    }

    /// Saves an updated enrolment. Returns `true` on success.
    pub(super) async fn save(&self, changed: &Enrolled) -> bool {
        let (state_dir, before) = (self.state_dir.clone(), self.enrolled.clone());
        let after = changed.clone();
        let saving = move || identity::save_changes(&state_dir, &before, &after);
        let Ok(saved) = tokio::task::spawn_blocking(saving).await else { return false };
        saved.unwrap_or_else(|error| {
            warn!(%error, "cannot store the control plane's addresses and keys");
            false
        })
    }

    /// Switches to the addresses and keys in `enrolment`.
    pub(super) fn adopt(&mut self, enrolled: Enrolled) {
        let transport = self.connector.settings.transport;
        enrolled.addresses.fill(&mut self.routes, enrolled.agent_id, transport);
        self.connector.pins.clone_from(&enrolled.pins);
        self.assembler.trust(enrolled.assignment_keys.clone());
        self.enrolled = enrolled;
    }

    /// Re-signs a spooled batch if it was signed with an older key. The payload is unchanged.
    pub(super) fn with_present_key(&self, stored: Bytes) -> Bytes {
        let key = &self.connector.key;
        match Envelope::decode(stored.clone()) {
            Ok(old) if old.key_id != fingerprint(key).as_bytes()[..] => {
                envelope::seal(Purpose::ResultBatch, old.payload, key).encode_to_vec().into()
            }
            _ => stored,
        }
    }
}
