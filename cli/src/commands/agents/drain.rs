//! `hyperverge agents drain` and `hyperverge agents resume`.

use super::list::Filter;
use crate::print;
use crate::resource::Resource;
use crate::session::{client, decode_and_warn, decode_response, not_found};
use anyhow::Result;
use hyperverge_api_types::{Agent, AgentSelection, AgentState};
use serde::de::IgnoredAny;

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
    let response = client.post(&format!("agents/{verb}"), &AgentSelection { ids }).await?;
    for name in names {
        print::line(&format!("{name}: {success_message}"));
    }
    decode_and_warn::<IgnoredAny>(&response).map(drop)
}
