//! Controls the replicated PostgreSQL servers of `testing/harness/postgres_pair.py`.

use crate::database::Series;
use anyhow::{Context, Result};
use sqlx::{Connection, PgConnection, Row};
use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Child, Command, Stdio};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::ChildStdout;

/// A PostgreSQL primary with a synchronous standby. Dropping the pair stops both servers.
#[derive(Debug)]
pub struct PostgresPair {
    harness: Child,
    replies: Lines<BufReader<ChildStdout>>,
    urls: String,
}

impl PostgresPair {
    /// Starts both servers on loopback, and waits until replication is synchronous.
    pub async fn start() -> Result<Self> {
        let mut harness = Command::new("python3")
            .args(["-m", "harness.postgres_pair"])
            .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let stdout = ChildStdout::from_std(harness.stdout.take().context("stdout is not piped")?)?;

        let mut pair =
            Self { harness, replies: BufReader::new(stdout).lines(), urls: String::new() };
        pair.read_reply().await?;
        Ok(pair)
    }

    /// Returns the URLs of the primary and the standby, in the format of `[database] url`.
    pub fn urls(&self) -> String {
        self.urls.clone()
    }

    /// Stops the primary immediately, without a checkpoint.
    pub async fn crash_primary(&mut self) -> Result<()> {
        self.run_command("crash").await
    }

    /// Starts the primary again after [`Self::crash_primary`].
    pub async fn restart_primary(&mut self) -> Result<()> {
        self.run_command("restart").await
    }

    /// Stops the primary permanently and promotes the standby.
    pub async fn fail_over(&mut self) -> Result<()> {
        self.run_command("fail-over").await
    }

    /// Counts the copies of each scheduled check in the primary database, keyed by result series
    /// and then by position in the schedule.
    pub async fn slot_counts(&self) -> Result<BTreeMap<Series, BTreeMap<i64, i64>>> {
        let (primary_url, _) = self.urls.split_once(',').context("expected two URLs")?;
        let mut primary = PgConnection::connect(primary_url).await?;
        let rows = sqlx::query(
            "SELECT s.monitor_id, g.name, c.revision, c.slot, count(*) FROM checks c \
             JOIN series s ON s.id = c.series \
             JOIN regions g ON g.organisation_id = s.organisation_id AND g.id = s.region_id \
             WHERE c.burst_index = 0 GROUP BY 1, 2, 3, 4",
        )
        .fetch_all(&mut primary)
        .await?;
        let mut slots: BTreeMap<Series, BTreeMap<i64, i64>> = BTreeMap::new();
        for row in rows {
            let monitor = row.try_get(0)?;
            let region = row.try_get(1)?;
            let revision = row.try_get(2)?;
            let series = Series { monitor, region, revision };
            slots.entry(series).or_default().insert(row.try_get(3)?, row.try_get(4)?);
        }
        Ok(slots)
    }

    async fn run_command(&mut self, command: &str) -> Result<()> {
        writeln!(self.harness.stdin.as_ref().context("stdin is not piped")?, "{command}")?;
        self.read_reply().await
    }

    async fn read_reply(&mut self) -> Result<()> {
        self.urls = self.replies.next_line().await?.context("the PostgreSQL harness exited")?;
        Ok(())
    }
}

impl Drop for PostgresPair {
    fn drop(&mut self) {
        // `wait` first closes standard input, which tells the harness to stop the servers.
        self.harness.wait().ok();
    }
}
