//! Tests monitors as code: a directory is applied atomically, and `diff` detects drift.

use crate::shell::CliRunner;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Login};
use hyperverge_cli::fleet::{Binaries, ControlPlane, FleetConfig};
use hyperverge_e2e::required_env;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use tokio::process::Command;

const SCHEMA_VALIDATOR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python/schema.py");

const MONITORS_YAML: &str = r#"kind: Monitor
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
const CHANNEL_JSON: &str = r#"{"kind": "Channel", "name": "on-call", "type": "webhook", "config": {"url": "https://hook.example.com/x"}}"#;
const ROUTE_YAML: &str =
    "kind: Route\nname: payments\nmatch: { labels: { team: payments } }\nchannels: on-call\n";

#[tokio::test(flavor = "multi_thread")]
async fn apply_is_atomic_and_diff_detects_drift() -> Result<()> {
    hyperverge_trust::crypto_provider().install_default().ok();
    let dir = tempfile::tempdir()?;
    let bin_dir = PathBuf::from(required_env("HYPERVERGE_TEST_BIN_DIR")?);
    let workspace = FleetConfig::new(Binaries::in_dir(&bin_dir)?, dir.path().to_owned());
    let mut control_plane = ControlPlane::prepare(&workspace, "127.0.0.1:1")?;
    control_plane.start().await?;

    let login = Login {
        email: "owner@example.com".to_owned(),
        password: "correct horse battery".to_owned(),
        code: None,
    };
    let client = Client::new(&control_plane.url(), login)?;
    client.register(None).await?;
    let token: Value =
        client.post("api-tokens", &json!({ "name": "pipeline", "role": "editor" })).await?;

    let mut cli = CliRunner::new(bin_dir.join("hyperverge"), dir.path().join("config"));
    cli.environment = vec![
        ("HYPERVERGE_URL", control_plane.url()),
        ("HYPERVERGE_TOKEN", token["token"].as_str().context("a token")?.to_owned()),
        ("SHOP_TOKEN", "s3cret".to_owned()),
    ];
    ensure!(cli.run_ok(&["whoami"]).await?.contains("the API token pipeline, editor"));

    let resources_dir = dir.path().join("monitoring");
    std::fs::create_dir_all(resources_dir.join("alerts"))?;
    check_apply_workflow(&cli, &resources_dir).await?;
    crate::import::check_all(&cli, dir.path()).await?;
    ensure!(control_plane.terminate().await?, "the control plane had to be killed");
    Ok(())
}

async fn check_apply_workflow(cli: &CliRunner, resources_dir: &Path) -> Result<()> {
    let path = resources_dir.to_str().context("a path of text")?;
    let diff = ["diff", "-f", path, "--source", "ops"];
    let apply = ["apply", "-f", path, "--source", "ops"];
    let apply_with = |flags: &[&'static str]| -> Vec<&str> {
        apply.iter().copied().chain(flags.iter().copied()).collect()
    };
    std::fs::write(resources_dir.join("monitors.yaml"), MONITORS_YAML)?;

    // A single invalid resource prevents all of them from being applied.
    let location = format!("{path}/monitors.yaml:1: checkout notify[0]");
    cli.expect_failure(
        &apply_with(&["--yes"]),
        5,
        &[&location, "refers to a channel that does not exist"],
    )
    .await?;
    ensure!(
        cli.run_json(&["monitors", "list"]).await?["items"] == json!([]),
        "nothing was applied"
    );

    std::fs::write(resources_dir.join("alerts/on-call.json"), CHANNEL_JSON)?;
    std::fs::write(resources_dir.join("alerts/route.yml"), ROUTE_YAML)?;
    let output = cli.run(&diff).await?;
    ensure!(output.code == Some(7) && output.stdout.contains("+ Monitor checkout"), "{output:?}");
    ensure!(!output.stdout.contains("s3cret"), "{output:?}");
    cli.expect_failure(&apply, 1, &["--yes"]).await?;
    ensure!(cli.run_ok(&apply_with(&["--yes"])).await?.contains("Apply complete: 4 created"));
    ensure!(cli.run_ok(&diff).await?.contains("No changes (4 up to date)"));

    // A manual edit must show up as drift.
    cli.run_ok(&["monitors", "edit", "router", "--set", "interval=5m"]).await?;
    let drift = cli.run(&diff).await?;
    ensure!(drift.code == Some(7) && drift.stdout.contains("interval: 5m -> 1m"), "{drift:?}");
    cli.run_ok(&apply_with(&["--yes"])).await?;

    // Exported files must match the live state, including secrets.
    let export_dir = resources_dir.with_file_name("copy");
    let export_path = export_dir.to_str().context("a path of text")?;
    cli.run_ok(&["export", "--into", export_path]).await?;
    let export_diff = cli.run_ok(&["diff", "-f", export_path, "--source", "ops"]).await?;
    ensure!(export_diff.contains("No changes (4 up to date)"), "{export_diff}");
    check_json_schema(cli, &export_dir).await?;

    // Pruning must only delete resources that were applied from the same source.
    cli.run_ok(&["monitors", "create", "by-hand", "https://example.com/"]).await?;
    std::fs::write(
        resources_dir.join("monitors.yaml"),
        MONITORS_YAML.split("---").nth(1).unwrap_or_default(),
    )?;
    let prune_output = cli.run_ok(&apply_with(&["--yes", "--prune"])).await?;
    ensure!(
        prune_output.contains("- Monitor checkout") && !prune_output.contains("by-hand"),
        "{prune_output}"
    );
    let remaining_monitors = cli.run_json(&["monitors", "list"]).await?;
    ensure!(
        remaining_monitors["items"].as_array().is_some_and(|items| items.len() == 2),
        "{remaining_monitors}"
    );
    std::fs::remove_dir_all(resources_dir)?;
    std::fs::create_dir(resources_dir)?;
    cli.expect_failure(&apply_with(&["--yes", "--prune"]), 5, &["must not be empty"]).await?;
    cli.expect_failure(&["tokens", "list"], 3, &["requires the admin role"]).await
}

/// Checks that the JSON schema accepts the exported files and rejects a misspelt field.
async fn check_json_schema(cli: &CliRunner, export_dir: &Path) -> Result<()> {
    let schema = export_dir.with_file_name("schema.json");
    std::fs::write(&schema, cli.run_ok(&["schema"]).await?)?;
    let invalid_file = export_dir.with_file_name("wrong.yaml");
    std::fs::write(
        &invalid_file,
        "kind: Monitor\nname: shop\ntarget: https://a.example\nintervall: 5m\n",
    )?;

    let mut exported_files = Vec::new();
    for kind in std::fs::read_dir(export_dir)? {
        for file in std::fs::read_dir(kind?.path())? {
            exported_files.push(file?.path());
        }
    }
    ensure!(exported_files.len() == 4, "{exported_files:?}");

    for (files, is_valid) in [(exported_files, true), (vec![invalid_file], false)] {
        let mut check = Command::new(required_env("HYPERVERGE_TEST_PYTHON")?);
        let output = check.arg(SCHEMA_VALIDATOR).arg(&schema).args(&files).output().await?;
        let stdout = String::from_utf8_lossy(&output.stdout);
        ensure!(output.status.success() == is_valid, "{files:?}: {stdout}");
        ensure!(is_valid || stdout.contains("intervall"), "{stdout}");
    }
    Ok(())
}
