//! Runs every API call and `hyperverge` command in the documentation.
//!
//! A page's `sh` code blocks run in order in one shell. Blocks that modify the host are marked
//! `sh host` instead, and `make campaign NAME=manual` runs those for the README and the quick
//! start.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::{Testbed, TestbedConfig, contract, required_env, targets};
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::process::Command;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for running all commands on one page.
const PAGE_TIMEOUT: Duration = Duration::from_secs(60);
const REPO_ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

#[tokio::test(flavor = "multi_thread")]
async fn documented_commands_succeed() -> Result<()> {
    let pages = collect_page_scripts()?;
    ensure!(pages.len() > 5, "only {} pages have commands", pages.len());
    let testbed =
        Testbed::start(TestbedConfig { regions: REGIONS.to_vec(), ..TestbedConfig::default() })
            .await?;
    let token: Value =
        testbed.client.post("api-tokens", &json!({ "name": "reader", "role": "owner" })).await?;
    let token = token["token"].as_str().context("a token")?.to_owned();

    let slack = targets::start_tcp_server(Ipv4Addr::LOCALHOST.into(), |_| {
        "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok".to_owned()
    })?;

    let mut failures = Vec::new();
    for (page, commands) in pages {
        // The quick start uses the reader's own website and Slack workspace.
        let commands = commands
            .replace("https://your-site.example", &testbed.target.url())
            .replace("https://hooks.slack.com", &format!("http://{slack}"));
        create_fixtures(&testbed).await?;
        if let Err(error) = run_commands(&testbed, &token, &commands).await {
            failures.push(format!("==== {}\n{error:#}", page.display()));
        }
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n\n"));
    testbed.finish_after_faults().await
}

#[test]
fn command_reference_is_up_to_date() -> Result<()> {
    let expected =
        contract::render_commands_page(Path::new(&required_env("HYPERVERGE_TEST_BIN_DIR")?))?;
    let page = std::fs::read_to_string(contract::COMMANDS_PAGE)?;
    let first_difference = expected.lines().find(|line| !page.contains(line));
    ensure!(
        page == expected,
        "the list is not current (first: {first_difference:?}); run `make references`"
    );
    Ok(())
}

/// Creates the resources that the examples assume. This runs before each page, because a page may
/// delete them.
async fn create_fixtures(testbed: &Testbed) -> Result<()> {
    let webhook_url = testbed.receiver()?.webhook_url("documentation");
    let parts = json!([{ "name": "Payments API", "monitors": ["payments-api"] }]);
    let monitor = |name: &str, target: String| {
        let spec = json!({ "name": name, "target": target, "interval": "1s", "timeout": "1s" });
        ("monitors", spec)
    };
    let fixtures = [
        (
            "channels",
            json!({ "name": "on-call", "kind": "webhook", "config": { "url": webhook_url } }),
        ),
        // Nothing listens on this port, so the monitor fails.
        monitor("shop", "http://127.0.0.1:1/".to_owned()),
        monitor("checkout", testbed.target.url()),
        monitor("payments-api", testbed.target.url()),
        (
            "status-pages",
            json!({ "name": "store", "title": "Example Store", "published": true,
                "groups": [{ "name": "Payments", "parts": parts }] }),
        ),
    ];

    for (collection, resource) in fixtures {
        let name = resource["name"].as_str().unwrap_or_default();
        if testbed.find_id(collection, name).await.is_err() {
            let create_result = testbed.client.post::<Value>(collection, &resource).await;
            if let Some(secret) =
                create_result.with_context(|| format!("making {name}"))?["secret"].as_str()
            {
                testbed.receiver()?.set_secret("documentation", secret)?;
            }
        }
    }

    poll_until("an incident of shop", TIMEOUT, async || {
        let incidents = testbed.client.incidents().await?;
        let is_down = incidents.iter().any(|incident| incident.verdict == "down");
        Ok(if is_down {
            PollStatus::Ready(())
        } else {
            PollStatus::Pending(format!("{incidents:?}"))
        })
    })
    .await
}

async fn run_commands(testbed: &Testbed, token: &str, commands: &str) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let bin_dir = required_env("HYPERVERGE_TEST_BIN_DIR")?;
    let path = format!("{bin_dir}:{}", required_env("PATH")?);
    let url = testbed.control_plane.url();
    let mut script = commands.replace("http://127.0.0.1:4000", &url);
    for agent in testbed.client.agents().await? {
        script = script.replace(&format!("{}-1", agent.region), &agent.id);
    }

    let shell = Command::new("bash")
        .args(["-eux", "-o", "pipefail", "-c", &script])
        .current_dir(dir.path())
        .env("PATH", path)
        .env("HOME", dir.path())
        .env("HYPERVERGE_URL", &url)
        .env("HYPERVERGE_TOKEN", token)
        .envs([("TOKEN", "made-up-token"), ("NEW_TOKEN", "another-made-up-token")])
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(PAGE_TIMEOUT, shell).await.context("it does not end")??;

    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let stdout = text(&output.stdout);
    let stderr = text(&output.stderr);
    ensure!(output.status.success(), "{}\n{stdout}\n{stderr}", output.status);
    // Also look for error responses, because `curl` exits successfully when the API rejects a
    // request.
    ensure!(!stdout.contains("\"instance\":"), "{stdout}\n{stderr}");
    Ok(())
}

/// Returns each page that contains shell blocks, with the blocks joined into one script.
fn collect_page_scripts() -> Result<Vec<(PathBuf, String)>> {
    let root = Path::new(REPO_ROOT);
    let mut pages = vec![root.join("README.md")];
    let mut dirs = vec![root.join("docs")];
    while let Some(folder) = dirs.pop() {
        for entry in std::fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                dirs.push(path);
            } else {
                pages.push(path);
            }
        }
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.sort();

    let mut scripts = Vec::new();
    for page in pages {
        let text = std::fs::read_to_string(&page)?;
        let blocks = text.split("\n```sh\n").skip(1);
        let commands: Vec<&str> = blocks.filter_map(|rest| rest.split("\n```").next()).collect();
        if !commands.is_empty() {
            scripts.push((page, commands.join("\n")));
        }
    }
    Ok(scripts)
}
