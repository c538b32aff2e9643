//! Tests that an installation from each released version works with the current binaries, without
//! data loss.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Client;
use hyperverge_cli::fleet::ControlPlane;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::{self, Database};
use hyperverge_e2e::installation::{
    self, ADMIN_EMAIL, API_ROLE, Credentials, RECOVERED_MONITOR, REGIONS, Recording, Release,
};
use hyperverge_e2e::search::find_files_containing;
use hyperverge_e2e::{Testbed, WEBHOOK_CHANNEL, api_snapshot, clock};
use jiff::SignedDuration;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

/// The recorded monitor's secret, which version 0.1.0 stored in plain text.
const TOKEN: &str = "a-token";
/// Leaves copies of `TOKEN` in more free pages than the test will reuse.
const PLANT_DELETED_TOKENS: &str = "PRAGMA secure_delete = OFF;
    CREATE TABLE planted AS SELECT replace(hex(zeroblob(600000)), '00', 'a-token') AS tokens;
    DROP TABLE planted";
/// The exact API differences that are expected after an upgrade, because charts show response time
/// as the sum of the request phases.
const EXPECTED_DIFFERENCES: &str = include_str!("../../released/format-2/corrected.txt");
/// For this long after a recording, the API treats the stopped agents as lagging, and therefore
/// reports healthy monitors as `unknown`.
const AGENT_LAG_PERIOD: SignedDuration = SignedDuration::from_hours(6);
/// The API paths whose responses a restore preserves. It changes sessions, tokens and deliveries.
const RESTORED_PATHS: [&str; 6] =
    ["monitors", "channels", "routes", "secrets", "status-pages", "objectives"];
const PASSPHRASE: (&str, &str) = ("HYPERVERGE_BACKUP_PASSPHRASE", "correct horse battery staple");
const TIMEOUT: Duration = Duration::from_secs(60);

/// Defines a module with the tests of one storage format.
macro_rules! format_tests {
    ($module:ident, $format:literal) => {
        mod $module {
            use super::*;

            #[tokio::test(flavor = "multi_thread")]
            async fn upgrades_on_sqlite() -> Result<()> {
                check_upgrade($format, "sqlite.tar.gz").await
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn upgrades_on_postgres() -> Result<()> {
                check_upgrade($format, "postgres.tar.gz").await
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn restores_on_sqlite() -> Result<()> {
                check_restore($format, "sqlite.tar.gz").await
            }

            #[tokio::test(flavor = "multi_thread")]
            async fn restores_on_postgres() -> Result<()> {
                check_restore($format, "postgres.tar.gz").await
            }
        }
    };
}

format_tests!(format_1, 1);
format_tests!(format_2, 2);
format_tests!(format_3, 3);
format_tests!(format_4, 4);
format_tests!(format_5, 5);
format_tests!(format_6, 6);

/// Backs up a recorded installation, deletes its files, and restores them. `backup` doesn't
/// migrate, so the backup has the release's schema.
async fn check_restore(format: u8, archive: &str) -> Result<()> {
    let archive = Release::for_format(format)?.dir.join(archive);
    let (mut testbed, mut recording) = installation::open(&archive).await?;
    let backup = tempfile::NamedTempFile::new()?;
    let backup = backup.path().to_str().context("the path is not UTF-8")?;
    testbed.control_plane.run_command(&["backup", "--overwrite", backup], &[PASSPHRASE]).await?;

    let database = testbed.control_plane.database_path();
    std::fs::remove_dir_all(database.with_file_name("keys"))?;
    if database.exists() {
        std::fs::remove_file(&database)?;
    }
    testbed.control_plane.run_command(&["restore", "--replace", backup], &[PASSPHRASE]).await?;

    testbed.control_plane.set_roles(Some(API_ROLE));
    testbed.control_plane.start().await?;
    recording
        .responses
        .retain(|path, _| RESTORED_PATHS.iter().any(|prefix| path.starts_with(prefix)));
    compare_responses(&testbed, &recording).await?;
    // This only works if the restored keys decrypt the channel's signing secret.
    retarget_to_test_servers(&testbed, &testbed.find_id("monitors", RECOVERED_MONITOR).await?)
        .await?;
    testbed.finish().await
}

async fn check_upgrade(format: u8, archive: &str) -> Result<()> {
    let archive = Release::for_format(format)?.dir.join(archive);
    let (mut testbed, recording) = installation::open(&archive).await?;
    // Only version 0.4.0 stored enrolment tokens in plain text.
    if format == 4
        && let Some(token) = &recording.enrollment_token
    {
        // Confirm that the search finds the token before the upgrade, so that not finding it
        // afterwards is meaningful.
        let locations = token.find_in_database(&testbed).await?;
        ensure!(!locations.is_empty(), "the recording should contain a plain-text enrolment token");
    }

    testbed.control_plane.set_roles(Some(API_ROLE));
    let database = testbed.control_plane.database_path();
    // From storage format 5 on, there are no plain-text secrets to erase, so an upgrade doesn't
    // vacuum the database.
    if database.exists() && format < 5 {
        database::execute(&database, PLANT_DELETED_TOKENS).await?;
    }
    // Only upgrades from storage formats 1 and 2 wait for an older control plane to exit, because
    // they have to encrypt existing data.
    if database.exists() && format < 3 {
        start_with_database_in_use(&mut testbed.control_plane, &database).await?;
    } else {
        testbed.control_plane.start().await?;
    }

    compare_responses(&testbed, &recording).await?;
    if recording.responses.contains_key(api_snapshot::READINESS_PATH) {
        compare_readiness(&mut testbed, &recording).await?;
    }
    if let Some(credentials) = &recording.credentials {
        check_credentials(&testbed, credentials).await?;
    }
    let monitor = testbed.find_id("monitors", RECOVERED_MONITOR).await?;
    retarget_to_test_servers(&testbed, &monitor).await?;

    testbed.control_plane.terminate().await?;
    if let Some(token) = &recording.enrollment_token {
        token.extend_expiry(&testbed).await?;
    }
    testbed.control_plane.set_roles(None);
    // Enable SSO, so that an account only counts as local if it is known to have a password.
    testbed.control_plane.set_env("HYPERVERGE_OIDC__ISSUER", &testbed.target.url());
    testbed.control_plane.start().await?;
    if recording.credentials.is_some() {
        let users: Value = testbed.client.get("people").await?;
        ensure!(
            users["items"][0]["email"] == ADMIN_EMAIL && users["items"][0]["standing"] == "local"
        );
    }

    for agent in &mut testbed.agents {
        agent.start()?;
    }
    testbed.wait_until_up(&monitor, REGIONS.len(), TIMEOUT).await?;
    check_recorded_data(&mut testbed, &recording, format).await?;

    wait_for_secret_erasure(&database).await?;
    for region in REGIONS {
        wait_for_spooled_results(&testbed, &monitor, region, &recording).await?;
    }
    testbed.finish().await
}

/// Checks the data that each storage format added. The control plane and agents must be running.
async fn check_recorded_data(
    testbed: &mut Testbed,
    recording: &Recording,
    format: u8,
) -> Result<()> {
    // Run this first, because the other checks resolve the incidents.
    if format >= 5 {
        installation::check_open_incidents_stay_silent(testbed, recording).await?;
    }

    if format >= 3 {
        installation::check_format_3(testbed, recording.agents_stopped_at.parse()?).await?;
    }
    if format >= 4 {
        let token =
            recording.enrollment_token.as_ref().context("no enrolment token is recorded")?;
        installation::check_format_4(testbed, token).await?;
    }
    if format >= 5 {
        let secrets = recording.format_5_secrets.as_ref().context("no secrets are recorded")?;
        installation::check_format_5(testbed, secrets).await?;
    }
    if format >= 6 {
        installation::check_format_6(testbed).await?;
    }
    Ok(())
}

/// Compares the readiness list while the public URL is the control plane's own address, because the
/// control plane connects to that URL. The recorded URL applies again after the next restart.
async fn compare_readiness(testbed: &mut Testbed, recording: &Recording) -> Result<()> {
    let [(variable, recorded_url), _] = installation::SETTINGS;
    let own_url = testbed.control_plane.url();
    testbed.control_plane.terminate().await?;
    testbed.control_plane.set_env(variable, &own_url);
    testbed.control_plane.start().await?;
    testbed.control_plane.set_env(variable, recorded_url);

    let differences =
        api_snapshot::find_readiness_differences(&testbed.client, &recording.responses).await?;
    ensure!(differences.is_empty(), "the readiness list differs:\n{}", differences.join("\n"));
    Ok(())
}

/// Checks that the upgraded API returns the recorded responses.
async fn compare_responses(testbed: &Testbed, recording: &Recording) -> Result<()> {
    let mut differences =
        api_snapshot::find_differences(&testbed.client, &recording.responses).await?;
    differences.retain(|diff| !EXPECTED_DIFFERENCES.lines().any(|line| line == diff.as_str()));
    // The decisions of an earlier version are shown as recorded, and aren't replayed.
    differences.retain(|diff| !diff.ends_with(r#" replay result: was "same", is "unknown""#));

    let age = clock::now().duration_since(recording.agents_stopped_at.parse()?);
    if age < AGENT_LAG_PERIOD {
        differences.retain(|diff| !diff.ends_with(r#"verdict: was "up", is "unknown""#));
    }
    ensure!(differences.is_empty(), "the API's answers differ:\n{}", differences.join("\n"));
    Ok(())
}

/// Checks that the old ping URL still works, and that old API tokens reflect their owner's current
/// access.
async fn check_credentials(testbed: &Testbed, credentials: &Credentials) -> Result<()> {
    installation::post_form(testbed, &credentials.ping_path, "").await?;
    let token_role = async |token: &String| -> Result<Value> {
        let me: Value =
            Client::with_token(&testbed.control_plane.url(), token.clone())?.get("me").await?;
        Ok(me["role"].clone())
    };
    ensure!(token_role(&credentials.former_admin_token).await.is_err(), "it outlasts its person");
    ensure!(token_role(&credentials.derived_token).await? == "admin");

    let users: Value = testbed.client.get("people").await?;
    let admin =
        users["items"].as_array().into_iter().flatten().find(|user| user["email"] == ADMIN_EMAIL);
    let path =
        format!("people/{}", admin.and_then(|user| user["id"].as_str()).context("no admin")?);
    testbed.client.patch::<Value>(&path, &json!({ "role": "viewer" })).await?;
    ensure!(token_role(&credentials.derived_token).await? == "viewer");
    Ok(())
}

/// Checks that the upgrade waits while another process has the database open, and logs that
/// process's ID.
async fn start_with_database_in_use(
    control_plane: &mut ControlPlane,
    database: &Path,
) -> Result<()> {
    let old_connection = Database::open(database).await?;
    // Run a query, because a connection only locks the file after its first query.
    old_connection.lanes().await?;

    let dir = database.parent().and_then(Path::parent).context("a folder")?;
    let log = dir.join("logs/control-plane.log");
    let close_when_logged = async {
        let name = format!("process {}", std::process::id());
        poll_until("the log names the older control plane", TIMEOUT, async || {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            Ok(if text.contains(&name) { PollStatus::Ready(()) } else { PollStatus::Pending(text) })
        })
        .await?;
        old_connection.close().await;
        Ok(())
    };
    tokio::try_join!(control_plane.start(), close_when_logged)?;
    Ok(())
}

/// Waits until no file contains the secret that the old version stored. SQLite keeps deleted data
/// until it is overwritten.
async fn wait_for_secret_erasure(database: &Path) -> Result<()> {
    let Some(folder) = database.parent().filter(|_| database.exists()) else { return Ok(()) };
    poll_until("no file of the control plane holds a secret", TIMEOUT, async || {
        let (_, leaking_files) = find_files_containing(folder, TOKEN)?;
        Ok(if leaking_files.is_empty() {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{leaking_files:?}"))
        })
    })
    .await
}

/// Points the recorded channel and monitor at this test's servers, and checks that the channel
/// still signs with its original secret.
async fn retarget_to_test_servers(testbed: &Testbed, monitor: &str) -> Result<()> {
    let receiver = testbed.receiver()?;
    let config = json!({ "config": { "url": receiver.webhook_url(WEBHOOK_CHANNEL) } });
    let channel = format!("channels/{}", testbed.find_id("channels", WEBHOOK_CHANNEL).await?);
    testbed.client.patch::<Value>(&channel, &config).await?;
    testbed.client.post::<Value>(&format!("{channel}/test"), &json!({})).await?;
    ensure!(receiver.webhooks()?.len() == 1, "the test notification did not arrive");

    // Changing the target must require the token to be entered again.
    let target = json!({ "target": testbed.target.url() });
    let result = testbed.client.patch::<Value>(&format!("monitors/{monitor}"), &target).await;
    ensure!(result.is_err(), "a stored token went to another target");
    let target = json!({ "target": testbed.target.url(), "http": { "auth": { "bearer": TOKEN } } });
    testbed.client.patch::<Value>(&format!("monitors/{monitor}"), &target).await?;
    Ok(())
}

/// Waits until the results that `region`'s agent spooled during the control plane outage have been
/// stored.
async fn wait_for_spooled_results(
    testbed: &Testbed,
    monitor: &str,
    region: &str,
    recording: &Recording,
) -> Result<()> {
    let (from, to) = (&recording.control_plane_stopped_at, &recording.agents_stopped_at);
    let path = format!("monitors/{monitor}/results?region={region}&from={from}&to={to}");
    poll_until(&format!("the spool of {region} is delivered"), TIMEOUT, async || {
        let results: Value = testbed.client.get(&path).await?;
        let delivered_count = results["items"].as_array().map_or(0, Vec::len);
        Ok(if delivered_count >= 3 {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{delivered_count} results"))
        })
    })
    .await
}
