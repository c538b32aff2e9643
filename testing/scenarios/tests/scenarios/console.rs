//! Browser tests for the web console, from the first sign-in to a resolved outage, covering every
//! page.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::fleet::ReservedPort;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::Database;
use hyperverge_e2e::{Bed, OWNER, Setup};
use std::path::Path;
use std::time::Duration;
use tokio::process::Command;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/console");
/// The Node project whose packages include the browser driver.
const MODULES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../control-plane/console");

#[tokio::test(flavor = "multi_thread")]
async fn a_person_gets_from_nothing_to_an_alert_and_every_page_is_in_order() -> Result<()> {
    let regions = vec!["eu-west", "us-east"];
    let env = vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s")];
    let bed = Bed::raise(Setup { regions, control_plane_env: env, ..Setup::default() }).await?;
    let mut walk = script("walk.mjs", &bed);
    walk.env("TARGET", bed.target.url())
        .env("WEBHOOK", bed.receiver()?.webhook_url("on-call"))
        .env("SECRET_FILE", bed.receiver()?.secret_file("on-call"));
    succeed(walk).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn three_taps_on_a_phone_acknowledge_and_silence_an_incident() -> Result<()> {
    let env = vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s")];
    let setup = Setup { regions: vec!["eu-west"], control_plane_env: env, ..Setup::default() };
    let bed = Bed::raise(setup).await?;
    succeed(script("on-call.mjs", &bed)).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn guided_start_leads_to_an_alert_within_twelve_clicks() -> Result<()> {
    let env = vec![("HYPERVERGE_CORRELATOR__GROUP_WAIT", "1s")];
    let setup = Setup { without_owner: true, control_plane_env: env, ..Setup::default() };
    let mut bed = Bed::raise(setup).await?;

    // Restart with the package's configuration: single-host mode, with private addresses
    // disallowed.
    bed.control_plane.terminate().await?;
    let data = bed.control_plane.database_path().with_file_name("");
    let config = data.join("control-plane.toml");
    std::fs::write(&config, std::fs::read_to_string(&config)?.replace("[\"127.0.0.0/8\"]", "[]"))?;
    std::fs::create_dir(data.join("one-host"))?;
    std::fs::write(data.join("hyperverge-agent_0.3.0-1_amd64.deb"), "nobody installs it")?;
    bed.control_plane.set_env("HYPERVERGE_SERVER__AGENT_PACKAGES", &data.to_string_lossy());
    bed.control_plane.start().await?;

    let pid = bed.control_plane.process().and_then(|process| process.id()).context("no process")?;
    let mut walk = script("start.mjs", &bed);
    walk.env("DATA_DIR", data).env("CONTROL_PLANE_PID", pid.to_string());
    succeed(walk).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn people_sign_in_with_the_account_of_their_company_and_the_role_of_their_group() -> Result<()>
{
    let port = ReservedPort::reserve()?;
    let issuer = format!("http://127.0.0.1:{}", port.number());
    let env = vec![
        ("HYPERVERGE_OIDC__ISSUER", issuer.clone().leak() as &str),
        ("HYPERVERGE_OIDC__CLIENT_SECRET", "a client's secret of many letters"),
        ("HYPERVERGE_OIDC__GROUPS", "developers=editor"),
    ];
    let bed = Bed::raise(Setup { control_plane_env: env, ..Setup::default() }).await?;
    let mut walk = script("provider.mjs", &bed);
    walk.env("ISSUER", issuer);
    succeed(walk).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn windows_status_pages_and_posts_are_created_changed_and_removed() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    succeed(script("status-pages.mjs", &bed)).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn first_user_registers_and_imports() -> Result<()> {
    let bed = Bed::raise(Setup { without_owner: true, ..Setup::default() }).await?;
    let mut walk = script("arrival.mjs", &bed);
    walk.env("TARGET", bed.target.url());
    succeed(walk).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn routes_channels_and_regions_are_edited() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    let mut walk = script("team.mjs", &bed);
    walk.env("TARGET", bed.target.url());
    succeed(walk).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_parts_do_not_mislead() -> Result<()> {
    // Use a separate installation, because another monitor in the only region would delay alerts by
    // up to 30 seconds.
    let bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    succeed(script("parts.mjs", &bed)).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_are_created_used_and_rotated() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let allowed = format!("file:{}/", folder.path().display());
    let env = vec![
        ("HYPERVERGE_SECRETS__ALLOW", allowed.leak() as &str),
        ("HYPERVERGE_SECRETS__REFRESH", "1s"),
    ];
    let bed =
        Bed::raise(Setup { regions: vec!["eu-west"], control_plane_env: env, ..Setup::default() })
            .await?;
    let mut walk = script("secrets.mjs", &bed);
    walk.env("SECRETS_DIR", folder.path());
    succeed(walk).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn form_keeps_every_field_and_its_examples_are_accepted() -> Result<()> {
    // Run without agents, so that the example targets are never contacted.
    let bed = Bed::raise(Setup { regions: Vec::new(), ..Setup::default() }).await?;
    succeed(script("fields.mjs", &bed)).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn flow_is_typed_and_previews_hide_secrets_and_are_not_kept() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    succeed(script("flow.mjs", &bed)).await?;
    succeed(script("previews.mjs", &bed)).await?;
    let database = Database::open(&bed.control_plane.database_path()).await?;
    poll_until("no preview is kept", Duration::from_secs(10), async || {
        let kept = database.kept_previews().await?;
        Ok(if kept == 0 { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{kept} are kept")) })
    })
    .await?;
    database.close().await;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn form_takes_curl_oauth_and_measurements() -> Result<()> {
    let bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    succeed(script("apis.mjs", &bed)).await?;
    bed.finish().await
}

#[tokio::test(flavor = "multi_thread")]
async fn find_leads_to_each_resource_and_the_manual_opens_below_a_base_path() -> Result<()> {
    let mut bed = Bed::raise(Setup { regions: vec!["eu-west"], ..Setup::default() }).await?;
    let base = format!("{}/monitoring", bed.control_plane.url());
    bed.control_plane.terminate().await?;
    bed.control_plane.set_env("HYPERVERGE_SERVER__PUBLIC_URL", &base);
    bed.control_plane.start().await?;
    for name in ["find.mjs", "manual.mjs"] {
        let mut walk = script(name, &bed);
        walk.env("BASE", &base);
        succeed(walk).await?;
    }
    bed.finish().await
}

/// Covers one regional fault. `make campaign NAME=region-faults` runs all six.
#[test]
fn start_page_names_slow_tls() -> Result<()> {
    crate::timeline::run_module(&["harness.fleet", "region_faults"])
}

#[test]
fn start_page_names_what_is_wrong_and_sorts() -> Result<()> {
    crate::timeline::run_module(&["harness.fleet", "start_page"])
}

#[test]
fn lists_name_the_trouble_and_follow_the_zoom() -> Result<()> {
    crate::timeline::run_module(&["harness.fleet", "lists"])
}

#[test]
fn an_added_outage_reaches_objective_and_report() -> Result<()> {
    crate::timeline::run_module(&["harness.fleet", "report_pages"])
}

/// Returns a command that runs a script in `console/` with the owner's credentials.
fn script(name: &str, bed: &Bed) -> Command {
    let mut node = Command::new("node");
    node.arg(Path::new(SCRIPTS).join(name))
        .env("BASE", bed.control_plane.url())
        .env("EMAIL", OWNER.0)
        .env("PASSWORD", OWNER.1)
        .env("MODULES", MODULES);
    node
}

async fn succeed(mut command: Command) -> Result<()> {
    let ended = command.kill_on_drop(true).output().await?;
    ensure!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
    Ok(())
}
