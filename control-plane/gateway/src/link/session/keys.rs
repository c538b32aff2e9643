//! Sends the control plane's addresses and keys to the agent, and records which keys the agent
//! trusts.

use super::{CloseReason, Session};
use crate::link::{addresses, agent_keys, refusal};
use hyperverge_control_base::keys::{Fingerprints, KeyKind};
use hyperverge_protocol::identity::{Fingerprint, MAX_KEYS_PER_KIND};
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::wire::TrustedKeys;

impl Session<'_> {
    pub(super) async fn send_addresses(&mut self) -> Result<(), CloseReason> {
        let keys = &self.gateway.shared.keys;
        let settings = self.settings.borrow().clone();
        self.send
            .write(addresses::signed_frame(&settings, keys, &self.admitted_agent.agent.id))
            .await?;
        Ok(())
    }

    /// Handles a change to the control plane's keys.
    ///
    /// An agent that trusts only retired keys is disconnected immediately, so that the operator
    /// sees the problem while still making the change.
    pub(super) async fn handle_key_change(&mut self) -> Result<(), CloseReason> {
        for kind in [KeyKind::Link, KeyKind::Assignment] {
            let key_check =
                agent_keys::require_active_key(&self.gateway.shared.keys, kind, &self.trusted_keys);
            key_check.map_err(CloseReason::Rejected)?;
        }
        self.send_addresses().await
    }

    pub(super) fn handle_trusted_keys(
        &mut self,
        TrustedKeys { key_ids }: &TrustedKeys,
    ) -> Result<(), CloseReason> {
        let ids = key_ids
            .iter()
            .map(|id| Fingerprint::from_bytes(id).ok().map(|fingerprint| fingerprint.to_string()));
        let ids: Option<Fingerprints> = ids.collect();
        let Some(trusted_keys) =
            ids.filter(|_| (2..=2 * MAX_KEYS_PER_KIND).contains(&key_ids.len()))
        else {
            let problem = FieldProblem::new("trusted_keys", "must contain 2 to 8 fingerprints");
            return Err(CloseReason::Rejected(refusal::malformed(&problem)));
        };

        if trusted_keys != self.trusted_keys {
            self.trusted_keys = trusted_keys.clone();
            self.update_report(|report| report.trusted_keys = Some(trusted_keys));
        }
        Ok(())
    }
}
