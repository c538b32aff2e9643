//! Tests that OAuth 2 tokens fetched by an agent never reach the control plane, even if a target
//! echoes them.

use crate::leaks::{search_answers, search_files, search_notifications, until_notified};
use crate::planted::{PLANTED, secret};
use crate::planting::REGION;
use anyhow::{Result, ensure};
use hyperverge_e2e::{Bed, Setup, targets};
use serde_json::{Value, json};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicUsize, Ordering};

const HERE: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// Token lengths in characters, excluding the serial number prefix.
const LENGTHS: [usize; 3] = [8, 80, 4_000];
/// Statuses that the target returns. HTTP 401 makes the agent fetch a second token within the same
/// check.
const STATUSES: [u16; 2] = [401, 500];
/// Text that the target only sends in front of an echoed token.
const REPEATED: &str = "you sent";

#[tokio::test(flavor = "multi_thread")]
async fn fetched_tokens_are_found_nowhere() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec![REGION], ..Setup::default() }).await?;
    bed.make_channels().await?;
    let provider = targets::replying(HERE, issue_token)?;
    let target = targets::replying(HERE, repeat_token)?;

    let mut monitors = Vec::new();
    for (length, status) in LENGTHS.into_iter().flat_map(|it| STATUSES.map(|status| (it, status))) {
        // The client secret must not contain the canary, or redacting it could also hide a leaked
        // token.
        let auth = json!({ "oauth2": {
            "token_url": format!("http://{provider}/{length}"),
            "client_id": format!("client-{status}"), "client_secret": "made-up",
        } });
        for (kind, mut spec) in specs(target, status) {
            spec["kind"] = json!(kind);
            spec["timeout"] = json!("2s");
            spec["http"] = json!({ "auth": auth });
            let name = format!("{kind}-{length}-{status}");
            let id = bed.make_monitor(&name, "2s", spec).await?;
            monitors.push((name, id));
        }
    }

    until_notified(&bed, &monitors).await?;
    for (name, id) in monitors.iter().filter(|(name, _)| name.starts_with("flow")) {
        let results = bed.client.get_text(&format!("monitors/{id}/results")).await?;
        ensure!(results.contains(REPEATED), "{name} does not quote the target: {results}");
    }

    search_answers(&bed, &[PLANTED]).await?;
    search_files(&bed, &[PLANTED]).await?;
    search_notifications(&bed)?;
    bed.finish().await
}

/// Returns a failing monitor specification for each kind that supports OAuth 2.
fn specs(target: SocketAddr, status: u16) -> [(&'static str, Value); 4] {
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
    static ISSUED: AtomicUsize = AtomicUsize::new(0);
    let number = ISSUED.fetch_add(1, Ordering::Relaxed);
    let token = format!("{number}{}", secret(number_in_path(request).unwrap_or(0)));
    answer(200, &json!({ "access_token": token, "token_type": "Bearer", "expires_in": 3_600 }))
}

/// Responds with the status given in the request path, and echoes the bearer token.
fn repeat_token(request: &str) -> String {
    let token = request.lines().find_map(|line| line.split_once("Bearer "));
    let error = token.map(|(_, token)| format!("{REPEATED} {token}"));
    answer(number_in_path(request).unwrap_or(500), &json!({ "error": error }))
}

fn number_in_path(request: &str) -> Option<usize> {
    request.split(' ').nth(1)?.strip_prefix('/')?.parse().ok()
}

fn answer(status: usize, body: &Value) -> String {
    let body = body.to_string();
    let headers = "Connection: close\r\nContent-Type: application/json";
    format!("HTTP/1.1 {status} Status\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}
