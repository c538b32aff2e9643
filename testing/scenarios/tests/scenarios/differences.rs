//! Tests detecting differences between regions. Incidents describe each region's view, round-robin
//! DNS is ignored, and monitors recover once the regions agree again.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::vantages::{Others, Site, relay};
use hyperverge_e2e::{Bed, Setup, targets};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use std::time::Duration;

const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn a_region_that_sees_something_else_is_found() -> Result<()> {
    let regions = vec!["eu-west", "us-east", "ap-south"];
    // Shorten the grace period, because regions are only compared after it ends.
    let control_plane_env =
        vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s"), ("HYPERVERGE_LIVENESS__GRACE", "5s")];
    let mut bed = Bed::raise(Setup { regions, control_plane_env, ..Setup::default() }).await?;
    bed.make_channels().await?;

    let process = bed.agent("us-east")?.process().and_then(|process| process.id());
    let others = Others::new(vec![process.context("us-east does not run")?]);
    let here = Ipv4Addr::LOCALHOST.into();
    let folder = tempfile::tempdir()?;
    let site = Site::start(folder.path(), here)?;
    let address = relay(others.clone(), site.addresses)?;
    let split = others.clone();
    let zone = targets::name_server_with(here, move |from| {
        let inside = split.have("udp", from.port());
        vec![if inside { Ipv4Addr::new(10, 0, 0, 7) } else { Ipv4Addr::new(192, 0, 2, 7) }]
    })?;
    let mut turn = 0;
    let pool = targets::name_server_with(here, move |_| {
        turn = (turn + 1) % 4;
        vec![Ipv4Addr::new(192, 0, 2, turn), Ipv4Addr::new(192, 0, 2, (turn + 1) % 4)]
    })?;

    let tls = json!({ "ca": site.trusted });
    let page =
        |agree: &str| json!({ "target": format!("https://{address}"), "tls": tls, "agree": agree });
    let name = |server: &str| json!({ "kind": "dns", "target": "shop.example", "dns": { "server": server }, "agree": "answers" });
    let certificate = bed.make_monitor("certificate", "1s", page("certificate")).await?;
    let version = bed.make_monitor("version", "1s", page("http_version")).await?;
    let body = bed.make_monitor("body", "1s", page("body")).await?;
    let answers = bed.make_monitor("answers", "1s", name(&zone.to_string())).await?;
    let in_turn = bed.make_monitor("in-turn", "1s", name(&pool.to_string())).await?;

    for (monitor, reason, theirs, ours) in [
        (&certificate, "certificate_differs", "certificate ", "certificate "),
        (&version, "http_version_differs", "HTTP/1.1", "HTTP/2"),
        (&body, "body_differs", "body with the SHA-256 ", "body with the SHA-256 "),
        (&answers, "answers_differ", "answers 10.0.0.7", "answers 192.0.2.7"),
    ] {
        let is_found = |incident: &hyperverge_cli::client::Incident| incident.verdict == "degraded";
        bed.until_incident(monitor, reason, WITHIN, is_found).await?;
        // Poll, because the incident can open before the third region has reported.
        poll_until("each region says what it sees", WITHIN, async || {
            let shown: Value = bed.client.get(&format!("monitors/{monitor}/regions")).await?;
            let said = |region: &str| {
                let items = shown["items"].as_array().into_iter().flatten();
                let item = items.clone().find(|item| item["region"] == region)?;
                let message = item["message"].as_str()?.to_owned();
                (item["state"] == "degraded" && item["reason"] == reason).then_some(message)
            };
            let [us, eu, ap] = ["us-east", "eu-west", "ap-south"].map(said);
            let is_named = us.as_deref().is_some_and(|text| text.starts_with(theirs))
                && eu.as_deref().is_some_and(|text| text.starts_with(ours))
                && eu == ap
                && us != eu;
            Ok(if is_named { PollStatus::Ready(()) } else { PollStatus::Pending(shown.to_string()) })
        })
        .await?;
    }

    poll_until("the mail says who sees what", WITHIN, async || {
        let mails = format!("{:?}", bed.receiver()?.emails()?);
        let has_all =
            ["differs from region to region", "us-east: degraded, ", "eu-west: degraded, "];
        let is_said = has_all.iter().all(|text| mails.contains(text));
        Ok(if is_said { PollStatus::Ready(()) } else { PollStatus::Pending(mails) })
    })
    .await?;
    ensure!(bed.incidents_of(&in_turn).await?.is_empty(), "names may answer in turn");

    others.join();
    for monitor in [&certificate, &version, &body, &answers] {
        bed.until_up(monitor, 3, WITHIN).await?;
    }
    bed.finish().await
}
