//! Fixtures for two SLOs, one correction of each kind and a report schedule.

use crate::installation::OUTAGE;
use crate::installation::api::{WITHIN, items};
use crate::{Bed, clock};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

const SCHEDULE: &str = "monthly";
const READER: &str = "reports@example.com";
/// Each correction's kind, reason and start time, in seconds before the recording.
const CORRECTIONS: [(&str, &str, i64); 2] =
    [("outage", "Card payments were declined", 8), ("exclude", "A firewall blocked the checks", 4)];
const CORRECTED_FOR: SignedDuration = SignedDuration::from_secs(3);

pub(super) async fn make(bed: &Bed) -> Result<()> {
    let available = json!({ "name": "checkout-up", "monitors": [OUTAGE], "target": 99.9 });
    let fast = json!({
        "name": "payments-fast", "title": "Payments answer quickly", "labels": { "team": "payments" },
        "target": 99, "latency": "900ms", "window": "month", "time_zone": "Europe/Berlin", "alerts": false,
    });
    for objective in [available, fast] {
        bed.client.post::<Value>("objectives", &objective).await?;
    }

    for (kind, reason, ago) in CORRECTIONS {
        let start = clock::wall() - SignedDuration::from_secs(ago);
        let correction = json!({
            "kind": kind, "reason": reason, "monitors": [OUTAGE],
            "starts_at": format!("{start:.3}"), "ends_at": format!("{:.3}", start + CORRECTED_FOR),
        });
        bed.client.post::<Value>("corrections", &correction).await?;
    }

    let schedule = json!({
        "name": SCHEDULE, "title": "Acme's services", "to": [READER], "every": "month",
        "time_zone": "Europe/Berlin", "labels": { "team": "payments" }, "public": true,
    });
    bed.client.post::<Value>("report-schedules", &schedule).await?;
    Ok(())
}

pub(super) async fn check(bed: &Bed, upgraded_at: Timestamp) -> Result<()> {
    until_objectives_are_renewed(bed, upgraded_at).await?;
    check_schedule(bed).await?;
    check_corrections(bed).await
}

async fn until_objectives_are_renewed(bed: &Bed, since: Timestamp) -> Result<()> {
    poll_until("both objectives have a new state", WITHIN, async || {
        let objectives = items(bed, "objectives").await?;
        let is_new = |one: &&Value| time(&one["state"]["at"]).is_ok_and(|at| at > since);
        Ok(match objectives.iter().filter(is_new).count() {
            2 => PollStatus::Ready(()),
            _ => PollStatus::Pending(json!(objectives).to_string()),
        })
    })
    .await
}

/// Triggers a report manually, because the monthly schedule may not be due yet.
async fn check_schedule(bed: &Bed) -> Result<()> {
    let path = format!("report-schedules/{}", bed.id_of("report-schedules", SCHEDULE).await?);
    bed.client.post::<Value>(&format!("{path}/send"), &json!({})).await?;
    poll_until("a report arrives", WITHIN, async || {
        if bed.receiver()?.emails()?.iter().any(|mail| mail.envelope_to == [READER]) {
            return Ok(PollStatus::Ready(()));
        }
        Ok(PollStatus::Pending(bed.client.get_text(&path).await?))
    })
    .await
}

/// Checks that a report for each corrected period includes the reason and the corrected uptime.
async fn check_corrections(bed: &Bed) -> Result<()> {
    let corrections = items(bed, "corrections").await?;
    for (kind, reason, _) in CORRECTIONS {
        let correction = corrections.iter().find(|one| one["kind"] == kind).context(reason)?;
        let (from, to) = (time(&correction["starts_at"])?, time(&correction["ends_at"])?);
        let path = format!("reports?monitor={OUTAGE}&from={from:.3}&to={to:.3}");
        let report: Value = bed.client.get(&path).await?;
        let uptime = if kind == "outage" { json!(0.0) } else { Value::Null };
        ensure!(report["corrections"][0]["reason"] == reason, "{reason} is missing: {report}");
        ensure!(
            report["total"]["time"].get("uptime") == Some(&uptime),
            "{reason} has no effect: {report}"
        );
    }
    Ok(())
}

fn time(value: &Value) -> Result<Timestamp> {
    Ok(value.as_str().with_context(|| format!("{value} is no time"))?.parse()?)
}
