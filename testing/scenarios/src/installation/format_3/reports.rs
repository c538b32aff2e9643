//! Fixtures for two SLOs, a manual uptime correction of each kind, and a report schedule.

use crate::installation::RECOVERED_MONITOR;
use crate::installation::api::{TIMEOUT, list_items};
use crate::{Testbed, clock};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

const SCHEDULE_NAME: &str = "monthly";
const REPORT_RECIPIENT: &str = "reports@example.com";
/// Each correction's kind, reason and start time, in seconds before the recording.
const CORRECTIONS: [(&str, &str, i64); 2] =
    [("outage", "Card payments were declined", 8), ("exclude", "A firewall blocked the checks", 4)];
const CORRECTION_DURATION: SignedDuration = SignedDuration::from_secs(3);

pub(super) async fn create(testbed: &Testbed) -> Result<()> {
    let availability_slo =
        json!({ "name": "checkout-up", "monitors": [RECOVERED_MONITOR], "target": 99.9 });
    let latency_slo = json!({
        "name": "payments-fast", "title": "Payments answer quickly", "labels": { "team": "payments" },
        "target": 99, "latency": "900ms", "window": "month", "time_zone": "Europe/Berlin", "alerts": false,
    });
    for objective in [availability_slo, latency_slo] {
        testbed.client.post::<Value>("objectives", &objective).await?;
    }

    for (kind, reason, secs_ago) in CORRECTIONS {
        let start = clock::now() - SignedDuration::from_secs(secs_ago);
        let correction = json!({
            "kind": kind, "reason": reason, "monitors": [RECOVERED_MONITOR],
            "starts_at": format!("{start:.3}"), "ends_at": format!("{:.3}", start + CORRECTION_DURATION),
        });
        testbed.client.post::<Value>("corrections", &correction).await?;
    }

    let schedule = json!({
        "name": SCHEDULE_NAME, "title": "Acme's services", "to": [REPORT_RECIPIENT], "every": "month",
        "time_zone": "Europe/Berlin", "labels": { "team": "payments" }, "public": true,
    });
    testbed.client.post::<Value>("report-schedules", &schedule).await?;
    Ok(())
}

pub(super) async fn check(testbed: &Testbed, upgraded_at: Timestamp) -> Result<()> {
    wait_for_objective_updates(testbed, upgraded_at).await?;
    check_schedule(testbed).await?;
    check_corrections(testbed).await
}

async fn wait_for_objective_updates(testbed: &Testbed, since: Timestamp) -> Result<()> {
    poll_until("both objectives have a new state", TIMEOUT, async || {
        let objectives = list_items(testbed, "objectives").await?;
        let is_updated = |objective: &&Value| {
            parse_timestamp(&objective["state"]["at"]).is_ok_and(|at| at > since)
        };
        Ok(match objectives.iter().filter(is_updated).count() {
            2 => PollStatus::Ready(()),
            _ => PollStatus::Pending(json!(objectives).to_string()),
        })
    })
    .await
}

/// Triggers a report manually, because the monthly schedule may not be due yet.
async fn check_schedule(testbed: &Testbed) -> Result<()> {
    let path =
        format!("report-schedules/{}", testbed.find_id("report-schedules", SCHEDULE_NAME).await?);
    let correction_path = correct_last_month(testbed).await?;
    testbed.client.post::<Value>(&format!("{path}/send"), &json!({})).await?;
    poll_until("a report arrives", TIMEOUT, async || {
        if testbed.receiver()?.emails()?.iter().any(|email| email.envelope_to == [REPORT_RECIPIENT])
        {
            return Ok(PollStatus::Ready(()));
        }
        Ok(PollStatus::Pending(testbed.client.get_text(&path).await?))
    })
    .await?;
    Ok(testbed.client.delete(&correction_path).await?)
}

/// Gives last month's report a row, because the monitors may be newer and an empty report isn't
/// sent. Returns the correction's path.
async fn correct_last_month(testbed: &Testbed) -> Result<String> {
    let monitors = list_items(testbed, "monitors").await?;
    let monitor = monitors.iter().find(|monitor| monitor["labels"]["team"] == "payments");
    let name = &monitor.context("the payments team has no monitor")?["name"];

    let month_start: Timestamp = clock::now().strftime("%Y-%m-01T00:00:00Z").to_string().parse()?;
    let start = month_start - SignedDuration::from_hours(48);
    let correction = json!({
        "kind": "outage", "reason": "Before monitoring", "monitors": [name],
        "starts_at": format!("{start:.3}"), "ends_at": format!("{:.3}", start + CORRECTION_DURATION),
    });
    let created: Value = testbed.client.post("corrections", &correction).await?;
    Ok(format!("corrections/{}", created["id"].as_str().context("the correction has no ID")?))
}

/// Checks that a report for each corrected period includes the reason and the corrected uptime.
async fn check_corrections(testbed: &Testbed) -> Result<()> {
    let corrections = list_items(testbed, "corrections").await?;
    for (kind, reason, _) in CORRECTIONS {
        let correction = corrections.iter().find(|item| item["kind"] == kind).context(reason)?;
        let from = parse_timestamp(&correction["starts_at"])?;
        let to = parse_timestamp(&correction["ends_at"])?;
        let path = format!("reports?monitor={RECOVERED_MONITOR}&from={from:.3}&to={to:.3}");
        let report: Value = testbed.client.get(&path).await?;
        let uptime = if kind == "outage" { json!(0.0) } else { Value::Null };
        ensure!(report["corrections"][0]["reason"] == reason, "{reason} is missing: {report}");
        ensure!(
            report["total"]["time"].get("uptime") == Some(&uptime),
            "{reason} has no effect: {report}"
        );
    }
    Ok(())
}

fn parse_timestamp(value: &Value) -> Result<Timestamp> {
    Ok(value.as_str().with_context(|| format!("{value} is no time"))?.parse()?)
}
