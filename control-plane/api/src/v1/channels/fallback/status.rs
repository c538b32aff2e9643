//! `GET /fallback`.

use crate::caller::Viewer;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_store::fallback::{self, AgentCoverage, AgentReadiness, ChannelCoverage};

/// Maximum number of messages listed for each channel.
const MAX_LISTED_MESSAGES: usize = 20;

/// Shows which agents would alert each fallback channel if the control plane went down, and the
/// messages that they have sent.
#[utoipa::path(get, path = "/fallback", tag = "notification", operation_id = "get_fallback_status",
    responses((status = 200, body = types::FallbackStatus)))]
pub(crate) async fn status(
    State(api): State<Api>,
    Viewer(caller): Viewer,
) -> Result<Json<types::FallbackStatus>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let coverages = fallback::load_coverage(&mut tx, caller.organisation).await?;
    Ok(Json(types::FallbackStatus { channels: coverages.into_iter().map(to_response).collect() }))
}

fn to_response(coverage: ChannelCoverage) -> types::FallbackChannel {
    let working = coverage.is_working();
    let warnings = list_warnings(&coverage);
    let agents = coverage.agents.into_iter().map(|entry| types::FallbackAgent {
        id: entry.agent.id,
        host_name: entry.agent.host_name,
        region: entry.agent.region,
        state: <&str>::from(entry.readiness).to_owned(),
        monitors: entry.monitor_count,
    });
    let messages = coverage.messages.into_iter().map(|message| types::FallbackMessage {
        id: message.id,
        agent_id: message.agent_id,
        region: message.region,
        kind: message.kind,
        sent_at: message.sent_at.into(),
        title: message.title,
        text: message.text,
        error: message.error,
    });
    types::FallbackChannel {
        id: coverage.channel.id.as_uuid(),
        name: coverage.channel.name,
        working,
        warnings,
        agents: agents.collect(),
        messages: messages.take(MAX_LISTED_MESSAGES).collect(),
    }
}

fn list_warnings(coverage: &ChannelCoverage) -> Vec<String> {
    let mut warnings = Vec::new();
    for host in &coverage.revoked_holders {
        warnings.push(format!(
            "Revoked agent {host} held this channel's credentials. Rotate its token, URL or \
             signing secret."
        ));
    }
    if coverage.channel.disabled_reason.is_some() {
        warnings.push("The channel is disabled. Enable it to receive fallback alerts.".to_owned());
        return warnings;
    }

    for region in coverage.regions() {
        let mut agents = coverage.agents.iter().map(|entry| &entry.agent);
        if !agents.any(|agent| agent.region == *region && agent.is_online) {
            warnings.push(format!(
                "{region} has no agent online. Start one, or choose another region."
            ));
        }
    }
    warnings.extend(coverage.agents.iter().filter_map(agent_warning));
    if coverage.is_local_only() {
        let warning = "Only the local region can alert this channel, and it goes down with the \
            control plane's host. Add a fallback region at another site.";
        warnings.push(warning.to_owned());
    }
    let reports_all =
        coverage.channel.fallback.as_ref().is_some_and(|settings| settings.all_monitors);
    if coverage.is_working()
        && !reports_all
        && coverage.agents.iter().all(|agent| agent.monitor_count == 0)
    {
        let warning = "No monitors are routed to this channel, so its alerts won't say what is \
            failing. Set it to report all monitors.";
        warnings.push(warning.to_owned());
    }
    warnings
}

fn agent_warning(AgentCoverage { agent, readiness, .. }: &AgentCoverage) -> Option<String> {
    let AgentReadiness::Failing(error) = readiness else { return None };
    Some(format!(
        "Agent {} in {} could not send its last message: {error}. Fix this, then send a test.",
        agent.host_name, agent.region
    ))
}
