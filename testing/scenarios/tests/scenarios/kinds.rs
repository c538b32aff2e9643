//! Tests each kind of monitor from the API through a real agent, including its verdict and
//! kind-specific details.

use anyhow::{Context, Result, ensure};
use hyperverge_e2e::clock::now;
use hyperverge_e2e::{OWNER_CREDENTIALS, Testbed, TestbedConfig, targets};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use std::time::Duration;

const REGION: &str = "eu-west";
const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn each_monitor_kind_reports_verdict_and_details() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec![REGION], ..TestbedConfig::default() }).await?;
    testbed.create_channels().await?;
    let localhost = Ipv4Addr::LOCALHOST.into();
    let greeting = targets::start_greeting_server(localhost)?;
    let name_server = targets::start_dns_server(localhost)?;

    let http = json!({ "assert": ["response.status == 200 && response.version == \"1.1\""] });
    let http = testbed.create_monitor("page", "1s", http).await?;
    let tcp = json!({
        "kind": "tcp", "target": greeting.to_string(), "tcp": { "steps": [{ "expect": "hello" }] },
    });
    let tcp = testbed.create_monitor("greeting", "1s", tcp).await?;
    let dns = json!({
        "kind": "dns", "target": "service.example",
        "dns": { "record": "A", "server": name_server.to_string() },
        "expect": { "answers": ["192.0.2.7"] },
    });
    let dns = testbed.create_monitor("zone", "1s", dns).await?;
    let ntp = json!({
        "kind": "ntp", "target": targets::start_ntp_server(localhost)?.to_string(),
        "ntp": { "expect": { "offset": "10s" } }, "assert": ["ntp.stratum == 1"],
    });
    let ntp = testbed.create_monitor("clock", "1s", ntp).await?;
    let flow =
        testbed.create_monitor("order", "5s", api_flow_spec(&testbed.control_plane.url())).await?;

    for monitor in [&http, &tcp, &dns, &ntp, &flow] {
        testbed.wait_until_up(monitor, 1, TIMEOUT).await?;
    }
    let details = latest_details(&testbed, &http).await?;
    ensure!(details["http"]["version"] == "1.1", "{details}");
    let details = latest_details(&testbed, &dns).await?;
    ensure!(details["dns"]["answers"] == json!(["192.0.2.7"]), "{details}");
    let details = latest_details(&testbed, &ntp).await?;
    ensure!(details["ntp"]["stratum"] == 1 && details["ntp"]["offset_us"].is_i64(), "{details}");

    let details = latest_details(&testbed, &flow).await?;
    ensure!(details["flow"]["passed"] == 4, "{details}");
    let times = details["flow"]["times"].as_str().context("no times")?;
    ensure!(times.starts_with("sign in ") && times.contains(", delete "), "{times}");
    let stored_monitor =
        testbed.client.get::<Value>(&format!("monitors/{flow}")).await?.to_string();
    ensure!(
        stored_monitor.contains("Bearer {{token}}")
            && !stored_monitor.contains(OWNER_CREDENTIALS.1),
        "{stored_monitor}"
    );

    // The greeting server doesn't support TLS, so this monitor must be down.
    let tls = json!({ "kind": "tls", "target": greeting.to_string() });
    let tls = testbed.create_monitor("certificate", "1s", tls).await?;
    let state = testbed
        .wait_for_regions(&tls, "it is down", TIMEOUT, |state| state.verdict == "down")
        .await?;
    ensure!(state.items[0].reason.as_deref() == Some("tls_handshake"), "{state:?}");
    testbed.finish().await
}

/// Returns a flow that signs in to the API, and then creates, reads and deletes a silence.
fn api_flow_spec(url: &str) -> Value {
    let headers = json!({ "authorization": "Bearer {{token}}" });
    let login =
        json!({ "email": OWNER_CREDENTIALS.0, "password": OWNER_CREDENTIALS.1 }).to_string();
    let silence = json!({
        "comment": "a check", "matchers": { "monitors": ["nobody"] }, "ends_at": (now() + Duration::from_secs(86_400)).to_string(),
    });
    json!({ "kind": "flow", "target": url, "flow": { "steps": [
        { "name": "sign in", "method": "POST", "path": "/auth/login", "body": login,
          "take": { "token": "response.json().access_token" } },
        { "name": "create", "method": "POST", "path": "/api/v1/silences", "headers": headers,
          "body": silence.to_string(), "status": "201", "take": { "id": "response.json().id" } },
        { "name": "read", "path": "/api/v1/silences/{{id}}", "headers": headers,
          "assert": ["response.json().comment == \"a check\""] },
        { "name": "delete", "method": "DELETE", "path": "/api/v1/silences/{{id}}", "headers": headers },
    ] } })
}

/// Fetches the details of the monitor's latest check from the API.
async fn latest_details(testbed: &Testbed, monitor: &str) -> Result<Value> {
    let path = format!("monitors/{monitor}/regions");
    let response: Value = testbed.client.get(&path).await?;
    let details = response.pointer("/items/0/details").context("no details")?;
    Ok(details.clone())
}
