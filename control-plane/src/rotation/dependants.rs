//! The agents and enrolment tokens that know only old keys.

use super::short;
use hyperverge_control_base::keys::{Fingerprints, KeyKind};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_store::agents::{self, Agent};
use hyperverge_control_store::tokens::{self, EnrollmentToken};
use hyperverge_control_store::{StoreError, Tx, key_fingerprints, organisations};

/// Who stops working when the old keys are retired.
pub(super) struct Dependants {
    agents: Vec<Agent>,
    /// Tokens that can still be used, with their organisations.
    tokens: Vec<(OrganisationId, EnrollmentToken)>,
}

impl Dependants {
    /// Those that lack the current key of one of these kinds.
    pub(super) async fn of(tx: &mut Tx, kinds: &[KeyKind]) -> Result<Self, StoreError> {
        let (known, now) = (key_fingerprints::all(tx).await?, tx.now().await?);
        let lacks = |trusted: &Fingerprints| trusted.lacks(&known).any(|it| kinds.contains(&it));
        let mut agents = agents::all_enrolled(tx).await?;
        agents.retain(|agent| lacks(&agent.trusted_keys));
        let mut tokens = Vec::new();
        for organisation in organisations::ids(tx).await? {
            let open = tokens::open(tx, organisation, now).await?.into_iter();
            tokens.extend(open.filter(|it| lacks(&it.trusted_keys)).map(|it| (organisation, it)));
        }
        Ok(Self { agents, tokens })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.agents.is_empty() && self.tokens.is_empty()
    }

    /// Ends the tokens, because no agent that enrols with them would work.
    pub(super) async fn expire_tokens(&self, tx: &mut Tx) -> Result<(), StoreError> {
        let now = tx.now().await?;
        for (organisation, token) in &self.tokens {
            tokens::expire(tx, *organisation, token.id, now).await?;
        }
        Ok(())
    }

    /// One line for each. Agents choose their host name and version, so these are escaped.
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        let agents = self.agents.iter().map(|agent| {
            let (host, version) = (agent.host_name.escape_debug(), agent.version.escape_debug());
            let is_offline = agent.lost_at.is_some() || agent.last_heartbeat_at.is_none();
            let offline = if is_offline { ", offline" } else { "" };
            let (id, region) = (short(&agent.id), &agent.region);
            format!("  agent {id} on {host} in {region}, version {version}{offline}")
        });
        let token = |(_, it): &(OrganisationId, EnrollmentToken)| {
            format!("  enrolment token {} for {}", it.id, it.region)
        };
        agents.chain(self.tokens.iter().map(token))
    }
}
