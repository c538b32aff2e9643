//! Tests that OAuth 2 tokens fetched by an agent never reach the control plane, even if a target
//! echoes them.

use crate::leaks::{
    ensure_no_api_leaks, ensure_no_file_leaks, ensure_no_notification_leaks, wait_for_alerts,
};
use crate::planted::{CANARY, canary_secret};
use crate::planting::REGION;
use anyhow::{Result, ensure};
use hyperverge_e2e::{Testbed, TestbedConfig, targets};
use serde_json::{Value, json};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// Token lengths in characters, excluding the serial number prefix.
const TOKEN_LENGTHS: [usize; 3] = [8, 80, 4_000];
/// Statuses that the target returns. HTTP 401 makes the agent fetch a second token within the same
/// check.
const STATUSES: [u16; 2] = [401, 500];
/// Text that the target only sends in front of an echoed token.
const ECHO_PREFIX: &str = "you sent";

#[tokio::test(flavor = "multi_thread")]
async fn fetched_oauth_tokens_do_not_leak() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec![REGION], ..TestbedConfig::default() }).await?;
    testbed.create_channels().await?;
    let provider = targets::start_tcp_server(LOCALHOST, issue_token)?;
    let target = targets::start_tcp_server(LOCALHOST, echo_token)?;

    let mut monitors = Vec::new();
    for (length, status) in
        TOKEN_LENGTHS.into_iter().flat_map(|len| STATUSES.map(|status| (len, status)))
    {
        // The client secret must not contain the `CANARY` marker, or redacting the secret could
        // also hide a leaked token.
        let auth = json!({ "oauth2": {
            "token_url": format!("http://{provider}/{length}"),
            "client_id": format!("client-{status}"), "client_secret": "made-up",
        } });
        for (kind, mut spec) in failing_specs(target, status) {
            spec["kind"] = json!(kind);
            spec["timeout"] = json!("2s");
            spec["http"] = json!({ "auth": auth });
            let name = format!("{kind}-{length}-{status}");
            let id = testbed.create_monitor(&name, "2s", spec).await?;
            monitors.push((name, id));
        }
    }

    wait_for_alerts(&testbed, &monitors).await?;
    for (name, id) in monitors.iter().filter(|(name, _)| name.starts_with("flow")) {
        let results = testbed.client.get_text(&format!("monitors/{id}/results")).await?;
        ensure!(results.contains(ECHO_PREFIX), "{name} does not quote the target: {results}");
    }

    ensure_no_api_leaks(&testbed, &[CANARY]).await?;
    ensure_no_file_leaks(&testbed, &[CANARY]).await?;
    ensure_no_notification_leaks(&testbed)?;
    testbed.finish().await
}

/// Returns a failing monitor specification for each kind that supports OAuth 2.
fn failing_specs(target: SocketAddr, status: u16) -> [(&'static str, Value); 4] {
    let step = json!({
        "name": "read", "path": format!("/{status}"), "status": [status.to_string()],
        "assert": ["response.json().error == 'none'"],
    });
    [
        ("http", json!({ "target": format!("http://{target}/{status}") })),
        ("websocket", json!({ "target": format!("ws://{target}/{status}") })),
        ("grpc", json!({ "target": target })),
        ("flow", json!({ "target": format!("http://{target}"), "flow": { "steps": [step] } })),
    ]
}

/// Responds with a new token of the length given in the request path.
fn issue_token(request: &str) -> String {
    static TOKENS_ISSUED: AtomicUsize = AtomicUsize::new(0);
    let number = TOKENS_ISSUED.fetch_add(1, Ordering::Relaxed);
    let token = format!("{number}{}", canary_secret(number_in_path(request).unwrap_or(0)));
    json_response(
        200,
        &json!({ "access_token": token, "token_type": "Bearer", "expires_in": 3_600 }),
    )
}

/// Responds with the status given in the request path, and echoes the bearer token.
fn echo_token(request: &str) -> String {
    let token = request.lines().find_map(|line| line.split_once("Bearer "));
    let error = token.map(|(_, token)| format!("{ECHO_PREFIX} {token}"));
    json_response(number_in_path(request).unwrap_or(500), &json!({ "error": error }))
}

fn number_in_path(request: &str) -> Option<usize> {
    request.split(' ').nth(1)?.strip_prefix('/')?.parse().ok()
}

fn json_response(status: usize, body: &Value) -> String {
    let body = body.to_string();
    let headers = "Connection: close\r\nContent-Type: application/json";
    format!("HTTP/1.1 {status} Status\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}
