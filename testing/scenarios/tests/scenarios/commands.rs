//! Tests the CLI against a real control plane: sign-in, incidents, explanations, backtests and exit
//! codes.

use crate::shell::CliRunner;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Incident, Login, Page};
use hyperverge_cli::demo::target::{Target, TargetMode};
use hyperverge_cli::fleet::{Agent, Binaries, ControlPlane, FleetConfig};
use hyperverge_cli::wait::{PollStatus, poll_api_until, poll_until};
use hyperverge_e2e::required_env;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

const EMAIL: &str = "owner@example.com";
const PASSWORD: &str = "correct horse battery staple";
const REGION: &str = "eu-west";
const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test(flavor = "multi_thread")]
async fn cli_explains_and_manages_incidents() -> Result<()> {
    hyperverge_trust::crypto_provider().install_default().ok();
    let dir = tempfile::tempdir()?;
    let bin_dir = PathBuf::from(required_env("HYPERVERGE_TEST_BIN_DIR")?);
    let workspace = FleetConfig::new(Binaries::in_dir(&bin_dir)?, dir.path().to_owned());
    // This test sends no notifications, so it needs no SMTP server.
    let mut control_plane = ControlPlane::prepare(&workspace, "127.0.0.1:1")?;
    control_plane.start().await?;
    let login = Login { email: EMAIL.to_owned(), password: PASSWORD.to_owned(), code: None };
    let client = Client::new(&control_plane.url(), login)?;
    client.register(None).await?;
    let token = client.create_enrollment_token(REGION).await?;
    let mut agent = Agent::enrol(&workspace, REGION, &token).await?;
    agent.start()?;

    let cli = CliRunner::new(bin_dir.join("hyperverge"), dir.path().join("config"));
    check_sign_in(&cli, &control_plane.url(), dir.path()).await?;
    check_incident_commands(&cli, &client).await?;
    check_ping_key_rotation(&cli, &client).await?;
    check_incident_lookup_by_name(&cli, &client).await?;
    check_route_creation(&cli, &client).await?;
    check_one_row_per_cause(&cli).await?;

    ensure!(agent.terminate().await?, "the agent had to be killed");
    ensure!(control_plane.terminate().await?, "the control plane had to be killed");
    cli.expect_failure(&["monitors", "list"], 6, &["not reachable"]).await
}

async fn check_sign_in(cli: &CliRunner, url: &str, dir: &Path) -> Result<()> {
    cli.expect_failure(&["incidents", "list"], 3, &["hyperverge login"]).await?;
    let file = dir.join("password");
    let path = file.to_str().context("a path of text")?;
    let args = ["login", "--url", url, "--email", EMAIL, "--password-file", path];
    std::fs::write(&file, format!("{PASSWORD}\n"))?;
    cli.run_ok(&args).await?;
    let mode = std::fs::metadata(cli.session_file())?.permissions().mode();
    ensure!(mode & 0o777 == 0o600, "others may read the tokens: {mode:o}");

    // An invalid access token is refreshed, and the new token is saved.
    let mut session: Value = serde_json::from_slice(&std::fs::read(cli.session_file())?)?;
    session["access_token"] = json!("spent");
    std::fs::write(cli.session_file(), session.to_string())?;
    cli.run_ok(&["monitors", "list"]).await?;
    let refreshed_session: Value = serde_json::from_slice(&std::fs::read(cli.session_file())?)?;
    ensure!(
        refreshed_session["access_token"] != "spent"
            && refreshed_session["refresh_token"] != session["refresh_token"]
    );

    // A failed sign-in must keep the existing session.
    std::fs::write(&file, "not the password\n")?;
    cli.expect_failure(&args, 3, &["Authentication required"]).await?;
    cli.run_ok(&["monitors", "list"]).await.map(drop)
}

async fn check_ping_key_rotation(cli: &CliRunner, client: &Client) -> Result<()> {
    let job = json!({ "name": "backup", "kind": "heartbeat", "target": "a job" });
    client.create_monitor(&job).await?;
    let url = cli.run_ok(&["monitors", "new-key", "backup"]).await?;
    let details = cli.run_ok(&["monitors", "show", "backup"]).await?;
    ensure!(details.starts_with("backup is "), "{details}");
    cli.run_ok(&["monitors", "pause", "backup"]).await?;
    ensure!(cli.run_ok(&["monitors", "show", "backup"]).await?.starts_with("backup is paused\n"));
    ensure!(url.contains("/ping/") && details.contains(url.trim()), "{url} is not in {details}");
    Ok(())
}

async fn check_incident_commands(cli: &CliRunner, client: &Client) -> Result<()> {
    let target = Target::start().await?;
    let spec = json!({
        "name": "checkout", "target": target.url(), "interval": "1s", "timeout": "1s",
    });
    let monitor = client.create_monitor(&spec).await?;
    let regions = async || client.monitor_regions(&monitor).await;
    poll_api_until("it is up", TIMEOUT, regions, |state| {
        let is_up = state.verdict == "up" && state.items.iter().all(|item| item.state == "up");
        Ok(if is_up { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{state:?}")) })
    })
    .await?;
    let healthy_explanation = cli.run_ok(&["monitors", "explain", "checkout"]).await?;
    ensure!(
        healthy_explanation.contains("No alert sent: checkout was up in 1 of 1 regions"),
        "{healthy_explanation}"
    );
    cli.expect_failure(&["incidents", "ack", "checkout"], 4, &["checkout has no open incident"])
        .await?;

    target.set_mode(TargetMode::BrokenForAll);
    let outage = poll_api_until(
        "an incident",
        TIMEOUT,
        async || client.incidents().await,
        |incidents| {
            let down_incident = incidents.into_iter().find(|incident| incident.verdict == "down");
            Ok(down_incident.map_or_else(|| PollStatus::Pending("none".into()), PollStatus::Ready))
        },
    )
    .await?;
    let id = outage.id.to_string();
    let id = id.as_str();
    let list = cli.run_json(&["incidents", "list", "--monitor", "checkout"]).await?;
    ensure!(list["items"][0]["id"] == id, "{list}");
    ensure!(cli.run_ok(&["incidents", "list"]).await?.contains("checkout is down in eu-west"));
    let details = cli.run_ok(&["monitors", "show", "checkout"]).await?;
    ensure!(details.starts_with("checkout is down since "), "{details}");

    ensure!(cli.run_ok(&["incidents", "ack", "checkout"]).await?.contains("  down: "));
    ensure!(cli.run_json(&["incidents", "unack", "checkout"]).await?["state"] == "open");
    for duration in ["1h", "2h"] {
        cli.run_ok(&["incidents", "silence", "checkout", "--for", duration]).await?;
    }
    ensure!(cli.run_ok(&["incidents", "next", "checkout"]).await?.contains("Suppressed until"));
    ensure!(cli.run_json(&["incidents", "unsilence", "checkout"]).await?["suppression"].is_null());
    cli.expect_failure(&["incidents", "unsilence", "checkout"], 1, &["is not silenced"]).await?;
    cli.expect_failure(&["incidents", "resolve", "checkout"], 5, &["is not flapping"]).await?;
    cli.run_ok(&["incidents", "ack", "checkout"]).await?;
    cli.run_ok(&["incidents", "comment", "checkout", "the disk is full"]).await?;
    let incident_json = cli.run_json(&["incidents", "show", id]).await?;
    ensure!(incident_json["state"] == "acknowledged", "{incident_json}");

    check_incident_reports(cli, id).await?;

    let args = ["backtest", "checkout", "--fail-after", "50", "--recover-after", "3"];
    let backtest = cli.run_json(&args).await?;
    ensure!(backtest["proposed"]["policy"]["fail_after"] == 50, "{backtest}");
    ensure!(backtest["proposed"]["policy"]["quorum"] == "majority", "{backtest}");
    ensure!(backtest["present"]["outages"][0]["verdict"] == "down", "{backtest}");
    ensure!(backtest["sent"]["outages"][0]["acknowledged"] == true, "{backtest}");
    ensure!(cli.run_ok(&args).await?.contains("Note:"));

    let invalid_args = ["backtest", "checkout", "--fail-after", "0"];
    cli.expect_failure(&invalid_args, 5, &["policy.fail_after must be between 1 and 100"]).await?;
    let unknown_id_args = ["incidents", "show", "018f0000-0000-7000-8000-000000000000"];
    cli.expect_failure(&unknown_id_args, 4, &["Not found"]).await?;
    cli.expect_failure(&["incidents", "show", "../monitors"], 4, &["Not found"]).await?;
    cli.expect_failure(&["incidents", "shwo"], 2, &["shwo"]).await
}

/// Checks the timeline, explanations and post-mortem of the `checkout` outage.
async fn check_incident_reports(cli: &CliRunner, id: &str) -> Result<()> {
    ensure!(cli.run_ok(&["incidents", "timeline", id]).await?.contains("opened"));
    let explanation = cli.run_ok(&["incidents", "explain", id]).await?;
    for expected in ["1 of 1 regions down", "replay result: same", "eu-west: down"] {
        ensure!(explanation.contains(expected), "{expected} is not in {explanation}");
    }
    let post_mortem = cli.run_ok(&["incidents", "post-mortem", id]).await?;
    ensure!(post_mortem.contains("the disk is full"), "{post_mortem}");
    let explanation_json = cli.run_json(&["monitors", "explain", "checkout"]).await?;
    ensure!(
        explanation_json["source"] == "stored" && explanation_json["vote"]["down"] == 1,
        "{explanation_json}"
    );
    Ok(())
}

/// Checks selecting incidents by monitor name. An outage during an acknowledged warning opens a
/// second incident, which makes the name ambiguous.
async fn check_incident_lookup_by_name(cli: &CliRunner, client: &Client) -> Result<()> {
    let target = Target::start().await?;
    let spec = json!({ "name": "basket", "target": target.url(), "interval": "1s", "timeout": "1s",
        "warn": { "headers": { "X-Missing": "." } } });
    let path =
        format!("incidents?state=unresolved&monitor={}", client.create_monitor(&spec).await?);
    let wait_for_open_incidents = async |count: usize| {
        let list = async || client.get::<Page<Incident>>(&path).await;
        poll_api_until("its incidents", TIMEOUT, list, |page| {
            let ids: Vec<_> = page.items.iter().map(|item| item.id.to_string()).collect();
            Ok(if ids.len() == count {
                PollStatus::Ready(ids)
            } else {
                PollStatus::Pending(format!("{ids:?}"))
            })
        })
        .await
    };

    let warning_ids = wait_for_open_incidents(1).await?;
    for command in ["timeline", "explain", "evidence", "post-mortem", "ack"] {
        cli.run_ok(&["incidents", command, "basket"]).await?;
    }
    ensure!(cli.run_json(&["incidents", "show", "basket"]).await?["id"] == warning_ids[0]);

    target.set_mode(TargetMode::BrokenForAll);
    let open_ids = wait_for_open_incidents(2).await?;
    let ack = ["incidents", "ack", "basket"];
    cli.expect_failure(&ack, 1, &["basket has 2 open incidents", &open_ids[0], &open_ids[1]])
        .await?;
    cli.run_ok(&["monitors", "pause", "basket"]).await?;
    wait_for_open_incidents(0).await?;
    cli.expect_failure(&ack, 4, &["basket has no open incident; its latest incident is "]).await?;
    cli.expect_failure(&["incidents", "ack", "baskte"], 4, &["or a monitor name"]).await
}

async fn check_route_creation(cli: &CliRunner, client: &Client) -> Result<()> {
    for name in ["chat", "sms", "call"] {
        let config = json!({ "to": [EMAIL] });
        let channel = json!({ "name": name, "kind": "email", "config": config, "enabled": false });
        client.create_channel(&channel).await?;
    }

    let split_args = |line: &'static str| line.split(' ').collect::<Vec<_>>();
    let mut create_args = split_args(
        "routes create nights --channel chat --label team=shop --severity critical \
         --escalate 10m=sms --escalate 20m=sms,call --set",
    );
    create_args.push("hours=[{on: [saturday, sunday], time_zone: Europe/Berlin}]");
    ensure!(cli.run_ok(&create_args).await?.contains("nights"));

    let route = &client.get::<Value>("routes").await?["items"][0];
    let steps = json!([{ "after": "10m", "channels": ["sms"] },
        { "after": "20m", "channels": ["sms", "call"] }]);
    ensure!(route["channels"] == json!(["chat"]) && route["escalate"] == steps, "{route}");
    ensure!(route["match"]["labels"] == json!({ "team": "shop" }), "{route}");
    ensure!(route["match"]["severity"] == json!(["critical"]), "{route}");
    ensure!(route["hours"][0]["on"] == json!(["saturday", "sunday"]), "{route}");

    cli.expect_failure(&create_args, 5, &["name"]).await?;
    cli.expect_failure(&split_args("routes create days --channel chta"), 5, &["channels"]).await?;
    cli.expect_failure(
        &split_args("routes create days --channel chat --escalate sms"),
        2,
        &["10m="],
    )
    .await
}

async fn check_one_row_per_cause(cli: &CliRunner) -> Result<()> {
    cli.run_line("monitors pause checkout").await?;
    wait_for_status(cli, "No open incidents.").await?;
    // Use another host, or the group could include the incident that has just ended.
    for number in 1..=4 {
        cli.run_line(&format!(
            "monitors create dead-{number} http://127.1.0.1:1/{number} -i 1s -l host=dead --paused"
        ))
        .await?;
    }
    cli.run_line("monitors resume -l host=dead --yes").await?;

    let status = wait_for_status(cli, "4 monitors on the host 127.1.0.1 are down").await?;
    // The warning below the table also names monitors, because they have no working channel.
    let rows = |status: &str| -> Vec<String> {
        let lines = status.lines().skip(2).take_while(|line| !line.starts_with("Warning:"));
        lines.map(str::to_owned).collect()
    };
    ensure!(matches!(&rows(&status)[..], [row] if !row.contains("dead-")), "{status}");
    let expanded = rows(&cli.run_line("status --expand").await?);
    ensure!(
        expanded.len() == 4 && expanded.iter().all(|row| row.contains("dead-")),
        "{expanded:?}"
    );

    for (flags, expected_rows) in [
        ("", 4),
        ("--collapse", 1),
        ("--search dead-2", 1),
        ("--since 1h", 4),
        ("--until 1h", 0),
        ("--until today", 4),
        ("--state active", 4),
        ("--state closed", 0),
        ("--state all --limit 3", 3),
    ] {
        let table = cli.run_line(&format!("incidents list -l host=dead {flags}")).await?;
        ensure!(table.lines().skip(1).count() == expected_rows, "{flags}: {table}");
    }

    let group = cli.run_json(&["incidents", "show", "dead-1"]).await?["group"].take();
    let lead = group["lead"].as_str().context("the group has no lead")?;
    for member in ["dead-1", "dead-2"] {
        let table = cli.run_line(&format!("incidents list --collapse -S {member}")).await?;
        ensure!(table.contains(lead), "{table}");
    }
    cli.run_ok(&["incidents", "ack", lead]).await?;
    for id in [lead, group["id"].as_str().context("the group has no ID")?] {
        let table = cli.run_line(&format!("incidents list --group {id} --state acked")).await?;
        ensure!(table.matches("dead-").count() == 4, "{table}");
    }

    cli.run_line("incidents silence dead-1").await?;
    let output = cli.run(&["incidents", "unsilence", "dead-1"]).await?;
    ensure!(output.stderr.contains("Ended 1 silence for dead-1."), "{output:?}");
    Ok(())
}

/// Returns the output of `hyperverge status` once it contains `text`.
async fn wait_for_status(cli: &CliRunner, text: &'static str) -> Result<String> {
    poll_until(text, TIMEOUT, async || {
        let status = cli.run_line("status").await?;
        Ok(if status.contains(text) {
            PollStatus::Ready(status)
        } else {
            PollStatus::Pending(status)
        })
    })
    .await
}
