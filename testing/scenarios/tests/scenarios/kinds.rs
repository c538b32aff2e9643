//! Tests each kind of monitor from the API through a real agent, including its verdict and
//! kind-specific details.

use anyhow::{Context, Result, ensure};
use hyperverge_e2e::clock::wall;
use hyperverge_e2e::{Bed, OWNER, Setup, targets};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use std::time::Duration;

const REGION: &str = "eu-west";
const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_is_probed_judged_and_shown() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec![REGION], ..Setup::default() }).await?;
    bed.make_channels().await?;
    let here = Ipv4Addr::LOCALHOST.into();
    let (greeting, name_server) = (targets::greeting(here)?, targets::name_server(here)?);

    let http = json!({ "assert": ["response.status == 200 && response.version == \"1.1\""] });
    let http = bed.make_monitor("page", "1s", http).await?;
    let tcp = json!({
        "kind": "tcp", "target": greeting.to_string(), "tcp": { "steps": [{ "expect": "hello" }] },
    });
    let tcp = bed.make_monitor("greeting", "1s", tcp).await?;
    let dns = json!({
        "kind": "dns", "target": "service.example",
        "dns": { "record": "A", "server": name_server.to_string() },
        "expect": { "answers": ["192.0.2.7"] },
    });
    let dns = bed.make_monitor("zone", "1s", dns).await?;
    let ntp = json!({
        "kind": "ntp", "target": targets::time_server(here)?.to_string(),
        "ntp": { "expect": { "offset": "10s" } }, "assert": ["ntp.stratum == 1"],
    });
    let ntp = bed.make_monitor("clock", "1s", ntp).await?;
    let flow = bed.make_monitor("order", "5s", over_the_api(&bed.control_plane.url())).await?;

    for monitor in [&http, &tcp, &dns, &ntp, &flow] {
        bed.until_up(monitor, 1, WITHIN).await?;
    }
    let details = shown(&bed, &http).await?;
    ensure!(details["http"]["version"] == "1.1", "{details}");
    let details = shown(&bed, &dns).await?;
    ensure!(details["dns"]["answers"] == json!(["192.0.2.7"]), "{details}");
    let details = shown(&bed, &ntp).await?;
    ensure!(details["ntp"]["stratum"] == 1 && details["ntp"]["offset_us"].is_i64(), "{details}");

    let details = shown(&bed, &flow).await?;
    ensure!(details["flow"]["passed"] == 4, "{details}");
    let times = details["flow"]["times"].as_str().context("no times")?;
    ensure!(times.starts_with("sign in ") && times.contains(", delete "), "{times}");
    let stored = bed.client.get::<Value>(&format!("monitors/{flow}")).await?.to_string();
    ensure!(stored.contains("Bearer {{token}}") && !stored.contains(OWNER.1), "{stored}");

    // The greeting server doesn't support TLS, so this monitor must be down.
    let tls = json!({ "kind": "tls", "target": greeting.to_string() });
    let tls = bed.make_monitor("certificate", "1s", tls).await?;
    let seen = bed.until_regions(&tls, "it is down", WITHIN, |seen| seen.verdict == "down").await?;
    ensure!(seen.items[0].reason.as_deref() == Some("tls_handshake"), "{seen:?}");
    bed.finish().await
}

/// Returns a flow that signs in to the API, and then creates, reads and deletes a silence.
fn over_the_api(url: &str) -> Value {
    let headers = json!({ "authorization": "Bearer {{token}}" });
    let login = json!({ "email": OWNER.0, "password": OWNER.1 }).to_string();
    let silence = json!({
        "comment": "a check", "matchers": { "monitors": ["nobody"] }, "ends_at": (wall() + Duration::from_secs(86_400)).to_string(),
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
async fn shown(bed: &Bed, monitor: &str) -> Result<Value> {
    let path = format!("monitors/{monitor}/regions");
    let answer: Value = bed.client.get(&path).await?;
    let details = answer.pointer("/items/0/details").context("no details")?;
    Ok(details.clone())
}
