//! Runs HyperVerge as four separate services, like the legacy system that it replaces: `api`,
//! `scheduler`, `notifier` and an agent. They share one set of legacy environment variables.

use crate::environment;
use crate::postgres::ScratchDatabase;
use anyhow::{Context, Result, bail, ensure};
use hyperverge_cli::fleet::{Agent, FleetConfig, Process, ReservedPort};
use hyperverge_cli::wait::{PollStatus, poll_until};
use std::time::Duration;
use tempfile::TempDir;

const READY_TIMEOUT: Duration = Duration::from_secs(30);

/// The running services, which are killed on drop.
#[derive(Debug)]
pub struct Services {
    workspace: FleetConfig,
    control_plane: Vec<Process>,
    agent: Option<Agent>,
    /// Each service's port, in the same order as [`SERVICES`].
    ports: Vec<ReservedPort>,
    _link_port: ReservedPort,
    database: Option<ScratchDatabase>,
    _dir: TempDir,
}

/// Each service's roles and the environment variable for its port. The API service also accepts
/// agent connections.
const SERVICES: [(&str, &str); 4] = [
    ("api,gateway", "PORT"),
    ("scheduler", "SCHEDULER_PORT"),
    ("notifier", "NOTIFIER_PORT"),
    ("agent", "WORKER_PORT"),
];

impl Services {
    /// Starts the three control plane services.
    pub async fn start() -> Result<Self> {
        hyperverge_trust::crypto_provider().install_default().ok();
        let dir = tempfile::Builder::new().prefix("hyperverge-services-").tempdir()?;
        let mut workspace = FleetConfig::new(environment::binaries()?, dir.path().to_owned());
        let database = ScratchDatabase::create(&mut workspace).await?;
        let ports = SERVICES.iter().map(|_| ReservedPort::reserve()).collect::<Result<Vec<_>>>()?;
        let link = ReservedPort::reserve()?;

        let mut shared_env = vec![
            ("DATABASE_URL".to_owned(), database.url()),
            ("JWT_SECRET".to_owned(), "a secret text of more than 32 characters".to_owned()),
            ("LOG_LEVEL".to_owned(), "info".to_owned()),
        ];
        for ((_, variable), port) in SERVICES.iter().zip(&ports) {
            shared_env.push(((*variable).to_owned(), port.number().to_string()));
        }
        workspace.agent_env = shared_env.clone();

        // These settings have no legacy environment variable.
        let keys = dir.path().join("keys").display().to_string();
        for (name, value) in [
            ("HYPERVERGE_KEYS__DIR", keys),
            ("HYPERVERGE_LINK__LISTEN", link.address()),
            ("HYPERVERGE_LINK__ADVERTISE", link.address()),
        ] {
            shared_env.push((name.to_owned(), value));
        }
        workspace.control_plane_env = shared_env;

        let database = Some(database);
        let control_plane = Vec::new();
        let mut services = Self {
            workspace,
            control_plane,
            agent: None,
            ports,
            _link_port: link,
            database,
            _dir: dir,
        };

        // Start the scheduler first, because it generates a new installation's keys.
        for index in [1, 0, 2] {
            services.start_service(index, SERVICES[index].0).await?;
        }
        Ok(services)
    }

    async fn start_service(&mut self, index: usize, roles: &str) -> Result<()> {
        let log = self.workspace.dir.join("logs").join(format!("{roles}.log"));
        let arguments = ["serve", "--roles", roles];
        let binary = &self.workspace.binaries.control_plane;
        let env = &self.workspace.control_plane_env;
        let mut process = Process::start(roles, binary, &arguments, env, &log)?;

        let url = format!("{}/ready", self.url(index));
        poll_until(&format!("{roles} is ready"), READY_TIMEOUT, async || {
            if let Some(status) = process.try_wait()? {
                bail!("{roles} ended with {status}; {}", process.log_tail());
            }
            Ok(match reqwest::get(&url).await {
                Ok(response) if response.status().is_success() => PollStatus::Ready(()),
                Ok(response) => PollStatus::Pending(format!("{url} answers {}", response.status())),
                Err(error) => PollStatus::Pending(error.to_string()),
            })
        })
        .await?;
        self.control_plane.push(process);
        Ok(())
    }

    /// Enrols the agent with `token` and starts it.
    pub async fn start_agent(&mut self, token: &str) -> Result<()> {
        let mut agent = Agent::enrol(&self.workspace, "default", token).await?;
        agent.start()?;
        self.agent = Some(agent);
        Ok(())
    }

    /// Returns the base URL of a service. The indices are in the order API, scheduler, notifier,
    /// agent.
    pub fn url(&self, index: usize) -> String {
        format!("http://{}", self.ports[index].address())
    }

    /// Returns the `host:port` address of every service.
    pub fn addresses(&self) -> Vec<String> {
        self.ports.iter().map(ReservedPort::address).collect()
    }

    /// Drops the database, even if the services are still using it.
    pub async fn drop_database(&mut self) -> Result<()> {
        self.database.take().context("it is gone already")?.drop_database().await
    }

    /// Shuts down all services gracefully.
    pub async fn finish(mut self) -> Result<()> {
        if let Some(mut agent) = self.agent.take() {
            ensure!(agent.terminate().await?, "the agent had to be killed");
        }
        for process in self.control_plane.drain(..) {
            ensure!(process.terminate().await?, "a service had to be killed");
        }
        match self.database.take() {
            Some(database) => database.drop_database().await,
            None => Ok(()),
        }
    }
}
