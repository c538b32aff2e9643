//! Tests that secrets in monitors, channels and target responses never appear in the control
//! plane's files, logs, responses or notifications.

use crate::leaks::{
    ensure_no_api_leaks, ensure_no_file_leaks, ensure_no_notification_leaks, wait_for_alerts,
};
use crate::planted::{CANARY, EchoTargets, canary_secret};
use crate::planted_answers::create_response_canary_monitors;
use crate::planting::{
    REGION, create_canary_channels, create_canary_monitors, create_canary_webhook,
};
use anyhow::{Context, Result, ensure};
use hyperverge_e2e::{Testbed, TestbedConfig};
use serde_json::{Value, json};

/// Lengths of the test secrets, in characters.
const SECRET_LENGTHS: [usize; 3] = [8, 80, 4_000];

#[tokio::test(flavor = "multi_thread")]
async fn canary_secrets_do_not_leak() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec![REGION], ..TestbedConfig::default() }).await?;
    create_canary_webhook(&testbed, &format!("{CANARY}-channel")).await?;
    let targets = EchoTargets::start()?;
    let secrets = SECRET_LENGTHS.map(canary_secret);
    let (mut monitors, _) = tokio::try_join!(
        create_canary_monitors(&testbed, &targets, &secrets),
        create_canary_channels(&testbed, &targets, &secrets)
    )?;
    monitors.extend(create_response_canary_monitors(&testbed).await?);
    let keys = create_and_rotate_ping_key(&testbed).await?;
    wait_for_alerts(&testbed, &monitors).await?;

    let (_, monitor_id) = monitors.first().context("a monitor")?;
    let change = json!({ "http": { "auth": { "bearer": format!("{CANARY} not a token") } } });
    ensure!(
        testbed.client.patch::<Value>(&format!("monitors/{monitor_id}"), &change).await.is_err()
    );
    ensure_no_api_leaks(&testbed, &[CANARY, &targets.key_line]).await?;
    testbed.client.delete(&format!("monitors/{monitor_id}")).await?;
    ensure_no_file_leaks(&testbed, &[CANARY, &targets.key_line, &keys[0], &keys[1]]).await?;
    ensure_no_notification_leaks(&testbed)?;
    testbed.finish().await
}

/// Creates a heartbeat monitor and rotates its ping key. Returns the old and new keys.
async fn create_and_rotate_ping_key(testbed: &Testbed) -> Result<[String; 2]> {
    let job = json!({ "kind": "heartbeat", "target": "a job" });
    let id = testbed.create_monitor("job", "1h", job).await?;
    let old: Value = testbed.client.get(&format!("monitors/{id}/heartbeat")).await?;
    let new: Value =
        testbed.client.post(&format!("monitors/{id}/heartbeat/rotate-key"), &json!({})).await?;
    let key = |job: &Value| Some(job["url"].as_str()?.rsplit_once('/')?.1.to_owned());
    Ok([key(&old).context("the old key")?, key(&new).context("the new key")?])
}
