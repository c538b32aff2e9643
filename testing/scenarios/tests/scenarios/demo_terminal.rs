//! Tests the interactive `hyperverge demo` in a terminal, including its menu and web console.

use anyhow::{Context, Result, bail, ensure};
use hyperverge_cli::client::{Client, Login};
use hyperverge_e2e::required_env;
use serde_json::Value;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

const MANIFEST_DIR: &str = env!("CARGO_MANIFEST_DIR");
const TIMEOUT: Duration = Duration::from_secs(120);
/// A Python script that runs a command in a pseudo-terminal. Killing the script sends the command
/// `SIGHUP`.
const PTY_WRAPPER: &str =
    "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

#[tokio::test(flavor = "multi_thread")]
async fn demo_populates_every_console_page() -> Result<()> {
    let demo = Terminal::start().await?;
    let mut command = Command::new("node");
    command
        .arg(format!("{MANIFEST_DIR}/console/demo-pages.mjs"))
        .env("MODULES", format!("{MANIFEST_DIR}/../../control-plane/console"))
        .env("BASE", demo.labelled_value("Console")?.trim_end_matches('/'))
        .env("EMAIL", demo.labelled_value("Login")?)
        .env("PASSWORD", demo.labelled_value("Password")?)
        .env("REPORT", demo.labelled_value("Report")?)
        .env("STATUS", demo.labelled_value("Status")?);
    let output = command.kill_on_drop(true).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    demo.quit().await
}

#[tokio::test(flavor = "multi_thread")]
async fn demo_alerts_on_slow_region_and_explains_flapping() -> Result<()> {
    let mut demo = Terminal::start().await?;
    demo.press("4").await?;
    demo.expect(&[">> chat", "ap-south"]).await?;
    demo.press("2").await?;
    demo.expect(&[">> webhook", "[DOWN] checkout"]).await?;
    demo.press("3").await?;
    demo.expect(&["incident resolved"]).await?;
    demo.press("2").await?;
    demo.expect(&[">> webhook", "[DOWN] checkout"]).await?;
    demo.press("3").await?;
    demo.expect(&["recovery notification delayed", "checkout is flapping"]).await?;
    demo.expect(&["reason:", "flapping threshold: 4"]).await?;
    demo.quit().await
}

#[tokio::test(flavor = "multi_thread")]
async fn generated_history_has_notifications_and_backup_uptime() -> Result<()> {
    hyperverge_trust::crypto_provider().install_default().ok();
    let demo = Terminal::start().await?;
    let login = Login {
        email: demo.labelled_value("Login")?.to_owned(),
        password: demo.labelled_value("Password")?.to_owned(),
        code: None,
    };
    let client = Client::new(demo.labelled_value("Console")?.trim_end_matches('/'), login)?;

    let backup: Value = client.get("monitors/backup").await?;
    let backup_id = backup["id"].as_str().context("no ID")?;
    let history: Value = client.get(&format!("history?monitor={backup_id}&days=90")).await?;
    let time = &history["items"][0]["time"];
    ensure!(time["up"].as_f64() > Some(88.0 * 86_400.0), "the backup has no history: {time}");

    let mut outages = client.incidents().await?;
    outages.retain(|incident| incident.summary.contains("(generated)"));
    ensure!(outages.len() == 6, "{outages:?}");
    for outage in outages {
        let explanation: Value = client.get(&format!("incidents/{}/explain", outage.id)).await?;
        let deliveries = explanation["deliveries"].as_array().context("no deliveries")?;
        for kind in ["opened", "resolved"] {
            let was_delivered =
                |delivery: &Value| delivery["kind"] == kind && delivery["state"] == "delivered";
            ensure!(
                deliveries.iter().any(was_delivered),
                "no `{kind}` notification: {deliveries:?}"
            );
        }
    }
    ensure!(!demo.screen.contains(">> webhook"), "a past alert was sent:\n{}", demo.screen);
    demo.quit().await
}

struct Terminal {
    process: Child,
    stdin: ChildStdin,
    lines: Lines<BufReader<ChildStdout>>,
    screen: String,
}

impl Terminal {
    /// Starts the demo, and waits for its menu.
    async fn start() -> Result<Self> {
        let binary = Path::new(&required_env("HYPERVERGE_TEST_BIN_DIR")?).join("hyperverge");
        let mut command = Command::new("python3");
        command.args(["-c", PTY_WRAPPER]).arg(binary).arg("demo").kill_on_drop(true);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let (stdin, output) =
            process.stdin.take().zip(process.stdout.take()).context("no pipes")?;
        let lines = BufReader::new(output).lines();
        let mut terminal = Self { process, stdin, lines, screen: String::new() };
        terminal.expect(&["q quit"]).await?;
        Ok(terminal)
    }

    /// Reads output until a line contains all of `patterns`.
    async fn expect(&mut self, patterns: &[&str]) -> Result<()> {
        let read_until_match = async {
            while let Ok(Some(line)) = self.lines.next_line().await {
                self.screen += &format!("{line}\n");
                if patterns.iter().all(|pattern| line.contains(pattern)) {
                    return true;
                }
            }
            false
        };
        if tokio::time::timeout(TIMEOUT, read_until_match).await != Ok(true) {
            bail!("no further line has {patterns:?}:\n{}", self.screen);
        }
        Ok(())
    }

    /// Returns the value that the demo printed after the label `name`.
    fn labelled_value(&self, name: &str) -> Result<&str> {
        let rest = self.screen.lines().find_map(|line| line.strip_prefix(&format!("  {name} ")));
        rest.map(str::trim).with_context(|| format!("{name} is missing:\n{}", self.screen))
    }

    async fn press(&mut self, key: &str) -> Result<()> {
        Ok(self.stdin.write_all(format!("{key}\n").as_bytes()).await?)
    }

    async fn quit(mut self) -> Result<()> {
        self.press("q").await?;
        let status = tokio::time::timeout(TIMEOUT, self.process.wait()).await??;
        ensure!(status.success(), "{status}:\n{}", self.screen);
        Ok(())
    }
}
