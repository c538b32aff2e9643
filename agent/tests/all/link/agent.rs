//! Runs the agent under test, either in-process with a fake prober or as a real process that can be
//! killed.

use crate::link::plane::Plane;
use ed25519_dalek::SigningKey;
use hyperverge_agent::config::Config;
use hyperverge_agent::probe::CheckId;
use hyperverge_agent::runner::Prober;
use hyperverge_agent::{app, enroll, identity};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// A temporary state directory and configuration for an agent.
pub(crate) struct Host {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) config: Config,
}

/// A prober whose result is determined by the monitor's name.
pub(crate) struct FakeProber;

impl Prober for FakeProber {
    type Prepared = String;

    fn prepare(&self, spec: &MonitorSpec) -> String {
        spec.name.clone()
    }

    async fn run(&self, name: &String, check: CheckId<'_>) -> Observation {
        assert_eq!((check.monitor_name, check.region), (name.as_str(), "eu-test"));
        match name.as_str() {
            "hung" => std::future::pending().await,
            "crash" => panic!("a probe that crashes"),
            "down" => Observation::new(Outcome::Fail, Some(Reason::ConnectRefused), ""),
            _ => Observation::new(Outcome::Ok, None, ""),
        }
    }
}

/// A handle to an agent running in this process.
pub(crate) struct Running {
    stop: CancellationToken,
    task: JoinHandle<anyhow::Result<()>>,
}

impl Host {
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let mut config = Config { state_dir: dir.path().join("state"), ..Config::default() };
        config.server.listen = "127.0.0.1:0".into();
        Self { dir, config }
    }

    /// Creates a host whose agent is enrolled with `server`.
    pub(crate) async fn enrolled(plane: &Plane) -> Self {
        let host = Self::new();
        enroll::enroll(&host.config, &plane.token(&plane.link_key)).await.expect("enrolled");
        host
    }

    pub(crate) fn key(&self) -> SigningKey {
        identity::load(&self.config.state_dir).expect("readable").expect("there").0.signing
    }

    pub(crate) fn run(&self) -> Running {
        self.run_with(Arc::new(FakeProber))
    }

    pub(crate) fn run_with<P: Prober>(&self, prober: Arc<P>) -> Running {
        let stop = CancellationToken::new();
        let (config, asked) = (self.config.clone(), stop.clone());
        let task = tokio::spawn(async move { app::run(&config, prober, asked).await });
        Running { stop, task }
    }

    /// Spawns the agent binary, logging to `agent.log` in the host's directory.
    pub(crate) fn spawn(&self) -> Child {
        let log = std::fs::File::options()
            .create(true)
            .append(true)
            .open(self.dir.path().join("agent.log"))
            .expect("a log");
        self.spawn_with(log)
    }

    /// Spawns the agent binary with its stderr redirected to `log`.
    pub(crate) fn spawn_with(&self, log: impl Into<Stdio>) -> Child {
        self.command().stderr(log).spawn().expect("starts")
    }

    /// Returns a command that runs the agent binary.
    pub(crate) fn command(&self) -> Command {
        let file = self.dir.path().join("agent.toml");
        std::fs::write(&file, toml_of(&self.config)).expect("written");
        let mut command = Command::new(env!("CARGO_BIN_EXE_hyperverge-agent"));
        command.args(["run", "--config"]).arg(&file).stdout(Stdio::null()).kill_on_drop(true);
        command
    }

    pub(crate) fn log(&self) -> String {
        std::fs::read_to_string(self.dir.path().join("agent.log")).unwrap_or_default()
    }

    /// Waits until the agent has started `start_count` times, and returns the address it listens
    /// on.
    pub(crate) async fn listens(&self, starts: usize) -> SocketAddr {
        let address = |log: String| {
            let line =
                log.lines().filter(|l| l.contains("agent starts")).nth(starts - 1)?.to_owned();
            let event: serde_json::Value = serde_json::from_str(&line).ok()?;
            event["listen"].as_str()?.parse().ok()
        };
        until("the agent listens", async || address(self.log())).await
    }

    /// Sends a GET request to the agent's local server and returns the raw response.
    pub(crate) async fn get(&self, address: SocketAddr, path: &str) -> String {
        let Ok(mut stream) = TcpStream::connect(address).await else { return String::new() };
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        let mut text = String::new();
        if stream.write_all(request.as_bytes()).await.is_ok() {
            let _cut = stream.read_to_string(&mut text).await;
        }
        text
    }
}

/// Calls `poll` until it returns a value, panicking after a timeout.
pub(crate) async fn until<T>(what: &str, ask: impl AsyncFn() -> Option<T>) -> T {
    let asking = async {
        loop {
            if let Some(answer) = ask().await {
                return answer;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), asking)
        .await
        .unwrap_or_else(|_| panic!("never: {what}"))
}

impl Running {
    /// Shuts the agent down gracefully, panicking if that takes too long.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        let ended = tokio::time::timeout(Duration::from_secs(15), self.task).await;
        ended.expect("stops in time").expect("does not panic").expect("ends well");
    }
}

fn toml_of(config: &Config) -> String {
    format!(
        "state_dir = {:?}\n[server]\nlisten = \"127.0.0.1:0\"\n[log]\nlevel = \"debug\"\n[egress]\nallow = [\"127.0.0.0/8\"]\n",
        config.state_dir
    )
}
