//! Tests that an installation from each released version works with the current binaries, without
//! data loss.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::Client;
use hyperverge_cli::fleet::ControlPlane;
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::database::Database;
use hyperverge_e2e::installation::{
    self, ADMIN, API_ONLY, Credentials, OUTAGE, REGIONS, Recorded, Release,
};
use hyperverge_e2e::search::files_with;
use hyperverge_e2e::{Bed, WEBHOOK_CHANNEL, answers, clock};
use jiff::SignedDuration;
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

/// The recorded monitor's secret, which version 0.1.0 stored in plain text.
const TOKEN: &str = "a-token";
/// The exact API differences that are expected because charts now show the sum of the phases (see
/// `docs/upgrades.md`).
const CORRECTED: &str = include_str!("../../released/format-2/corrected.txt");
/// For this long after a recording, the API treats the stopped agents as lagging, and therefore
/// reports healthy monitors as `unknown`.
const AGENTS_LAG_FOR: SignedDuration = SignedDuration::from_hours(6);
const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn format_1_on_sqlite_opens_whole() -> Result<()> {
    open(1, "sqlite.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_1_on_postgresql_opens_whole() -> Result<()> {
    open(1, "postgres.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_2_on_sqlite_opens_whole() -> Result<()> {
    open(2, "sqlite.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_2_on_postgresql_opens_whole() -> Result<()> {
    open(2, "postgres.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_3_on_sqlite_opens_whole() -> Result<()> {
    open(3, "sqlite.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_3_on_postgresql_opens_whole() -> Result<()> {
    open(3, "postgres.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_4_on_sqlite_opens_whole() -> Result<()> {
    open(4, "sqlite.tar.gz").await
}

#[tokio::test(flavor = "multi_thread")]
async fn format_4_on_postgresql_opens_whole() -> Result<()> {
    open(4, "postgres.tar.gz").await
}

async fn open(format: u8, archive: &str) -> Result<()> {
    let archive = Release::of_format(format)?.folder.join(archive);
    let (mut bed, recorded) = installation::open(&archive).await?;
    if let Some(token) = &recorded.enrollment_token {
        // Proves that the search after the upgrade is able to find the token.
        let locations = token.find_in_database(&bed).await?;
        ensure!(!locations.is_empty(), "the recording should contain a plain-text enrolment token");
    }

    bed.control_plane.set_roles(Some(API_ONLY));
    let database = bed.control_plane.database_path();
    // Only upgrades from formats 1 and 2 encrypt data, so only they wait for an older control plane
    // to exit.
    if database.exists() && format < 3 {
        start_beside_an_older_one(&mut bed.control_plane, &database).await?;
    } else {
        bed.control_plane.start().await?;
    }

    compare_responses(&bed, &recorded).await?;
    if let Some(credentials) = &recorded.credentials {
        use_credentials(&bed, credentials).await?;
    }
    let monitor = bed.id_of("monitors", OUTAGE).await?;
    move_to_this_test(&bed, &monitor).await?;

    bed.control_plane.terminate().await?;
    if let Some(token) = &recorded.enrollment_token {
        token.extend_expiry(&bed).await?;
    }
    bed.control_plane.set_roles(None);
    // Enable SSO, so that an account only counts as local if it is known to have a password.
    bed.control_plane.set_env("HYPERVERGE_OIDC__ISSUER", &bed.target.url());
    bed.control_plane.start().await?;
    if recorded.credentials.is_some() {
        let people: Value = bed.client.get("people").await?;
        ensure!(people["items"][0]["email"] == ADMIN && people["items"][0]["standing"] == "local");
    }

    for agent in &mut bed.agents {
        agent.start()?;
    }
    bed.until_up(&monitor, REGIONS.len(), WITHIN).await?;
    if format >= 3 {
        installation::check_format_3(&bed, recorded.away_until.parse()?).await?;
    }
    if format >= 4 {
        let token = recorded.enrollment_token.as_ref().context("no enrolment token is recorded")?;
        installation::check_format_4(&bed, token).await?;
    }

    until_nothing_is_readable(&database).await?;
    for region in REGIONS {
        until_spool_is_delivered(&bed, &monitor, region, &recorded).await?;
    }
    bed.finish().await
}

/// Checks that the upgraded API returns the recorded responses.
async fn compare_responses(bed: &Bed, recorded: &Recorded) -> Result<()> {
    let mut different = answers::differences(&bed.client, &recorded.answers).await?;
    different.retain(|found| !CORRECTED.lines().any(|line| line == found.as_str()));

    let age = clock::wall().duration_since(recorded.away_until.parse()?);
    if age < AGENTS_LAG_FOR {
        different.retain(|found| !found.ends_with(r#"verdict: was "up", is "unknown""#));
    }
    ensure!(different.is_empty(), "the API's answers differ:\n{}", different.join("\n"));
    Ok(())
}

/// Checks that the old ping URL still works, and that old API tokens reflect their owner's current
/// access.
async fn use_credentials(bed: &Bed, credentials: &Credentials) -> Result<()> {
    installation::post_form(bed, &credentials.ping_path, "").await?;
    let role_of = async |token: &String| -> Result<Value> {
        let me: Value =
            Client::with_token(&bed.control_plane.url(), token.clone())?.get("me").await?;
        Ok(me["role"].clone())
    };
    ensure!(role_of(&credentials.token_of_former_admin).await.is_err(), "it outlasts its person");
    ensure!(role_of(&credentials.token_of_token).await? == "admin");

    let people: Value = bed.client.get("people").await?;
    let admin = people["items"].as_array().into_iter().flatten().find(|one| one["email"] == ADMIN);
    let path = format!("people/{}", admin.and_then(|one| one["id"].as_str()).context("no admin")?);
    bed.client.patch::<Value>(&path, &json!({ "role": "viewer" })).await?;
    ensure!(role_of(&credentials.token_of_token).await? == "viewer");
    Ok(())
}

/// Checks that the upgrade waits while another process has the database open, and logs that
/// process's ID.
async fn start_beside_an_older_one(
    control_plane: &mut ControlPlane,
    database: &Path,
) -> Result<()> {
    let older = Database::open(database).await?;
    // Run a query, because a connection only locks the file after its first query.
    older.lanes().await?;

    let folder = database.parent().and_then(Path::parent).context("a folder")?;
    let log = folder.join("logs/control-plane.log");
    let named = async {
        let name = format!("process {}", std::process::id());
        poll_until("the log names the older control plane", WITHIN, async || {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            Ok(if text.contains(&name) { PollStatus::Ready(()) } else { PollStatus::Pending(text) })
        })
        .await?;
        older.close().await;
        Ok(())
    };
    tokio::try_join!(control_plane.start(), named)?;
    Ok(())
}

/// Waits until no file contains the secret that the old version stored. SQLite keeps deleted data
/// until it is overwritten.
async fn until_nothing_is_readable(database: &Path) -> Result<()> {
    let Some(folder) = database.parent().filter(|_| database.exists()) else { return Ok(()) };
    poll_until("no file of the control plane holds a secret", WITHIN, async || {
        let (_, found) = files_with(folder, TOKEN)?;
        Ok(if found.is_empty() { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{found:?}")) })
    })
    .await
}

/// Points the recorded channel and monitor at this test's servers, and checks that the channel
/// still signs with its original secret.
async fn move_to_this_test(bed: &Bed, monitor: &str) -> Result<()> {
    let receiver = bed.receiver()?;
    let config = json!({ "config": { "url": receiver.webhook_url(WEBHOOK_CHANNEL) } });
    let channel = format!("channels/{}", bed.id_of("channels", WEBHOOK_CHANNEL).await?);
    bed.client.patch::<Value>(&channel, &config).await?;
    bed.client.post::<Value>(&format!("{channel}/test"), &json!({})).await?;
    ensure!(receiver.webhooks()?.len() == 1, "the test notification did not arrive");

    // Changing the target must require the token to be entered again.
    let target = json!({ "target": bed.target.url() });
    let refused = bed.client.patch::<Value>(&format!("monitors/{monitor}"), &target).await;
    ensure!(refused.is_err(), "a stored token went to another target");
    let target = json!({ "target": bed.target.url(), "http": { "auth": { "bearer": TOKEN } } });
    bed.client.patch::<Value>(&format!("monitors/{monitor}"), &target).await?;
    Ok(())
}

/// Waits until the results that `region`'s agent spooled during the control plane outage have been
/// stored.
async fn until_spool_is_delivered(
    bed: &Bed,
    monitor: &str,
    region: &str,
    recorded: &Recorded,
) -> Result<()> {
    let path = format!("monitors/{monitor}/results?limit=200&region={region}");
    // API timestamps have a fixed width, so they can be compared as strings.
    let away = recorded.away_since.as_str()..recorded.away_until.as_str();
    poll_until(&format!("the spool of {region} is delivered"), WITHIN, async || {
        let results: Value = bed.client.get(&path).await?;
        let due = results["items"].as_array().into_iter().flatten().map(|one| &one["due_at"]);
        let delivered = due.filter_map(Value::as_str).filter(|due| away.contains(due)).count();
        Ok(if delivered >= 3 {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{delivered} results"))
        })
    })
    .await
}
