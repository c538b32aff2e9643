//! Tests monitors as code: a directory is applied atomically, and `diff` detects drift.

use crate::shell::Shell;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Login};
use hyperverge_cli::fleet::{Binaries, ControlPlane, FleetConfig};
use hyperverge_e2e::variable;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use tokio::process::Command;

const PYTHON: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python/schema.py");

const MONITORS: &str = r#"kind: Monitor
name: checkout
target: https://shop.example.com/checkout
labels: { team: payments }
notify: [on-call]
depends_on: [router]
http:
  auth: { bearer: "${SHOP_TOKEN}" }
---
kind: Monitor
name: router
type: tcp
target: router.example.com:443
"#;
const CHANNEL: &str = r#"{"kind": "Channel", "name": "on-call", "type": "webhook", "config": {"url": "https://hook.example.com/x"}}"#;
const ROUTE: &str =
    "kind: Route\nname: payments\nmatch: { labels: { team: payments } }\nchannels: on-call\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_becomes_what_there_is_whole_or_not_at_all() -> Result<()> {
    rustls::crypto::ring::default_provider().install_default().ok();
    let folder = tempfile::tempdir()?;
    let programs = PathBuf::from(variable("HYPERVERGE_TEST_BIN_DIR")?);
    let place = FleetConfig::new(Binaries::in_dir(&programs)?, folder.path().to_owned());
    let mut control_plane = ControlPlane::prepare(&place, "127.0.0.1:1")?;
    control_plane.start().await?;

    let login = Login {
        email: "owner@example.com".to_owned(),
        password: "correct horse battery".to_owned(),
        code: None,
    };
    let client = Client::new(&control_plane.url(), login)?;
    client.register().await?;
    let token: Value =
        client.post("api-tokens", &json!({ "name": "pipeline", "role": "editor" })).await?;

    let mut shell = Shell::new(programs.join("hyperverge"), folder.path().join("config"));
    shell.environment = vec![
        ("HYPERVERGE_URL", control_plane.url()),
        ("HYPERVERGE_TOKEN", token["token"].as_str().context("a token")?.to_owned()),
        ("SHOP_TOKEN", "s3cret".to_owned()),
    ];
    ensure!(shell.tell(&["whoami"]).await?.contains("the API token pipeline, editor"));

    let files = folder.path().join("monitoring");
    std::fs::create_dir_all(files.join("alerts"))?;
    story(&shell, &files).await?;
    crate::import::all(&shell, folder.path()).await?;
    ensure!(control_plane.terminate().await?, "the control plane had to be killed");
    Ok(())
}

async fn story(shell: &Shell, files: &Path) -> Result<()> {
    let path = files.to_str().context("a path of text")?;
    let (diff, apply) =
        (["diff", "-f", path, "--source", "ops"], ["apply", "-f", path, "--source", "ops"]);
    let with = |more: &[&'static str]| -> Vec<&str> {
        apply.iter().copied().chain(more.iter().copied()).collect()
    };
    std::fs::write(files.join("monitors.yaml"), MONITORS)?;

    // A single invalid resource prevents all of them from being applied.
    let place = format!("{path}/monitors.yaml:1: checkout notify[0]");
    shell.fails(&with(&["--yes"]), 5, &[&place, "names a channel that does not exist"]).await?;
    ensure!(shell.json(&["monitors", "list"]).await?["items"] == json!([]), "nothing was applied");

    std::fs::write(files.join("alerts/on-call.json"), CHANNEL)?;
    std::fs::write(files.join("alerts/route.yml"), ROUTE)?;
    let ran = shell.run(&diff).await?;
    ensure!(ran.code == Some(7) && ran.out.contains("+ Monitor checkout"), "{ran:?}");
    ensure!(!ran.out.contains("s3cret"), "{ran:?}");
    shell.fails(&apply, 1, &["--yes"]).await?;
    ensure!(shell.tell(&with(&["--yes"])).await?.contains("Applied 4 created"));
    ensure!(shell.tell(&diff).await?.contains("4 resources are as described"));

    // A manual edit must show up as drift.
    shell.tell(&["monitors", "edit", "router", "--set", "interval=5m"]).await?;
    let drift = shell.run(&diff).await?;
    ensure!(drift.code == Some(7) && drift.out.contains("interval: 5m -> 1m"), "{drift:?}");
    shell.tell(&with(&["--yes"])).await?;

    // Exported files must match the live state, including secrets.
    let copy = files.with_file_name("copy");
    let copied = copy.to_str().context("a path of text")?;
    shell.tell(&["export", "--into", copied]).await?;
    let again = shell.tell(&["diff", "-f", copied, "--source", "ops"]).await?;
    ensure!(again.contains("4 resources are as described"), "{again}");
    editors(shell, &copy).await?;

    // Pruning must only delete resources that were applied from the same source.
    shell.tell(&["monitors", "create", "by-hand", "https://example.com/"]).await?;
    std::fs::write(files.join("monitors.yaml"), MONITORS.split("---").nth(1).unwrap_or_default())?;
    let pruned = shell.tell(&with(&["--yes", "--prune"])).await?;
    ensure!(pruned.contains("- Monitor checkout") && !pruned.contains("by-hand"), "{pruned}");
    let left = shell.json(&["monitors", "list"]).await?;
    ensure!(left["items"].as_array().is_some_and(|items| items.len() == 2), "{left}");
    std::fs::remove_dir_all(files)?;
    std::fs::create_dir(files)?;
    shell.fails(&with(&["--yes", "--prune"]), 5, &["must not be empty"]).await?;
    shell.fails(&["tokens", "list"], 3, &["needs the role admin"]).await
}

/// Checks that the JSON schema accepts the exported files and rejects a misspelt field.
async fn editors(shell: &Shell, files: &Path) -> Result<()> {
    let schema = files.with_file_name("schema.json");
    std::fs::write(&schema, shell.tell(&["schema"]).await?)?;
    let wrong = files.with_file_name("wrong.yaml");
    std::fs::write(
        &wrong,
        "kind: Monitor\nname: shop\ntarget: https://a.example\nintervall: 5m\n",
    )?;

    let mut found = Vec::new();
    for kind in std::fs::read_dir(files)? {
        for file in std::fs::read_dir(kind?.path())? {
            found.push(file?.path());
        }
    }
    ensure!(found.len() == 4, "{found:?}");

    for (files, is_right) in [(found, true), (vec![wrong], false)] {
        let mut check = Command::new(variable("HYPERVERGE_TEST_PYTHON")?);
        let output = check.arg(PYTHON).arg(&schema).args(&files).output().await?;
        let said = String::from_utf8_lossy(&output.stdout);
        ensure!(output.status.success() == is_right, "{files:?}: {said}");
        ensure!(is_right || said.contains("intervall"), "{said}");
    }
    Ok(())
}
