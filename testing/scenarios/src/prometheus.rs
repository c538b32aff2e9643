//! Runs a real Prometheus server that scrapes a test's processes.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::fleet::{Process, ReservedPort};
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

const PROGRAM: &str = "/usr/bin/prometheus";
const ANSWERS_WITHIN: Duration = Duration::from_secs(20);

/// A running Prometheus server, which is killed on drop.
#[derive(Debug)]
pub struct Prometheus {
    port: ReservedPort,
    process: Process,
    folder: tempfile::TempDir,
}

/// One series in a query result.
#[derive(Debug, Clone)]
pub struct Sample {
    pub labels: Value,
    pub value: f64,
}

impl Prometheus {
    /// Starts Prometheus with `jobs` as its `scrape_configs` and a one-second scrape interval.
    pub fn start(jobs: &str) -> Result<Self> {
        ensure!(Path::new(PROGRAM).exists(), "{PROGRAM} is missing; `scripts/set-up prometheus`");
        let folder = tempfile::Builder::new().prefix("hyperverge-prometheus-").tempdir()?;
        let config = folder.path().join("prometheus.yml");
        let text = format!("global: {{scrape_interval: 1s}}\nscrape_configs:\n{jobs}");
        std::fs::write(&config, text).context("writing prometheus.yml")?;

        let port = ReservedPort::reserve()?;
        let arguments = [
            format!("--config.file={}", config.display()),
            format!("--storage.tsdb.path={}", folder.path().join("data").display()),
            format!("--web.listen-address={}", port.address()),
        ];
        let arguments = arguments.each_ref().map(String::as_str);
        let log = folder.path().join("prometheus.log");
        let process = Process::start("prometheus", Path::new(PROGRAM), &arguments, &[], &log)?;
        Ok(Self { port, process, folder })
    }

    /// Returns a directory for files that the configuration refers to.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Waits until the result of `expression` satisfies `predicate`. Fails immediately if the query
    /// is invalid.
    pub async fn until(
        &self,
        expression: &str,
        wanted: impl Fn(&[Sample]) -> bool,
    ) -> Result<Vec<Sample>> {
        poll_until(&format!("`{expression}` has its value"), ANSWERS_WITHIN, async || {
            let Some(found) = self.ask(expression).await? else {
                return Ok(PollStatus::Pending("no answer yet".to_owned()));
            };
            Ok(if wanted(&found) { PollStatus::Ready(found) } else { PollStatus::Pending(format!("{found:?}")) })
        })
        .await
        .with_context(|| self.process.log_tail())
    }

    /// Runs a query, or returns `None` if the server is still starting.
    async fn ask(&self, expression: &str) -> Result<Option<Vec<Sample>>> {
        let mut url = reqwest::Url::parse(&format!("http://{}/api/v1/query", self.port.address()))?;
        url.query_pairs_mut().append_pair("query", expression);
        let Ok(answer) = reqwest::get(url).await else { return Ok(None) };
        if answer.status().as_u16() == 503 {
            return Ok(None);
        }

        let answer: Value = answer.json().await?;
        ensure!(answer["status"] == "success", "`{expression}`: {}", answer["error"]);
        let series = answer["data"]["result"].as_array().context("no result")?;
        let sample = |one: &Value| {
            let value = one["value"][1].as_str().context("no value")?.parse()?;
            Ok(Sample { labels: one["metric"].clone(), value })
        };
        series.iter().map(sample).collect::<Result<_>>().map(Some)
    }

    /// Stops the server.
    pub async fn stop(self) -> Result<()> {
        self.process.terminate().await.map(drop)
    }
}
