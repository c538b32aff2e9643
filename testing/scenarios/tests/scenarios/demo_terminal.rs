//! Tests the interactive `hyperverge demo` in a terminal, including its menu and web console.

use anyhow::{Context, Result, bail, ensure};
use hyperverge_e2e::variable;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

const SCENARIOS: &str = env!("CARGO_MANIFEST_DIR");
const WITHIN: Duration = Duration::from_secs(120);
/// A Python script that runs a command in a pseudo-terminal. Killing the script sends the command
/// `SIGHUP`.
const AT_TERMINAL: &str =
    "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

#[tokio::test(flavor = "multi_thread")]
async fn no_page_is_empty() -> Result<()> {
    let demo = Terminal::start().await?;
    let mut walk = Command::new("node");
    walk.arg(format!("{SCENARIOS}/console/demo-pages.mjs"))
        .env("MODULES", format!("{SCENARIOS}/../../control-plane/console"))
        .env("BASE", demo.value("Console")?.trim_end_matches('/'))
        .env("EMAIL", demo.value("Login")?)
        .env("PASSWORD", demo.value("Password")?)
        .env("REPORT", demo.value("Report")?)
        .env("STATUS", demo.value("Status")?);
    let ended = walk.kill_on_drop(true).output().await?;
    ensure!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
    demo.quit().await
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_region_reaches_the_chat_and_flapping_is_explained() -> Result<()> {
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
    demo.expect(&["no all-clear yet", "checkout is flapping"]).await?;
    demo.expect(&["why: ", "4 are too many"]).await?;
    demo.quit().await
}

struct Terminal {
    process: Child,
    keys: ChildStdin,
    lines: Lines<BufReader<ChildStdout>>,
    screen: String,
}

impl Terminal {
    /// Starts the demo, and waits for its menu.
    async fn start() -> Result<Self> {
        let program = Path::new(&variable("HYPERVERGE_TEST_BIN_DIR")?).join("hyperverge");
        let mut command = Command::new("python3");
        command.args(["-c", AT_TERMINAL]).arg(program).arg("demo").kill_on_drop(true);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let (keys, output) = process.stdin.take().zip(process.stdout.take()).context("no pipes")?;
        let lines = BufReader::new(output).lines();
        let mut terminal = Self { process, keys, lines, screen: String::new() };
        terminal.expect(&["q quit"]).await?;
        Ok(terminal)
    }

    /// Reads output until a line contains all of `patterns`.
    async fn expect(&mut self, words: &[&str]) -> Result<()> {
        let reading = async {
            while let Ok(Some(line)) = self.lines.next_line().await {
                self.screen += &format!("{line}\n");
                if words.iter().all(|word| line.contains(word)) {
                    return true;
                }
            }
            false
        };
        if tokio::time::timeout(WITHIN, reading).await != Ok(true) {
            bail!("no further line has {words:?}:\n{}", self.screen);
        }
        Ok(())
    }

    /// Returns the value that the demo printed after the label `name`.
    fn value(&self, name: &str) -> Result<&str> {
        let rest = self.screen.lines().find_map(|line| line.strip_prefix(&format!("  {name} ")));
        rest.map(str::trim).with_context(|| format!("{name} is missing:\n{}", self.screen))
    }

    async fn press(&mut self, key: &str) -> Result<()> {
        Ok(self.keys.write_all(format!("{key}\n").as_bytes()).await?)
    }

    async fn quit(mut self) -> Result<()> {
        self.press("q").await?;
        let status = tokio::time::timeout(WITHIN, self.process.wait()).await??;
        ensure!(status.success(), "{status}:\n{}", self.screen);
        Ok(())
    }
}
