//! No value of a named secret, old or new, is in anything that the control plane stores, logs,
//! answers or sends.

use crate::leaks::{WITHIN, search_answers, search_files, search_notifications, until_notified};
use crate::planted::{PLANTED, Targets, secret};
use crate::planting::{REGION, plant_channels, plant_monitors, plant_webhook, send_test};
use anyhow::{Result, ensure};
use hyperverge_cli::wait::{Seen, until};
use hyperverge_e2e::{Bed, Setup, clock};
use serde_json::{Value, json};

const ENTERED: &str = "entered";
/// With a reference this long, Alertmanager's channel gets a token in place of a password.
const FROM_FILE: &str = "from_a_file_that_the_operator_has_allowed";
/// The first words of the values. They are no secret, so a monitor may expect them.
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

/// The two values differ throughout, so that redacting one does not hide the other.
fn value(first_word: &str) -> String {
    format!("{first_word}{}", secret(24).replace(PLANTED, &format!("{PLANTED}{first_word}")))
}

fn reference(name: &str) -> String {
    format!("{{{{secret.{name}}}}}")
}

/// `field` is `value` or `source`.
async fn create(bed: &Bed, name: &str, field: &str, content: Value) -> Result<()> {
    let new = json!({ "name": name, "hosts": ["127.0.0.1"], field: content });
    let made: Value = bed.client.post("secrets", &new).await?;
    ensure!(!made.to_string().contains(PLANTED), "{made}");
    Ok(())
}

/// Makes a monitor for each secret, which is up only while its target repeats the new value.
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
        until(&format!("{name} is checked again"), WITHIN, async || {
            let latest: Value = bed.client.get(&format!("monitors/{id}/results?limit=1")).await?;
            // Times of the API have equal lengths, so their texts compare like times.
            let is_new = latest["items"][0]["due_at"].as_str().is_some_and(|due| *due > *now);
            Ok(if is_new { Seen::Yes(()) } else { Seen::NotYet(latest.to_string()) })
        })
        .await?;
    }
    Ok(())
}

/// No header takes a line break. The error must not quote the value.
async fn refuse_unfit_value(bed: &Bed) -> Result<()> {
    let change = json!({ "value": format!("{PLANTED}\n{PLANTED}") });
    let answer = bed.client.patch::<Value>(&format!("secrets/{ENTERED}"), &change).await;
    ensure!(answer.is_err() && !format!("{answer:?}").contains(PLANTED), "{answer:?}");
    Ok(())
}
