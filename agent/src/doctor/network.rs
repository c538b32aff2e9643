//! Tests each route to the control plane, and checks that the control plane accepts this agent.

use super::{Finding, Mark, bad, good};
use crate::config::Config;
use crate::identity::Enrolled;
use crate::key::AgentKey;
use crate::link::ask::{ask, with_remedy};
use crate::link::connect::{ConnectError, Connector};
use futures_util::future::join_all;
use hyperverge_agent_core::routes::Route;
use hyperverge_protocol::wire::{RefusalCode, StandingRequest, agent_frame};

const STANDING: &str = "standing";

/// Tests all routes. One working route is enough, so in that case other failures are downgraded to
/// warnings.
pub(super) async fn examine(config: &Config, key: AgentKey, enrolled: &Enrolled) -> Vec<Finding> {
    let routes = enrolled.addresses.routes(enrolled.agent_id, config.link.transport);
    let connector = Connector::new(config, key, enrolled);
    let each = join_all(routes.all().iter().map(|route| try_route(&connector, route))).await;
    let works = each.iter().any(|found| found.iter().all(|finding| finding.mark != Mark::Fail));
    let answers = each.iter().flatten().any(|finding| finding.layer == STANDING);

    let mut findings: Vec<Finding> = Vec::new();
    for mut finding in each.into_iter().flatten() {
        if finding.mark == Mark::Fail && (works || (answers && finding.layer != STANDING)) {
            finding.mark = Mark::Warn;
        }
        if !findings.contains(&finding) {
            findings.push(finding);
        }
    }
    findings
}

async fn try_route(connector: &Connector, route: &Route) -> Vec<Finding> {
    let link = match connector.open(route.clone(), None).await {
        Ok(link) => link,
        Err(error) => return vec![bad(layer(&error), error.to_string())],
    };

    let (address, layer) =
        (route.address(), if route.is_websocket() { "websocket" } else { "udp" });
    let standing = match ask(link, agent_frame::Body::Standing(StandingRequest::default())).await {
        Ok(Ok(enrolled)) => {
            good(STANDING, format!("the control plane accepts it in region {}", enrolled.region))
        }
        Ok(Err(refusal)) if refusal.code() == RefusalCode::Malformed => {
            let says = "this control plane is too old to say whether it accepts the agent";
            Finding { layer: STANDING, mark: Mark::Warn, says: says.to_owned() }
        }
        Ok(Err(refusal)) => bad(STANDING, with_remedy(refusal.code(), &refusal.message)),
        Err(error) => bad(STANDING, format!("{address}: {error}")),
    };
    vec![good(layer, format!("{address} answers with a pinned key")), standing]
}

fn layer(error: &ConnectError) -> &'static str {
    match error {
        _ if error.has_wrong_pin() => "pin",
        ConnectError::Several(all) => all.first().map_or("dns", layer),
        ConnectError::Lookup { .. } | ConnectError::Nothing => "dns",
        ConnectError::Socket(_) | ConnectError::NoAnswer { .. } => "udp",
        ConnectError::WebSocket { .. } => "websocket",
        ConnectError::Proxy(_) => "proxy",
        _ => "handshake",
    }
}
