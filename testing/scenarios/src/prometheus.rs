//! Runs a real Prometheus server that scrapes a test's processes.

use anyhow::{Context, Result, ensure};
use hyperverge_cli::fleet::{Process, ReservedPort};
use hyperverge_cli::wait::{PollStatus, poll_until};
use serde_json::Value;
use std::path::Path;
use std::time::Duration;

const PROMETHEUS_BINARY: &str = "/usr/bin/prometheus";
const QUERY_TIMEOUT: Duration = Duration::from_secs(20);

/// A running Prometheus server, which is killed on drop.
#[derive(Debug)]
pub struct Prometheus {
    port: ReservedPort,
    process: Process,
    dir: tempfile::TempDir,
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
        ensure!(
            Path::new(PROMETHEUS_BINARY).exists(),
            "{PROMETHEUS_BINARY} is missing; `scripts/set-up prometheus`"
        );
        let dir = tempfile::Builder::new().prefix("hyperverge-prometheus-").tempdir()?;
        let config = dir.path().join("prometheus.yml");
        let text = format!("global: {{scrape_interval: 1s}}\nscrape_configs:\n{jobs}");
        std::fs::write(&config, text).context("writing prometheus.yml")?;

        let port = ReservedPort::reserve()?;
        let arguments = [
            format!("--config.file={}", config.display()),
            format!("--storage.tsdb.path={}", dir.path().join("data").display()),
            format!("--web.listen-address={}", port.address()),
        ];
        let arguments = arguments.each_ref().map(String::as_str);
        let log = dir.path().join("prometheus.log");
        let process =
            Process::start("prometheus", Path::new(PROMETHEUS_BINARY), &arguments, &[], &log)?;
        Ok(Self { port, process, dir })
    }

    /// Returns a directory for files that the configuration refers to.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Waits until the result of `expression` satisfies `predicate`. Fails immediately if the query
    /// is invalid.
    pub async fn wait_for(
        &self,
        expression: &str,
        predicate: impl Fn(&[Sample]) -> bool,
    ) -> Result<Vec<Sample>> {
        poll_until(&format!("`{expression}` has its value"), QUERY_TIMEOUT, async || {
            let Some(samples) = self.query(expression).await? else {
                return Ok(PollStatus::Pending("no answer yet".to_owned()));
            };
            Ok(if predicate(&samples) {
                PollStatus::Ready(samples)
            } else {
                PollStatus::Pending(format!("{samples:?}"))
            })
        })
        .await
        .with_context(|| self.process.log_tail())
    }

    /// Runs a query, or returns `None` if the server is still starting.
    async fn query(&self, expression: &str) -> Result<Option<Vec<Sample>>> {
        let mut url = reqwest::Url::parse(&format!("http://{}/api/v1/query", self.port.address()))?;
        url.query_pairs_mut().append_pair("query", expression);
        let Ok(response) = reqwest::get(url).await else { return Ok(None) };
        if response.status().as_u16() == 503 {
            return Ok(None);
        }

        let body: Value = response.json().await?;
        ensure!(body["status"] == "success", "`{expression}`: {}", body["error"]);
        let series = body["data"]["result"].as_array().context("no result")?;
        let parse_sample = |entry: &Value| {
            let value = entry["value"][1].as_str().context("no value")?.parse()?;
            Ok(Sample { labels: entry["metric"].clone(), value })
        };
        series.iter().map(parse_sample).collect::<Result<_>>().map(Some)
    }

    /// Stops the server.
    pub async fn stop(self) -> Result<()> {
        self.process.terminate().await.map(drop)
    }
}
