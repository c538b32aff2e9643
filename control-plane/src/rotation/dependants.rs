//! Finds the agents and enrolment tokens that trust only old keys.

use super::short_fingerprint;
use hyperverge_control_base::keys::{Fingerprints, KeyKind};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::agents::{self, Agent};
use hyperverge_control_store::tokens::{self, EnrollmentToken};
use hyperverge_control_store::{StoreError, Tx, key_fingerprints, organisations};

/// The agents and tokens that would stop working if the old keys were retired.
pub(super) struct OldKeyDependants {
    agents: Vec<Agent>,
    /// Enrolment tokens that are still valid, paired with their organisation IDs.
    tokens: Vec<(OrganisationId, EnrollmentToken)>,
}

impl OldKeyDependants {
    /// Loads the agents and tokens that lack the current key for any of `kinds`.
    pub(super) async fn load(tx: &mut Tx, kinds: &[KeyKind]) -> Result<Self, StoreError> {
        let known_keys = key_fingerprints::list(tx).await?;
        let now = tx.now().await?;
        let lacks_current_key = |trusted_keys: &Fingerprints| {
            trusted_keys.missing_kinds(&known_keys).any(|kind| kinds.contains(&kind))
        };
        let mut agents = agents::list_all_enrolled(tx).await?;
        agents.retain(|agent| lacks_current_key(&agent.trusted_keys));

        let mut tokens = Vec::new();
        for organisation in organisations::list_ids(tx).await? {
            let valid_tokens = tokens::list_usable(tx, organisation, now).await?.into_iter();
            tokens.extend(
                valid_tokens
                    .filter(|token| lacks_current_key(&token.trusted_keys))
                    .map(|token| (organisation, token)),
            );
        }
        Ok(Self { agents, tokens })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.agents.is_empty() && self.tokens.is_empty()
    }

    /// Expires the tokens, because agents enrolled with them wouldn't work.
    pub(super) async fn expire_tokens(&self, tx: &mut Tx) -> Result<(), StoreError> {
        let now = tx.now().await?;
        for (organisation, token) in &self.tokens {
            tokens::expire(tx, *organisation, token.id, now).await?;
        }
        Ok(())
    }

    /// Formats one line per agent and token. Hostnames and versions are escaped because agents
    /// supply them.
    pub(super) fn to_lines(&self) -> impl Iterator<Item = String> {
        let agents = self.agents.iter().map(|agent| {
            let host = agent.host_name.escape_debug();
            let version = agent.version.escape_debug();
            let is_offline = agent.lost_at.is_some() || agent.last_heartbeat_at.is_none();
            let offline_suffix = if is_offline { ", offline" } else { "" };
            let id = short_fingerprint(&agent.id);
            let region = &agent.region;
            format!("  agent {id} on {host} in {region}, version {version}{offline_suffix}")
        });
        let format_token = |(_, token): &(OrganisationId, EnrollmentToken)| {
            format!("  enrolment token {} for {}", token.id, token.region)
        };
        agents.chain(self.tokens.iter().map(format_token))
    }
}
