//! Tests that neither the old nor the new value of a named secret appears in the control plane's
//! files, logs, responses or notifications.

use crate::leaks::{
    TIMEOUT, ensure_no_api_leaks, ensure_no_file_leaks, ensure_no_notification_leaks,
    wait_for_alerts,
};
use crate::planted::{CANARY, EchoTargets, canary_secret};
use crate::planting::{
    REGION, create_canary_channels, create_canary_monitors, create_canary_webhook,
    send_test_notification,
};
use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::{Testbed, TestbedConfig, clock};
use serde_json::{Value, json};

const INLINE_SECRET: &str = "entered";
/// Name of the file-backed secret. It is deliberately long, because the Alertmanager fixture uses
/// long secrets as tokens and short ones as passwords.
const FILE_SECRET: &str = "from_a_file_that_the_operator_has_allowed";
/// The prefix of the initial value. Prefixes aren't secret, so monitors can assert on them.
const OLD_PREFIX: &str = "initial";
const NEW_PREFIX: &str = "rotated";
const SETTINGS: [(&str, &str); 2] = [
    ("HYPERVERGE_SECRETS__ALLOW", concat!("file:", env!("CARGO_TARGET_TMPDIR"))),
    ("HYPERVERGE_SECRETS__REFRESH", "1s"),
];

#[tokio::test(flavor = "multi_thread")]
async fn named_secrets_do_not_leak_after_rotation() -> Result<()> {
    let control_plane_env = SETTINGS.into();
    let setup =
        TestbedConfig { regions: vec![REGION], control_plane_env, ..TestbedConfig::default() };
    let testbed = Testbed::start(setup).await?;
    let mut targets = EchoTargets::start()?;
    let file = tempfile::NamedTempFile::new_in(env!("CARGO_TARGET_TMPDIR"))?;
    std::fs::write(&file, secret_value(OLD_PREFIX))?;
    create_secret(&testbed, INLINE_SECRET, "value", json!(secret_value(OLD_PREFIX))).await?;
    create_secret(
        &testbed,
        FILE_SECRET,
        "source",
        json!(format!("file:{}", file.path().display())),
    )
    .await?;
    let key = std::mem::replace(&mut targets.tls["key"], json!(secret_reference("key")));
    create_secret(&testbed, "key", "value", key).await?;

    let references = [INLINE_SECRET, FILE_SECRET].map(secret_reference);
    create_canary_webhook(&testbed, &references[0]).await?;
    let rotation_monitors = create_rotation_monitors(&testbed, &targets).await?;
    let (mut monitors, channels) = tokio::try_join!(
        create_canary_monitors(&testbed, &targets, &references),
        create_canary_channels(&testbed, &targets, &references)
    )?;
    monitors.extend(rotation_monitors.clone());
    wait_for_alerts(&testbed, &monitors).await?;
    ensure_no_api_leaks(&testbed, &[CANARY, &targets.key_line]).await?;

    std::fs::write(&file, secret_value(NEW_PREFIX))?;
    testbed
        .client
        .patch::<Value>(
            &format!("secrets/{INLINE_SECRET}"),
            &json!({ "value": secret_value(NEW_PREFIX) }),
        )
        .await?;
    for (_, id) in &rotation_monitors {
        testbed.wait_until_up(id, 1, TIMEOUT).await?;
    }
    wait_for_new_checks(&testbed, &monitors).await?;
    for channel in &channels {
        send_test_notification(&testbed, channel).await?;
    }

    check_invalid_value_rejected(&testbed).await?;
    ensure_no_api_leaks(&testbed, &[CANARY, &targets.key_line]).await?;
    ensure_no_file_leaks(&testbed, &[CANARY, &targets.key_line]).await?;
    ensure_no_notification_leaks(&testbed)?;
    testbed.finish().await
}

/// Builds a secret value that repeats `prefix` throughout, so that redacting one value can't hide a
/// leak of the other.
fn secret_value(prefix: &str) -> String {
    format!("{prefix}{}", canary_secret(24).replace(CANARY, &format!("{CANARY}{prefix}")))
}

fn secret_reference(name: &str) -> String {
    format!("{{{{secret.{name}}}}}")
}

/// Creates a named secret. `field` is either `value` or `source`.
async fn create_secret(testbed: &Testbed, name: &str, field: &str, content: Value) -> Result<()> {
    let request = json!({ "name": name, "hosts": ["127.0.0.1"], field: content });
    let response: Value = testbed.client.post("secrets", &request).await?;
    ensure!(!response.to_string().contains(CANARY), "{response}");
    Ok(())
}

/// Creates one monitor per secret, which is only up while its target echoes the rotated value.
async fn create_rotation_monitors(
    testbed: &Testbed,
    targets: &EchoTargets,
) -> Result<Vec<(String, String)>> {
    let mut monitors = Vec::new();
    for name in [INLINE_SECRET, FILE_SECRET] {
        let spec = json!({
            "target": format!("http://{}", targets.echo),
            "http": { "auth": { "bearer": secret_reference(name) } },
            "expect": { "status": ["500"], "body": NEW_PREFIX },
        });
        let name = name.replace('_', "-");
        let id = testbed.create_monitor(&name, "2s", spec).await?;
        monitors.push((name, id));
    }
    Ok(monitors)
}

async fn wait_for_new_checks(testbed: &Testbed, monitors: &[(String, String)]) -> Result<()> {
    let now = clock::timestamp();
    for (name, id) in monitors {
        poll_until(&format!("{name} is checked again"), TIMEOUT, async || {
            let latest_results: Value =
                testbed.client.get(&format!("monitors/{id}/results?limit=1")).await?;
            // API timestamps have a fixed width, so they can be compared as strings.
            let is_new =
                latest_results["items"][0]["due_at"].as_str().is_some_and(|due| *due > *now);
            Ok(if is_new {
                PollStatus::Ready(())
            } else {
                PollStatus::Pending(latest_results.to_string())
            })
        })
        .await?;
    }
    Ok(())
}

/// Checks that a value with a line break, which is invalid in a header, is rejected without being
/// quoted in the error.
async fn check_invalid_value_rejected(testbed: &Testbed) -> Result<()> {
    let change = json!({ "value": format!("{CANARY}\n{CANARY}") });
    let response =
        testbed.client.patch::<Value>(&format!("secrets/{INLINE_SECRET}"), &change).await;
    ensure!(response.is_err() && !format!("{response:?}").contains(CANARY), "{response:?}");
    Ok(())
}
