//! `hyperverge agents drain` and `hyperverge agents resume`.

use super::list::Filter;
use crate::print;
use crate::resource::Resource;
use crate::session::{client, decode_response, not_found};
use anyhow::Result;
use hyperverge_api_types::{Agent, AgentSelection, AgentState};
use serde::de::IgnoredAny;
use std::collections::BTreeSet;

/// Selects agents by name or with filters.
#[derive(Debug, clap::Args)]
pub(crate) struct Selection {
    /// Names or IDs.
    #[arg(value_name = "NAME", required_unless_present = "filter", conflicts_with = "filter")]
    names: Vec<String>,
    #[command(flatten)]
    filter: Filter,
}

/// Applies `verb` to all selected agents, or to none if any is unknown.
pub(super) async fn run(selection: Selection, verb: &str, success_message: &str) -> Result<()> {
    let client = client()?;
    let mut names = selection.names;
    let mut ids = Vec::new();
    for name in &names {
        ids.push(Agent::resolve_id(&client, name).await?);
    }
    if names.is_empty() {
        let items = selection.filter.fetch(&client, Some("host".to_owned())).await?;
        let mut agents: Vec<Agent> = decode_response(&items.into())?;
        agents.retain(|agent| agent.state.is(AgentState::Enrolled));
        (names, ids) = agents.into_iter().map(|agent| (agent.host_name, agent.id)).unzip();
    }

    if ids.is_empty() {
        return Err(not_found("no enrolled agent matches the filters").into());
    }
    let selection = AgentSelection { ids };
    let _: IgnoredAny = client.post(&format!("agents/{verb}"), &selection).await?;
    for name in names {
        print::line(&format!("{name}: {success_message}"));
    }

    // The change has succeeded, so a failure to list the agents only costs the warning.
    let items = Filter::default().fetch(&client, None).await.unwrap_or_default();
    let agents: Vec<Agent> = decode_response(&items.into()).unwrap_or_default();
    for region in regions_without_replacement(&agents, &selection.ids) {
        print::stderr_line(&format!(
            "Warning: region {region} has no other agent online, so its monitors can't move. Add \
             or resume an agent there before you stop a draining one."
        ));
    }
    Ok(())
}

/// Returns the regions in which a selected agent is draining, and no agent can take its monitors.
fn regions_without_replacement<'a>(agents: &'a [Agent], ids: &[String]) -> BTreeSet<&'a str> {
    let is_available = |agent: &Agent| {
        let is_connected = agent.last_heartbeat_at.is_some() && agent.lost_at.is_none();
        agent.state.is(AgentState::Enrolled) && is_connected && !agent.draining
    };
    agents
        .iter()
        .filter(|agent| agent.draining && ids.contains(&agent.id))
        .map(|agent| agent.region.as_str())
        .filter(|region| !agents.iter().any(|other| other.region == *region && is_available(other)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn draining_the_last_available_agent_of_a_region_is_reported() {
        let agent = |id: &str, region: &str, draining: bool| -> Agent {
            let at = "2027-01-01T00:00:00Z";
            let fields = json!({ "id": id, "region": region,
                "state": "enrolled", "host_name": id, "version": "0.6.0", "capabilities": [],
                "enrolled_at": at, "last_heartbeat_at": at, "monitors": 0, "draining": draining,
                "ephemeral": false, "key_id": id, "old_keys": false, "status": "online",
                "outdated": false });
            serde_json::from_value(fields).unwrap()
        };
        let agents = [agent("a", "eu", true), agent("b", "us", true), agent("c", "us", false)];
        let ids = ["a", "b"].map(String::from);
        assert_eq!(regions_without_replacement(&agents, &ids), BTreeSet::from(["eu"]));
        assert!(regions_without_replacement(&agents, &ids[1..]).is_empty());
    }
}
