//! Tests the CLI against a real control plane: sign-in, incidents, explanations, backtests and exit
//! codes.

use crate::shell::Shell;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Incident, Login, Page};
use hyperverge_cli::demo::target::{TargetMode, Target};
use hyperverge_cli::fleet::{Agent, Binaries, ControlPlane, FleetConfig};
use hyperverge_cli::wait::{PollStatus, poll_api_until};
use hyperverge_e2e::variable;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

const EMAIL: &str = "owner@example.com";
const PASSWORD: &str = "correct horse battery staple";
const REGION: &str = "eu-west";
const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_is_explained_at_the_command_line() -> Result<()> {
    rustls::crypto::ring::default_provider().install_default().ok();
    let folder = tempfile::tempdir()?;
    let programs = PathBuf::from(variable("HYPERVERGE_TEST_BIN_DIR")?);
    let place = FleetConfig::new(Binaries::in_dir(&programs)?, folder.path().to_owned());
    // This test sends no notifications, so it needs no SMTP server.
    let mut control_plane = ControlPlane::prepare(&place, "127.0.0.1:1")?;
    control_plane.start().await?;
    let login = Login { email: EMAIL.to_owned(), password: PASSWORD.to_owned(), code: None };
    let client = Client::new(&control_plane.url(), login)?;
    client.register().await?;
    let token = client.create_enrollment_token(REGION).await?;
    let mut agent = Agent::enrol(&place, REGION, &token).await?;
    agent.start()?;

    let shell = Shell::new(programs.join("hyperverge"), folder.path().join("config"));
    sign_in(&shell, &control_plane.url(), folder.path()).await?;
    incident(&shell, &client).await?;
    new_key(&shell, &client).await?;
    incident_by_name(&shell, &client).await?;
    new_route(&shell, &client).await?;

    ensure!(agent.terminate().await?, "the agent had to be killed");
    ensure!(control_plane.terminate().await?, "the control plane had to be killed");
    shell.fails(&["monitors", "list"], 6, &["not reachable"]).await
}

async fn sign_in(shell: &Shell, url: &str, folder: &Path) -> Result<()> {
    shell.fails(&["incidents", "list"], 3, &["hyperverge login"]).await?;
    let file = folder.join("password");
    let path = file.to_str().context("a path of text")?;
    let words = ["login", "--url", url, "--email", EMAIL, "--password-file", path];
    std::fs::write(&file, format!("{PASSWORD}\n"))?;
    shell.tell(&words).await?;
    let mode = std::fs::metadata(shell.tokens())?.permissions().mode();
    ensure!(mode & 0o777 == 0o600, "others may read the tokens: {mode:o}");

    // An invalid access token is refreshed, and the new token is saved.
    let mut kept: Value = serde_json::from_slice(&std::fs::read(shell.tokens())?)?;
    kept["access_token"] = json!("spent");
    std::fs::write(shell.tokens(), kept.to_string())?;
    shell.tell(&["monitors", "list"]).await?;
    let fresh: Value = serde_json::from_slice(&std::fs::read(shell.tokens())?)?;
    ensure!(fresh["access_token"] != "spent" && fresh["refresh_token"] != kept["refresh_token"]);

    // A failed sign-in must keep the existing session.
    std::fs::write(&file, "not the password\n")?;
    shell.fails(&words, 3, &["You are not signed in"]).await?;
    shell.tell(&["monitors", "list"]).await.map(drop)
}

async fn new_key(shell: &Shell, client: &Client) -> Result<()> {
    let job = json!({ "name": "backup", "kind": "heartbeat", "target": "a job" });
    client.create_monitor(&job).await?;
    let url = shell.tell(&["monitors", "new-key", "backup"]).await?;
    let shown = shell.tell(&["monitors", "show", "backup"]).await?;
    ensure!(shown.starts_with("backup is "), "{shown}");
    shell.tell(&["monitors", "pause", "backup"]).await?;
    ensure!(shell.tell(&["monitors", "show", "backup"]).await?.starts_with("backup is paused\n"));
    ensure!(url.contains("/ping/") && shown.contains(url.trim()), "{url} is not in {shown}");
    Ok(())
}

async fn incident(shell: &Shell, client: &Client) -> Result<()> {
    let target = Target::start().await?;
    let spec = json!({
        "name": "checkout", "target": target.url(), "interval": "1s", "timeout": "1s",
    });
    let monitor = client.create_monitor(&spec).await?;
    let regions = async || client.monitor_regions(&monitor).await;
    poll_api_until("it is up", WITHIN, regions, |seen| {
        let up = seen.verdict == "up" && seen.items.iter().all(|item| item.state == "up");
        Ok(if up { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{seen:?}")) })
    })
    .await?;
    let well = shell.tell(&["monitors", "explain", "checkout"]).await?;
    ensure!(well.contains("No notification: checkout was up in 1 of 1 regions"), "{well}");
    shell.fails(&["incidents", "ack", "checkout"], 4, &["checkout has no open incident"]).await?;

    target.set_mode(TargetMode::BrokenForAll);
    let found = poll_api_until(
        "an incident",
        WITHIN,
        async || client.incidents().await,
        |found| {
            let down = found.into_iter().find(|incident| incident.verdict == "down");
            Ok(down.map_or_else(|| PollStatus::Pending("none".into()), PollStatus::Ready))
        },
    )
    .await?;
    let id = found.id.to_string();
    let id = id.as_str();
    let list = shell.json(&["incidents", "list", "--monitor", "checkout"]).await?;
    ensure!(list["items"][0]["id"] == id, "{list}");
    ensure!(shell.tell(&["incidents", "list"]).await?.contains("checkout is down in 1 of 1"));
    let shown = shell.tell(&["monitors", "show", "checkout"]).await?;
    ensure!(shown.starts_with("checkout is down since "), "{shown}");

    shell.tell(&["incidents", "ack", "checkout"]).await?;
    ensure!(shell.json(&["incidents", "unack", "checkout"]).await?["state"] == "open");
    shell.tell(&["incidents", "silence", "checkout", "--for", "2h"]).await?;
    ensure!(shell.tell(&["incidents", "next", "checkout"]).await?.contains("Suppressed until"));
    ensure!(shell.json(&["incidents", "unsilence", "checkout"]).await?["suppression"].is_null());
    shell.fails(&["incidents", "unsilence", "checkout"], 1, &["is not silenced"]).await?;
    shell.fails(&["incidents", "resolve", "checkout"], 5, &["is not flapping"]).await?;
    shell.tell(&["incidents", "ack", "checkout"]).await?;
    shell.tell(&["incidents", "comment", "checkout", "the disk is full"]).await?;
    let show = shell.json(&["incidents", "show", id]).await?;
    ensure!(show["state"] == "acknowledged", "{show}");

    ensure!(shell.tell(&["incidents", "timeline", id]).await?.contains("opened"));
    let why = shell.tell(&["incidents", "explain", id]).await?;
    for words in ["1 of 1 regions down", "decided again: same", "eu-west: down"] {
        ensure!(why.contains(words), "{words} is not in {why}");
    }
    let written = shell.tell(&["incidents", "post-mortem", id]).await?;
    ensure!(written.contains("the disk is full"), "{written}");
    let then = shell.json(&["monitors", "explain", "checkout"]).await?;
    ensure!(then["source"] == "stored" && then["vote"]["down"] == 1, "{then}");

    let words = ["backtest", "checkout", "--fail-after", "50", "--recover-after", "3"];
    let tested = shell.json(&words).await?;
    ensure!(tested["proposed"]["policy"]["fail_after"] == 50, "{tested}");
    ensure!(tested["proposed"]["policy"]["quorum"] == "majority", "{tested}");
    ensure!(tested["present"]["outages"][0]["verdict"] == "down", "{tested}");
    ensure!(tested["sent"]["outages"][0]["acknowledged"] == true, "{tested}");
    ensure!(shell.tell(&words).await?.contains("Not known:"));

    let refused = ["backtest", "checkout", "--fail-after", "0"];
    shell.fails(&refused, 5, &["policy.fail_after must be 1 to 100"]).await?;
    let nobody = ["incidents", "show", "018f0000-0000-7000-8000-000000000000"];
    shell.fails(&nobody, 4, &["Not found"]).await?;
    shell.fails(&["incidents", "show", "../monitors"], 4, &["Not found"]).await?;
    shell.fails(&["incidents", "shwo"], 2, &["shwo"]).await
}

/// Checks selecting incidents by monitor name. An outage during an acknowledged warning opens a
/// second incident, which makes the name ambiguous.
async fn incident_by_name(shell: &Shell, client: &Client) -> Result<()> {
    let target = Target::start().await?;
    let spec = json!({ "name": "basket", "target": target.url(), "interval": "1s", "timeout": "1s",
        "warn": { "headers": { "X-Missing": "." } } });
    let path =
        format!("incidents?state=unresolved&monitor={}", client.create_monitor(&spec).await?);
    let open = async |count: usize| {
        let list = async || client.get::<Page<Incident>>(&path).await;
        poll_api_until("its incidents", WITHIN, list, |page| {
            let ids: Vec<_> = page.items.iter().map(|one| one.id.to_string()).collect();
            Ok(if ids.len() == count { PollStatus::Ready(ids) } else { PollStatus::Pending(format!("{ids:?}")) })
        })
        .await
    };

    let warning = open(1).await?;
    for command in ["timeline", "explain", "evidence", "post-mortem", "ack"] {
        shell.tell(&["incidents", command, "basket"]).await?;
    }
    ensure!(shell.json(&["incidents", "show", "basket"]).await?["id"] == warning[0]);

    target.set_mode(TargetMode::BrokenForAll);
    let both = open(2).await?;
    let ack = ["incidents", "ack", "basket"];
    shell.fails(&ack, 1, &["basket has 2 open incidents", &both[0], &both[1]]).await?;
    shell.tell(&["monitors", "pause", "basket"]).await?;
    open(0).await?;
    shell.fails(&ack, 4, &["basket has no open incident; its newest one is "]).await?;
    shell.fails(&["incidents", "ack", "baskte"], 4, &["nor a monitor's name"]).await
}

async fn new_route(shell: &Shell, client: &Client) -> Result<()> {
    for name in ["chat", "sms", "call"] {
        let config = json!({ "to": [EMAIL] });
        let channel = json!({ "name": name, "kind": "email", "config": config, "enabled": false });
        client.create_channel(&channel).await?;
    }

    let words = |line: &'static str| line.split(' ').collect::<Vec<_>>();
    let mut create = words(
        "routes create nights --channel chat --label team=shop --severity critical \
         --escalate 10m=sms --escalate 20m=sms,call --set",
    );
    create.push("hours=[{on: [saturday, sunday], time_zone: Europe/Berlin}]");
    ensure!(shell.tell(&create).await?.contains("nights"));

    let route = &client.get::<Value>("routes").await?["items"][0];
    let steps = json!([{ "after": "10m", "channels": ["sms"] },
        { "after": "20m", "channels": ["sms", "call"] }]);
    ensure!(route["channels"] == json!(["chat"]) && route["escalate"] == steps, "{route}");
    ensure!(route["match"]["labels"] == json!({ "team": "shop" }), "{route}");
    ensure!(route["match"]["severity"] == json!(["critical"]), "{route}");
    ensure!(route["hours"][0]["on"] == json!(["saturday", "sunday"]), "{route}");

    shell.fails(&create, 5, &["name"]).await?;
    shell.fails(&words("routes create days --channel chta"), 5, &["channels"]).await?;
    shell.fails(&words("routes create days --channel chat --escalate sms"), 2, &["10m="]).await
}
