//! Browser tests for the web console, from the first sign-in to a resolved outage, covering every
//! page.

use anyhow::{Context, Result};
use hyperverge_cli::fleet::ReservedPort;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::Database;
use hyperverge_e2e::{OWNER_CREDENTIALS, Testbed, TestbedConfig, ensure_success};
use std::path::Path;
use std::time::Duration;
use tokio::process::Command;

const SCRIPTS_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/console");
/// The Node project whose packages include the browser driver.
const CONSOLE_PACKAGE_DIR: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../../control-plane/console");

#[tokio::test(flavor = "multi_thread")]
async fn new_user_sets_up_alert_and_all_pages_render() -> Result<()> {
    let regions = vec!["eu-west", "us-east"];
    let env = vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s")];
    let testbed = Testbed::start(TestbedConfig {
        regions,
        control_plane_env: env,
        ..TestbedConfig::default()
    })
    .await?;
    let mut command = browser_script("walk.mjs", &testbed);
    command
        .env("TARGET", testbed.target.url())
        .env("WEBHOOK", testbed.receiver()?.webhook_url("on-call"))
        .env("SECRET_FILE", testbed.receiver()?.secret_file("on-call"));
    ensure_success(&mut command).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn mobile_user_acknowledges_and_silences_in_three_taps() -> Result<()> {
    let env = vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s")];
    let setup = TestbedConfig {
        regions: vec!["eu-west"],
        control_plane_env: env,
        ..TestbedConfig::default()
    };
    let testbed = Testbed::start(setup).await?;
    ensure_success(&mut browser_script("on-call.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn team_editor_is_offered_only_permitted_actions() -> Result<()> {
    let setup = TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() };
    let testbed = Testbed::start(setup).await?;
    ensure_success(&mut browser_script("team-editor.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn failing_host_is_shown_as_one_cause() -> Result<()> {
    let regions = vec!["eu-west", "us-east"];
    let testbed = Testbed::start(TestbedConfig { regions, ..TestbedConfig::default() }).await?;
    ensure_success(&mut browser_script("shared-cause.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn guided_setup_reaches_alert_within_twelve_clicks() -> Result<()> {
    let env = vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s")];
    let setup =
        TestbedConfig { without_owner: true, control_plane_env: env, ..TestbedConfig::default() };
    let mut testbed = Testbed::start(setup).await?;

    // Restart with the package's configuration: single-host mode, with private addresses
    // disallowed.
    testbed.control_plane.terminate().await?;
    let data_dir = testbed.control_plane.database_path().with_file_name("");
    let config = data_dir.join("control-plane.toml");
    std::fs::write(&config, std::fs::read_to_string(&config)?.replace("[\"127.0.0.0/8\"]", "[]"))?;
    std::fs::create_dir(data_dir.join("one-host"))?;
    std::fs::write(data_dir.join("hyperverge-agent_0.3.0-1_amd64.deb"), "nobody installs it")?;
    testbed.control_plane.set_env("HYPERVERGE_SERVER__AGENT_PACKAGES", &data_dir.to_string_lossy());
    testbed.control_plane.start().await?;

    let pid =
        testbed.control_plane.process().and_then(|process| process.id()).context("no process")?;
    let mut command = browser_script("start.mjs", &testbed);
    command.env("DATA_DIR", data_dir).env("CONTROL_PLANE_PID", pid.to_string());
    ensure_success(&mut command).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn sso_sign_in_assigns_role_from_group() -> Result<()> {
    let port = ReservedPort::reserve()?;
    let issuer = format!("http://127.0.0.1:{}", port.number());
    let env = vec![
        ("HYPERVERGE_OIDC__ISSUER", issuer.clone().leak() as &str),
        ("HYPERVERGE_OIDC__CLIENT_SECRET", "a client's secret of many letters"),
        ("HYPERVERGE_OIDC__GROUPS", "developers=editor"),
    ];
    let testbed =
        Testbed::start(TestbedConfig { control_plane_env: env, ..TestbedConfig::default() })
            .await?;
    let mut command = browser_script("provider.mjs", &testbed);
    command.env("ISSUER", issuer);
    ensure_success(&mut command).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn console_manages_maintenance_windows_status_pages_and_posts() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    ensure_success(&mut browser_script("status-pages.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn first_user_registers_and_imports_monitors() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { without_owner: true, ..TestbedConfig::default() }).await?;
    let mut command = browser_script("arrival.mjs", &testbed);
    command.env("TARGET", testbed.target.url());
    ensure_success(&mut command).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn console_edits_routes_channels_and_regions() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    let mut command = browser_script("team.mjs", &testbed);
    command.env("TARGET", testbed.target.url());
    ensure_success(&mut command).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn reusable_ui_components_display_current_state() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    ensure_success(&mut browser_script("parts.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_are_created_used_and_rotated() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let allowed_source = format!("file:{}/", dir.path().display());
    let env = vec![
        ("HYPERVERGE_SECRETS__ALLOW", allowed_source.leak() as &str),
        ("HYPERVERGE_SECRETS__REFRESH", "1s"),
    ];
    let testbed = Testbed::start(TestbedConfig {
        regions: vec!["eu-west"],
        control_plane_env: env,
        ..TestbedConfig::default()
    })
    .await?;
    let mut command = browser_script("secrets.mjs", &testbed);
    command.env("SECRETS_DIR", dir.path());
    ensure_success(&mut command).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn monitor_form_preserves_fields_and_accepts_examples() -> Result<()> {
    // Run without agents, so that the example targets are never contacted.
    let testbed =
        Testbed::start(TestbedConfig { regions: Vec::new(), ..TestbedConfig::default() }).await?;
    ensure_success(&mut browser_script("fields.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn flow_editor_redacts_response_previews_and_does_not_retain_them() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    ensure_success(&mut browser_script("flow.mjs", &testbed)).await?;
    ensure_success(&mut browser_script("previews.mjs", &testbed)).await?;
    let database = Database::open(&testbed.control_plane.database_path()).await?;
    poll_until("no preview is kept", Duration::from_secs(10), async || {
        let preview_count = database.count_stored_previews().await?;
        Ok(if preview_count == 0 {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{preview_count} are kept"))
        })
    })
    .await?;
    database.close().await;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn monitor_form_supports_curl_oauth_and_measurements() -> Result<()> {
    let testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    ensure_success(&mut browser_script("apis.mjs", &testbed)).await?;
    testbed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn search_and_docs_work_under_base_path() -> Result<()> {
    let mut testbed =
        Testbed::start(TestbedConfig { regions: vec!["eu-west"], ..TestbedConfig::default() })
            .await?;
    let base = format!("{}/monitoring", testbed.control_plane.url());
    testbed.control_plane.terminate().await?;
    testbed.control_plane.set_env("HYPERVERGE_SERVER__PUBLIC_URL", &base);
    testbed.control_plane.start().await?;
    for name in ["find.mjs", "manual.mjs"] {
        let mut command = browser_script(name, &testbed);
        command.env("BASE", &base);
        ensure_success(&mut command).await?;
    }
    testbed.finish().await
}

/// Returns a command that runs a script in `console/` with the owner's credentials.
fn browser_script(name: &str, testbed: &Testbed) -> Command {
    let mut node = Command::new("node");
    node.arg(Path::new(SCRIPTS_DIR).join(name))
        .env("BASE", testbed.control_plane.url())
        .env("EMAIL", OWNER_CREDENTIALS.0)
        .env("PASSWORD", OWNER_CREDENTIALS.1)
        .env("MODULES", CONSOLE_PACKAGE_DIR);
    node
}
