//! Tests detecting differences between regions. Incidents describe each region's view, round-robin
//! DNS is ignored, and monitors recover once the regions agree again.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::vantages::{DivergentAgents, Site, start_split_proxy};
use hyperverge_e2e::{Testbed, TestbedConfig, targets};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn detects_differences_between_regions() -> Result<()> {
    let regions = vec!["eu-west", "us-east", "ap-south"];
    // Shorten the grace period, because regions are only compared after it ends.
    let control_plane_env =
        vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s"), ("HYPERVERGE_LIVENESS__GRACE", "5s")];
    let mut testbed =
        Testbed::start(TestbedConfig { regions, control_plane_env, ..TestbedConfig::default() })
            .await?;
    testbed.create_channels().await?;

    let process = testbed.agent("us-east")?.process().and_then(|process| process.id());
    let divergent_agents = DivergentAgents::new(vec![process.context("us-east does not run")?]);
    let localhost = Ipv4Addr::LOCALHOST.into();
    let dir = tempfile::tempdir()?;
    let site = Site::start(dir.path(), localhost)?;
    let address = start_split_proxy(divergent_agents.clone(), site.addresses)?;
    let dns_agents = divergent_agents.clone();
    let split_dns = targets::start_dns_server_with(localhost, move |from| {
        let is_internal = dns_agents.owns_port("udp", from.port());
        vec![if is_internal { Ipv4Addr::new(10, 0, 0, 7) } else { Ipv4Addr::new(192, 0, 2, 7) }]
    })?;
    let mut offset = 0;
    let round_robin_dns = targets::start_dns_server_with(localhost, move |_| {
        offset = (offset + 1) % 4;
        vec![Ipv4Addr::new(192, 0, 2, offset), Ipv4Addr::new(192, 0, 2, (offset + 1) % 4)]
    })?;

    let tls = json!({ "ca": site.certificates_pem });
    let https_spec =
        |agree: &str| json!({ "target": format!("https://{address}"), "tls": tls, "agree": agree });
    let dns_spec = |server: &str| json!({ "kind": "dns", "target": "shop.example", "dns": { "server": server }, "agree": "answers" });
    let certificate =
        testbed.create_monitor("certificate", "1s", https_spec("certificate")).await?;
    let version = testbed.create_monitor("version", "1s", https_spec("http_version")).await?;
    let body = testbed.create_monitor("body", "1s", https_spec("body")).await?;
    let dns_answers =
        testbed.create_monitor("answers", "1s", dns_spec(&split_dns.to_string())).await?;
    let round_robin =
        testbed.create_monitor("in-turn", "1s", dns_spec(&round_robin_dns.to_string())).await?;

    for (monitor, reason, divergent_prefix, majority_prefix) in [
        (&certificate, "certificate_differs", "certificate ", "certificate "),
        (&version, "http_version_differs", "HTTP/1.1", "HTTP/2"),
        (&body, "body_differs", "response body with SHA-256 ", "response body with SHA-256 "),
        (&dns_answers, "answers_differ", "resolves to 10.0.0.7", "resolves to 192.0.2.7"),
    ] {
        let is_degraded =
            |incident: &hyperverge_cli::client::Incident| incident.verdict == "degraded";
        testbed.wait_for_incident(monitor, reason, TIMEOUT, is_degraded).await?;
        wait_for_region_messages(&testbed, monitor, reason, divergent_prefix, majority_prefix)
            .await?;
    }

    poll_until("the mail says who sees what", TIMEOUT, async || {
        let emails = format!("{:?}", testbed.receiver()?.emails()?);
        let expected = ["differs ", "us-east: degraded (", "eu-west: degraded ("];
        let is_complete = expected.iter().all(|text| emails.contains(text));
        Ok(if is_complete { PollStatus::Ready(()) } else { PollStatus::Pending(emails) })
    })
    .await?;
    ensure!(testbed.monitor_incidents(&round_robin).await?.is_empty(), "names may answer in turn");

    check_delayed_alert(&testbed, https_spec("body")).await?;

    check_region_rename(&testbed, &body).await?;

    divergent_agents.converge();
    for monitor in [&certificate, &version, &body, &dns_answers] {
        testbed.wait_until_up(monitor, 3, TIMEOUT).await?;
    }
    testbed.finish().await
}

/// Checks that a mismatch's alert names the region, and doesn't wait for a check to fail once
/// `notify_after` has passed.
async fn check_delayed_alert(testbed: &Testbed, mut spec: Value) -> Result<()> {
    spec["policy"] = json!({ "notify_after": "10s" });
    testbed.create_monitor("rollout", "1s", spec).await?;
    poll_until("the delayed alert is sent", TIMEOUT, async || {
        let emails = format!("{:?}", testbed.receiver()?.emails()?);
        let is_sent = emails.contains("rollout") && emails.contains("body differs in us-east");
        Ok(if is_sent { PollStatus::Ready(()) } else { PollStatus::Pending(emails) })
    })
    .await?;

    let listed: Value = testbed.client.get("region-differences?monitor=rollout").await?;
    let item = &listed["items"][0];
    ensure!(item["kind"] == "mismatch" && item["region"] == "us-east", "{listed}");
    Ok(())
}

/// Checks that the differing region keeps its mismatch when it is renamed.
async fn check_region_rename(testbed: &Testbed, monitor: &str) -> Result<()> {
    let _: Value = testbed.client.patch("regions/us-east", &json!({ "name": "virginia" })).await?;
    let listed: Value = testbed.client.get("region-differences?monitor=body").await?;
    ensure!(listed["items"][0]["region"] == "virginia", "{listed}");

    let _: Value = testbed.client.patch("regions/virginia", &json!({ "name": "us-east" })).await?;
    ensure!(testbed.monitor_incidents(monitor).await?.len() == 1, "the mismatch was reopened");
    Ok(())
}

/// Waits until every region is degraded with `reason`, and only `us-east` has a different message.
async fn wait_for_region_messages(
    testbed: &Testbed,
    monitor: &str,
    reason: &str,
    divergent_prefix: &str,
    majority_prefix: &str,
) -> Result<()> {
    // Poll, because the incident can open before the third region has reported.
    poll_until("each region says what it sees", TIMEOUT, async || {
        let response: Value = testbed.client.get(&format!("monitors/{monitor}/regions")).await?;
        let message_for = |region: &str| {
            let items = response["items"].as_array().into_iter().flatten();
            let item = items.clone().find(|item| item["region"] == region)?;
            let message = item["message"].as_str()?.to_owned();
            (item["state"] == "degraded" && item["reason"] == reason).then_some(message)
        };
        let [us, eu, ap] = ["us-east", "eu-west", "ap-south"].map(message_for);
        let is_described = us.as_deref().is_some_and(|text| text.starts_with(divergent_prefix))
            && eu.as_deref().is_some_and(|text| text.starts_with(majority_prefix))
            && eu == ap
            && us != eu;
        Ok(if is_described {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(response.to_string())
        })
    })
    .await
}
