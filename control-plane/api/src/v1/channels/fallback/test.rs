//! Tests a fallback channel from each online agent in its regions.
//!
//! The request reaches the agents in their plans, so a test exercises the same credentials, egress
//! policy and network path as an alert.

use crate::{Api, Problem};
use hyperverge_api_types::ChannelTestResult;
use hyperverge_control_base::clock;
use hyperverge_control_core::fallback::{TEST_TIMEOUT, TestRequest};
use hyperverge_control_store::agents::AgentState;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::fallback::messages::{self, StoredMessage};
use hyperverge_control_store::fallback::plans::{self, PlanHolder};
use hyperverge_control_store::{Store, fallback};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Maximum number of an organisation's tests within [`TEST_TIMEOUT`], because each one enlarges the
/// agents' plans.
const MAX_RECENT_TESTS: usize = 20;

/// Returns a result for each agent and recipient, or none unless this is an enabled fallback channel.
pub(crate) async fn send_from_agents(
    api: &Api,
    channel: &Channel,
) -> Result<Vec<ChannelTestResult>, Problem> {
    let (Some(settings), None) = (&channel.fallback, &channel.disabled_reason) else {
        return Ok(Vec::new());
    };
    let store = &api.shared.store;
    let mut agents = plans::list_holders(&mut store.read().await?, channel.organisation_id).await?;
    agents.retain(|agent| {
        agent.state == AgentState::Enrolled
            && agent.is_online
            && settings.regions.contains(&agent.region)
    });
    let recipients = channel.config.recipients();
    let reports = run_test(store, channel, agents.len() * recipients.len()).await?;

    let mut results = Vec::new();
    for agent in &agents {
        results.extend(recipients.iter().map(|recipient| ChannelTestResult {
            recipient: recipient.clone(),
            agent: Some(agent.host_name.clone()),
            ..region_result(&agent.region, find_error(agent, recipient, &reports))
        }));
    }
    for region in &settings.regions {
        if !agents.iter().any(|agent| agent.region == *region) {
            results.push(region_result(region, Some("no agent is online in this region")));
        }
    }
    Ok(results)
}

/// Requests a test, and waits for `expected_count` reports or the timeout.
async fn run_test(
    store: &Store,
    channel: &Channel,
    expected_count: usize,
) -> Result<Vec<StoredMessage>, Problem> {
    let organisation = channel.organisation_id;
    let started_at = clock::monotonic();
    let mut tx = store.begin().await?;
    let requested_at = tx.now().await?;
    if fallback::list_tests(&mut tx, organisation, requested_at).await?.len() >= MAX_RECENT_TESTS {
        return Err(Problem::unavailable(
            "too many fallback tests are in progress; try again shortly",
        ));
    }
    let test = TestRequest { id: clock::new_id(), channel_id: channel.id, requested_at };
    fallback::insert_test(&mut tx, organisation, &test).await?;
    tx.commit().await?;

    loop {
        let mut reports =
            messages::list(&mut store.read().await?, organisation, channel.id).await?;
        reports.retain(|message| message.alert_id == test.id);
        if reports.len() >= expected_count || started_at.elapsed() >= TEST_TIMEOUT.to_std() {
            return Ok(reports);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn find_error<'a>(
    agent: &PlanHolder,
    recipient: &str,
    reports: &'a [StoredMessage],
) -> Option<&'a str> {
    match reports.iter().find(|report| report.agent_id == agent.id && report.recipient == recipient)
    {
        Some(report) => report.error.as_deref(),
        None => Some("the agent did not respond in time"),
    }
}

fn region_result(region: &str, error: Option<&str>) -> ChannelTestResult {
    ChannelTestResult {
        recipient: String::new(),
        accepted: error.is_none(),
        error: error.map(str::to_owned),
        blocked_destination: None,
        region: Some(region.to_owned()),
        agent: None,
    }
}
