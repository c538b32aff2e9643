//! Tests that neither the old nor the new value of a named secret appears in the control plane's
//! files, logs, responses or notifications.

use crate::leaks::{WITHIN, search_answers, search_files, search_notifications, until_notified};
use crate::planted::{PLANTED, Targets, secret};
use crate::planting::{REGION, plant_channels, plant_monitors, plant_webhook, send_test};
use anyhow::{Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::{Bed, Setup, clock};
use serde_json::{Value, json};

const ENTERED: &str = "entered";
/// This name is long enough that the Alertmanager channel uses the secret as a token rather than a
/// password.
const FROM_FILE: &str = "from_a_file_that_the_operator_has_allowed";
/// The prefix of the initial value. Prefixes aren't secret, so monitors can assert on them.
const OLD: &str = "initial";
const NEW: &str = "rotated";
const SETTINGS: [(&str, &str); 2] = [
    ("HYPERVERGE_SECRETS__ALLOW", concat!("file:", env!("CARGO_TARGET_TMPDIR"))),
    ("HYPERVERGE_SECRETS__REFRESH", "1s"),
];

#[tokio::test(flavor = "multi_thread")]
async fn named_secrets_are_found_nowhere_after_a_rotation() -> Result<()> {
    let control_plane_env = SETTINGS.into();
    let setup = Setup { regions: vec![REGION], control_plane_env, ..Setup::default() };
    let (bed, mut targets) = (Bed::raise(setup).await?, Targets::start()?);
    let file = tempfile::NamedTempFile::new_in(env!("CARGO_TARGET_TMPDIR"))?;
    std::fs::write(&file, value(OLD))?;
    create(&bed, ENTERED, "value", json!(value(OLD))).await?;
    create(&bed, FROM_FILE, "source", json!(format!("file:{}", file.path().display()))).await?;
    let key = std::mem::replace(&mut targets.tls["key"], json!(reference("key")));
    create(&bed, "key", "value", key).await?;

    let references = [ENTERED, FROM_FILE].map(reference);
    plant_webhook(&bed, &references[0]).await?;
    let witnesses = make_witnesses(&bed, &targets).await?;
    let (mut monitors, channels) = tokio::try_join!(
        plant_monitors(&bed, &targets, &references),
        plant_channels(&bed, &targets, &references)
    )?;
    monitors.extend(witnesses.clone());
    until_notified(&bed, &monitors).await?;
    search_answers(&bed, &[PLANTED, &targets.key_line]).await?;

    std::fs::write(&file, value(NEW))?;
    bed.client
        .patch::<Value>(&format!("secrets/{ENTERED}"), &json!({ "value": value(NEW) }))
        .await?;
    for (_, id) in &witnesses {
        bed.until_up(id, 1, WITHIN).await?;
    }
    until_checked_again(&bed, &monitors).await?;
    for channel in &channels {
        send_test(&bed, channel).await?;
    }

    refuse_unfit_value(&bed).await?;
    search_answers(&bed, &[PLANTED, &targets.key_line]).await?;
    search_files(&bed, &[PLANTED, &targets.key_line]).await?;
    search_notifications(&bed)?;
    bed.finish().await
}

/// Builds a secret value that repeats `prefix` throughout, so that redacting one value can't hide a
/// leak of the other.
fn value(first_word: &str) -> String {
    format!("{first_word}{}", secret(24).replace(PLANTED, &format!("{PLANTED}{first_word}")))
}

fn reference(name: &str) -> String {
    format!("{{{{secret.{name}}}}}")
}

/// Creates a named secret. `field` is either `value` or `source`.
async fn create(bed: &Bed, name: &str, field: &str, content: Value) -> Result<()> {
    let new = json!({ "name": name, "hosts": ["127.0.0.1"], field: content });
    let made: Value = bed.client.post("secrets", &new).await?;
    ensure!(!made.to_string().contains(PLANTED), "{made}");
    Ok(())
}

/// Creates one monitor per secret, which is only up while its target echoes the rotated value.
async fn make_witnesses(bed: &Bed, targets: &Targets) -> Result<Vec<(String, String)>> {
    let mut made = Vec::new();
    for name in [ENTERED, FROM_FILE] {
        let spec = json!({
            "target": format!("http://{}", targets.echo),
            "http": { "auth": { "bearer": reference(name) } },
            "expect": { "status": ["500"], "body": NEW },
        });
        let name = name.replace('_', "-");
        let id = bed.make_monitor(&name, "2s", spec).await?;
        made.push((name, id));
    }
    Ok(made)
}

async fn until_checked_again(bed: &Bed, monitors: &[(String, String)]) -> Result<()> {
    let now = clock::timestamp();
    for (name, id) in monitors {
        poll_until(&format!("{name} is checked again"), WITHIN, async || {
            let latest: Value = bed.client.get(&format!("monitors/{id}/results?limit=1")).await?;
            // API timestamps have a fixed width, so they can be compared as strings.
            let is_new = latest["items"][0]["due_at"].as_str().is_some_and(|due| *due > *now);
            Ok(if is_new { PollStatus::Ready(()) } else { PollStatus::Pending(latest.to_string()) })
        })
        .await?;
    }
    Ok(())
}

/// Checks that a value with a line break, which is invalid in a header, is rejected without being
/// quoted in the error.
async fn refuse_unfit_value(bed: &Bed) -> Result<()> {
    let change = json!({ "value": format!("{PLANTED}\n{PLANTED}") });
    let answer = bed.client.patch::<Value>(&format!("secrets/{ENTERED}"), &change).await;
    ensure!(answer.is_err() && !format!("{answer:?}").contains(PLANTED), "{answer:?}");
    Ok(())
}
