//! Determines which agents would alert each fallback channel if the control plane went down now.

use super::messages::{self, StoredMessage};
use super::plans::{self, PlanHolder, credentials_hash};
use crate::agents::AgentState;
use crate::channels::Channel;
use crate::{StoreError, Tx, params};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::readiness::LOCAL_REGION;
use hyperverge_control_core::time::Timestamp;

/// A fallback channel and the agents of its regions.
#[derive(Debug, Clone)]
pub struct ChannelCoverage {
    pub channel: Channel,
    pub agents: Vec<AgentCoverage>,
    /// Host names of the revoked agents that held the channel's current credentials.
    pub revoked_holders: Vec<String>,
    /// Newest first.
    pub messages: Vec<StoredMessage>,
    /// When the channel's destination or secrets last changed.
    reconfigured_at: Option<Timestamp>,
}

/// An enrolled agent in one of a channel's fallback regions.
#[derive(Debug, Clone)]
pub struct AgentCoverage {
    pub agent: PlanHolder,
    pub readiness: AgentReadiness,
    pub monitor_count: usize,
}

/// Whether an agent can alert a channel.
#[derive(Debug, Clone, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum AgentReadiness {
    Ready,
    /// The agent hasn't accepted the channel's current settings.
    Pending,
    /// The agent's latest message failed with this error.
    Failing(String),
    Offline,
}

impl ChannelCoverage {
    /// Returns `true` if at least one agent is ready to alert the channel.
    pub fn is_working(&self) -> bool {
        self.agents.iter().any(|agent| agent.readiness == AgentReadiness::Ready)
    }

    /// Returns `true` if the only ready agents are in the control plane's own region.
    pub fn is_local_only(&self) -> bool {
        self.is_working() && self.ready_remote_agents().next().is_none()
    }

    /// Returns `true` if a ready agent in another region has reached every recipient since the
    /// channel last changed or started failing.
    pub fn is_tested(&self) -> bool {
        let since = self.reconfigured_at.max(self.channel.failing_since);
        let recipients = self.channel.config.recipients();
        self.ready_remote_agents().any(|agent| {
            recipients.iter().all(|recipient| {
                self.messages
                    .iter()
                    .find(|message| message.agent_id == agent.id && message.recipient == *recipient)
                    .is_some_and(|latest| latest.error.is_none() && Some(latest.sent_at) > since)
            })
        })
    }

    fn ready_remote_agents(&self) -> impl Iterator<Item = &PlanHolder> {
        let ready = self.agents.iter().filter(|entry| entry.readiness == AgentReadiness::Ready);
        ready.map(|entry| &entry.agent).filter(|agent| agent.region != LOCAL_REGION)
    }

    /// Returns the names of the channel's fallback regions.
    pub fn regions(&self) -> &[String] {
        self.channel.fallback.as_ref().map_or(&[], |settings| &settings.regions)
    }

    fn add_agent(&mut self, agent: &PlanHolder) {
        let held = agent.held_channels.iter().find(|held| {
            held.id == self.channel.id && held.credentials_hash == credentials_hash(&self.channel)
        });
        if agent.state == AgentState::Revoked && held.is_some() {
            self.revoked_holders.push(agent.host_name.clone());
        }
        if agent.state != AgentState::Enrolled || !self.regions().contains(&agent.region) {
            return;
        }

        let latest_message = self.messages.iter().find(|message| message.agent_id == agent.id);
        let readiness = if !agent.is_online {
            AgentReadiness::Offline
        } else if held.is_none_or(|held| held.revision != self.channel.revision) {
            AgentReadiness::Pending
        } else {
            let error = latest_message.and_then(|message| message.error.clone());
            error.map_or(AgentReadiness::Ready, AgentReadiness::Failing)
        };
        let monitor_count = held.map_or(0, |held| held.monitor_count);
        self.agents.push(AgentCoverage { agent: agent.clone(), readiness, monitor_count });
    }
}

/// Returns the coverage of each fallback channel, ordered by name.
pub async fn load_coverage(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<ChannelCoverage>, StoreError> {
    const SQL: &str = "SELECT reconfigured_at FROM channels WHERE organisation_id = $1 AND id = $2";
    let holders = plans::list_holders(tx, organisation_id).await?;
    let mut coverages = Vec::new();
    for channel in super::list_channels(tx, organisation_id).await? {
        let messages = messages::list(tx, organisation_id, channel.id).await?;
        let row = tx.fetch_optional(SQL, params![organisation_id, channel.id]).await?;
        let reconfigured_at = row.map_or(Ok(None), |row| row.get("reconfigured_at"))?;
        let mut coverage = ChannelCoverage {
            channel,
            messages,
            reconfigured_at,
            agents: Vec::new(),
            revoked_holders: Vec::new(),
        };
        holders.iter().for_each(|agent| coverage.add_agent(agent));
        coverages.push(coverage);
    }
    Ok(coverages)
}
