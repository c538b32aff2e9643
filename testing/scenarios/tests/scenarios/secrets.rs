//! Tests that secrets in monitors, channels and target responses never appear in the control
//! plane's files, logs, responses or notifications.

use crate::leaks::{search_answers, search_files, search_notifications, until_notified};
use crate::planted::{PLANTED, Targets, secret};
use crate::planted_answers::plant_answers;
use crate::planting::{REGION, plant_channels, plant_monitors, plant_webhook};
use anyhow::{Context, Result, ensure};
use hyperverge_e2e::{Bed, Setup};
use serde_json::{Value, json};

/// Lengths of the test secrets, in characters.
const LENGTHS: [usize; 3] = [8, 80, 4_000];

#[tokio::test(flavor = "multi_thread")]
async fn planted_secrets_are_found_nowhere() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec![REGION], ..Setup::default() }).await?;
    plant_webhook(&bed, &format!("{PLANTED}-channel")).await?;
    let (targets, secrets) = (Targets::start()?, LENGTHS.map(secret));
    let (mut monitors, _) = tokio::try_join!(
        plant_monitors(&bed, &targets, &secrets),
        plant_channels(&bed, &targets, &secrets)
    )?;
    monitors.extend(plant_answers(&bed).await?);
    let keys = job_keys(&bed).await?;
    until_notified(&bed, &monitors).await?;

    let (_, first) = monitors.first().context("a monitor")?;
    let change = json!({ "http": { "auth": { "bearer": format!("{PLANTED} not a token") } } });
    ensure!(bed.client.patch::<Value>(&format!("monitors/{first}"), &change).await.is_err());
    search_answers(&bed, &[PLANTED, &targets.key_line]).await?;
    bed.client.delete(&format!("monitors/{first}")).await?;
    search_files(&bed, &[PLANTED, &targets.key_line, &keys[0], &keys[1]]).await?;
    search_notifications(&bed)?;
    bed.finish().await
}

/// Creates a heartbeat monitor and rotates its ping key. Returns the old and new keys.
async fn job_keys(bed: &Bed) -> Result<[String; 2]> {
    let job = json!({ "kind": "heartbeat", "target": "a job" });
    let id = bed.make_monitor("job", "1h", job).await?;
    let old: Value = bed.client.get(&format!("monitors/{id}/heartbeat")).await?;
    let new: Value =
        bed.client.post(&format!("monitors/{id}/heartbeat/rotate-key"), &json!({})).await?;
    let key = |job: &Value| Some(job["url"].as_str()?.rsplit_once('/')?.1.to_owned());
    Ok([key(&old).context("the old key")?, key(&new).context("the new key")?])
}
