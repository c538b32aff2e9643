//! Tests each route to the control plane, and checks that the control plane accepts this agent.

use super::{Finding, FindingStatus, fail, pass};
use crate::config::Config;
use crate::identity::ActiveEnrollment;
use crate::key::AgentKey;
use crate::link::connect::{ConnectError, Connector};
use crate::link::request::{describe_rejection, send_request};
use futures_util::future::join_all;
use hyperverge_agent_core::routes::Route;
use hyperverge_protocol::wire::{StandingRequest, agent_frame};

const ENROLMENT_STATUS_LAYER: &str = "standing";

/// Tests all routes. One working route is enough, so in that case other failures are downgraded to
/// warnings.
pub(super) async fn diagnose(
    config: &Config,
    key: AgentKey,
    enrolment: &ActiveEnrollment,
) -> Vec<Finding> {
    let routes = enrolment.addresses.routes(enrolment.agent_id, config.link.transport);
    let connector = Connector::new(config, key, enrolment);
    let findings_by_route =
        join_all(routes.all().iter().map(|route| try_route(&connector, route))).await;
    let any_route_works = findings_by_route.iter().any(|route_findings| {
        route_findings.iter().all(|finding| finding.status != FindingStatus::Fail)
    });
    let any_route_connects =
        findings_by_route.iter().flatten().any(|finding| finding.layer == ENROLMENT_STATUS_LAYER);

    let mut findings: Vec<Finding> = Vec::new();
    for mut finding in findings_by_route.into_iter().flatten() {
        if finding.status == FindingStatus::Fail
            && (any_route_works || (any_route_connects && finding.layer != ENROLMENT_STATUS_LAYER))
        {
            finding.status = FindingStatus::Warn;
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
        Err(error) => return vec![fail(failing_layer(&error), error.to_string())],
    };

    let address = route.address();
    let layer = if route.is_websocket() { "websocket" } else { "udp" };
    let enrolment_finding =
        match send_request(link, agent_frame::Body::Standing(StandingRequest::default())).await {
            Ok(Ok(enrolled)) => pass(
                ENROLMENT_STATUS_LAYER,
                format!("the control plane accepts this agent in region {}", enrolled.region),
            ),
            Ok(Err(rejection)) => fail(
                ENROLMENT_STATUS_LAYER,
                describe_rejection(rejection.code(), &rejection.message),
            ),
            Err(error) => fail(ENROLMENT_STATUS_LAYER, format!("{address}: {error}")),
        };
    vec![pass(layer, format!("connected to {address} and verified its key")), enrolment_finding]
}

fn failing_layer(error: &ConnectError) -> &'static str {
    match error {
        _ if error.has_pin_mismatch() => "pin",
        ConnectError::Multiple(errors) => errors.first().map_or("dns", failing_layer),
        ConnectError::Lookup { .. } | ConnectError::NoAddresses => "dns",
        ConnectError::Socket(_) | ConnectError::NoResponse { .. } => "udp",
        ConnectError::WebSocket { .. } => "websocket",
        ConnectError::Proxy(_) => "proxy",
        _ => "handshake",
    }
}
