//! Runs every API call and `hyperverge` command in the documentation.
//!
//! A page's `sh` code blocks run in order in one shell. Blocks that modify the host are marked
//! `sh host` instead, and `make campaign NAME=manual` runs those for the README and the quick
//! start.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::wait::{PollStatus, poll_until};
use hyperverge_e2e::{Bed, Setup, contract, variable};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::process::Command;

const REGIONS: [&str; 2] = ["eu-west", "us-east"];
const WITHIN: Duration = Duration::from_secs(60);
/// Time limit for running all commands on one page.
const PAGE_WITHIN: Duration = Duration::from_secs(60);
const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

#[tokio::test(flavor = "multi_thread")]
async fn every_command_in_the_documentation_works() -> Result<()> {
    let pages = pages()?;
    ensure!(pages.len() > 5, "only {} pages have commands", pages.len());
    let bed = Bed::raise(Setup { regions: REGIONS.to_vec(), ..Setup::default() }).await?;
    let token: Value =
        bed.client.post("api-tokens", &json!({ "name": "reader", "role": "owner" })).await?;
    let token = token["token"].as_str().context("a token")?.to_owned();

    let mut failed = Vec::new();
    for (page, commands) in pages {
        furnish(&bed).await?;
        if let Err(error) = run(&bed, &token, &commands).await {
            failed.push(format!("==== {}\n{error:#}", page.display()));
        }
    }
    ensure!(failed.is_empty(), "{}", failed.join("\n\n"));
    bed.finish_after_faults().await
}

#[test]
fn the_reference_lists_every_command() -> Result<()> {
    let today = contract::commands_page(Path::new(&variable("HYPERVERGE_TEST_BIN_DIR")?))?;
    let page = std::fs::read_to_string(contract::COMMANDS_PAGE)?;
    let differs = today.lines().find(|line| !page.contains(line));
    ensure!(page == today, "the list is not current (first: {differs:?}); run `make commands`");
    Ok(())
}

/// Creates the resources that the examples assume. This runs before each page, because a page may
/// delete them.
async fn furnish(bed: &Bed) -> Result<()> {
    let hook = bed.receiver()?.webhook_url("documentation");
    let parts = json!([{ "name": "Payments API", "monitors": ["payments-api"] }]);
    let monitor = |name: &str, target: String| {
        let spec = json!({ "name": name, "target": target, "interval": "1s", "timeout": "1s" });
        ("monitors", spec)
    };
    let furniture = [
        ("channels", json!({ "name": "on-call", "kind": "webhook", "config": { "url": hook } })),
        // Nothing listens on this port, so the monitor fails.
        monitor("shop", "http://127.0.0.1:1/".to_owned()),
        monitor("checkout", bed.target.url()),
        monitor("payments-api", bed.target.url()),
        (
            "status-pages",
            json!({ "name": "store", "title": "Example Store", "published": true,
                "groups": [{ "name": "Payments", "parts": parts }] }),
        ),
    ];

    for (list, what) in furniture {
        let name = what["name"].as_str().unwrap_or_default();
        if bed.id_of(list, name).await.is_err() {
            let made = bed.client.post::<Value>(list, &what).await;
            if let Some(secret) = made.with_context(|| format!("making {name}"))?["secret"].as_str()
            {
                bed.receiver()?.set_secret("documentation", secret)?;
            }
        }
    }

    poll_until("an incident of shop", WITHIN, async || {
        let open = bed.client.incidents().await?;
        let is_down = open.iter().any(|incident| incident.verdict == "down");
        Ok(if is_down { PollStatus::Ready(()) } else { PollStatus::Pending(format!("{open:?}")) })
    })
    .await
}

async fn run(bed: &Bed, token: &str, commands: &str) -> Result<()> {
    let folder = tempfile::tempdir()?;
    let programs = variable("HYPERVERGE_TEST_BIN_DIR")?;
    let path = format!("{programs}:{}", variable("PATH")?);
    let url = bed.control_plane.url();
    let mut typed = commands.replace("http://127.0.0.1:4000", &url);
    for agent in bed.client.agents().await? {
        typed = typed.replace(&format!("{}-1", agent.region), &agent.id);
    }

    let shell = Command::new("bash")
        .args(["-eux", "-o", "pipefail", "-c", &typed])
        .current_dir(folder.path())
        .env("PATH", path)
        .env("HOME", folder.path())
        .env("HYPERVERGE_URL", &url)
        .env("HYPERVERGE_TOKEN", token)
        .envs([("TOKEN", "made-up-token"), ("NEW_TOKEN", "another-made-up-token")])
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output();
    let output = tokio::time::timeout(PAGE_WITHIN, shell).await.context("it does not end")??;

    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (out, err) = (text(&output.stdout), text(&output.stderr));
    ensure!(output.status.success(), "{}\n{out}\n{err}", output.status);
    // Also look for error responses, because `curl` exits successfully when the API rejects a
    // request.
    ensure!(!out.contains("\"instance\":"), "{out}\n{err}");
    Ok(())
}

/// Returns each page that contains shell blocks, with the blocks joined into one script.
fn pages() -> Result<Vec<(PathBuf, String)>> {
    let root = Path::new(ROOT);
    let mut pages = vec![root.join("README.md")];
    let mut folders = vec![root.join("docs")];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder)? {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path);
            } else {
                pages.push(path);
            }
        }
    }
    pages.retain(|page| page.extension().is_some_and(|extension| extension == "md"));
    pages.sort();

    let mut found = Vec::new();
    for page in pages {
        let text = std::fs::read_to_string(&page)?;
        let blocks = text.split("\n```sh\n").skip(1);
        let commands: Vec<&str> = blocks.filter_map(|rest| rest.split("\n```").next()).collect();
        if !commands.is_empty() {
            found.push((page, commands.join("\n")));
        }
    }
    Ok(found)
}
