//! Starts and stops a complete HyperVerge installation for one test.
//!
//! Tests must end with [`Testbed::finish`], which shuts down every process gracefully and checks
//! the logs for errors. Dropping a testbed without it indicates a failed test, so the directory is
//! kept and the end of each log is printed.

use crate::environment::{self, print_line};
use crate::postgres::ScratchDatabase;
use crate::receiver::Receiver;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Login};
use hyperverge_cli::demo::target::Target;
use hyperverge_cli::fleet::{Agent, Binaries, ControlPlane, FleetConfig};
use serde_json::{Value, json};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// Email address and password of the first registered user.
pub const OWNER_CREDENTIALS: (&str, &str) = ("owner@example.com", "correct horse battery staple");
/// Name of the webhook channel created by [`Testbed::create_channels`].
pub const WEBHOOK_CHANNEL: &str = "hook";
pub const EMAIL_CHANNEL: &str = "mail";
/// The recipient of the email channel.
pub const RECIPIENT: &str = "on-call@example.com";
/// If this environment variable is set, the directory is also kept for passing tests.
const KEEP_DIR_ENV_VAR: &str = "HYPERVERGE_TEST_KEEP";
/// Text that identifies a panic in a log.
const PANIC_MARKER: &str = "panicked";
/// Number of lines printed from the end of each log when a test fails.
const LOG_TAIL_LINES: usize = 25;

/// Options for starting a testbed.
#[derive(Debug, Clone, Default)]
pub struct TestbedConfig {
    /// The regions to create, with one agent each.
    pub regions: Vec<&'static str>,
    /// Environment variables that configure the control plane.
    pub control_plane_env: Vec<(&'static str, &'static str)>,
    pub deployment: Deployment,
    /// Overrides the control plane's data directory, which is normally inside the test directory.
    pub data_dir: Option<PathBuf>,
    /// A database to use instead of the default SQLite file.
    pub database_url: Option<String>,
    /// The binaries to run. Defaults to those in `HYPERVERGE_TEST_BIN_DIR`.
    pub binaries: Option<Binaries>,
    /// The address that the target listens on. Defaults to 127.0.0.1.
    pub target_ip: Option<IpAddr>,
    /// Skips registering the owner, in which case no agents can be enrolled.
    pub without_owner: bool,
}

/// The processes and database that make up the control plane.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Deployment {
    /// A single process using SQLite.
    #[default]
    Sqlite,
    /// A single process using a dedicated PostgreSQL database.
    Postgres,
    /// Two gateway and scheduler processes, and one API and notifier process, sharing a dedicated
    /// PostgreSQL database.
    SplitRoles,
    /// Two processes with all roles, sharing a dedicated PostgreSQL database. Agents enrol with
    /// them alternately.
    TwoReplicas,
}

/// A running installation with its agents, target and notification receivers.
#[derive(Debug)]
pub struct Testbed {
    /// The control plane process that serves the API.
    pub control_plane: ControlPlane,
    /// Any additional control plane processes. See [`Deployment`].
    pub gateways: Vec<ControlPlane>,
    pub(crate) postgres: Option<ScratchDatabase>,
    pub agents: Vec<Agent>,
    pub client: Client,
    pub target: Target,
    pub receiver: Option<Receiver>,
    pub(crate) dir: Option<TempDir>,
}

impl Testbed {
    /// Starts all processes, registers an owner and enrols the agents.
    pub async fn start(setup: TestbedConfig) -> Result<Self> {
        hyperverge_trust::crypto_provider().install_default().ok();
        let dir = tempfile::Builder::new().prefix("hyperverge-e2e-").tempdir()?;
        let receiver = Receiver::start(&dir.path().join("receiver")).await?;
        let mut workspace = build_workspace(&setup, dir.path())?;
        if let Some(disk) = &setup.data_dir {
            std::os::unix::fs::symlink(disk, dir.path().join("control-plane"))?;
        }

        let postgres = match setup.deployment {
            Deployment::Sqlite => None,
            Deployment::Postgres | Deployment::SplitRoles | Deployment::TwoReplicas => {
                Some(ScratchDatabase::create(&mut workspace).await?)
            }
        };
        let mut gateways = Vec::new();
        let control_plane = match setup.deployment {
            Deployment::Sqlite | Deployment::Postgres => {
                ControlPlane::prepare(&workspace, &receiver.smtp_address())?
            }
            Deployment::SplitRoles => {
                prepare_split_roles(&mut workspace, &receiver.smtp_address(), &mut gateways)?
            }
            Deployment::TwoReplicas => {
                prepare_two_replicas(&mut workspace, &receiver.smtp_address(), &mut gateways)?
            }
        };

        let client = owner_client(&control_plane)?;
        let target =
            Target::start_at(setup.target_ip.unwrap_or(Ipv4Addr::LOCALHOST.into())).await?;
        let receiver = Some(receiver);
        let dir = Some(dir);
        let agents = Vec::new();
        let mut testbed =
            Self { control_plane, gateways, postgres, agents, client, target, receiver, dir };

        for gateway in &mut testbed.gateways {
            gateway.start().await?;
        }
        testbed.control_plane.start().await?;
        if !setup.without_owner {
            testbed.register_owner().await.context("registering the owner")?;
        }

        let replica_client = match setup.deployment {
            Deployment::TwoReplicas => Some(owner_client(&testbed.gateways[0])?),
            Deployment::Sqlite | Deployment::Postgres | Deployment::SplitRoles => None,
        };
        for (index, region) in setup.regions.into_iter().enumerate() {
            // Alternate the replica that issues each enrolment token, because an agent connects to
            // its token's issuer.
            let issuer =
                replica_client.as_ref().filter(|_| index % 2 == 1).unwrap_or(&testbed.client);
            let token = issuer.create_enrollment_token(region).await?;
            let mut agent = Agent::enrol(&workspace, region, &token).await?;
            agent.start()?;
            testbed.agents.push(agent);
        }
        Ok(testbed)
    }

    /// Registers the owner, with the setup code if a proxy is in front of the control plane.
    async fn register_owner(&self) -> Result<()> {
        if self.client.register(None).await.is_err() {
            let code = self.control_plane.run_command(&["setup-code"], &[]).await?;
            self.client.register(Some(&code)).await?;
        }
        Ok(())
    }

    /// Creates a webhook channel and an email channel, and makes the receiver verify webhook
    /// signatures.
    pub async fn create_channels(&self) -> Result<()> {
        let receiver = self.receiver()?;
        let webhook = json!({
            "name": WEBHOOK_CHANNEL,
            "kind": "webhook",
            "config": { "url": receiver.webhook_url(WEBHOOK_CHANNEL) },
        });
        let response = self.client.create_channel(&webhook).await?;
        let secret = response["secret"].as_str().context("no secret in the answer")?;
        ensure!(secret.starts_with("whsec_"), "the secret has no standard form");
        receiver.set_secret(WEBHOOK_CHANNEL, secret)?;

        let email = json!({
            "name": EMAIL_CHANNEL, "kind": "email", "config": { "to": [RECIPIENT] },
        });
        self.client.create_channel(&email).await.map(drop)?;
        Ok(())
    }

    /// Creates a monitor that checks the target and notifies both channels. Fields in `overrides`
    /// replace the defaults.
    pub async fn create_monitor(
        &self,
        name: &str,
        interval: &str,
        overrides: Value,
    ) -> Result<String> {
        let mut spec = json!({
            "name": name,
            "target": self.target.url(),
            "interval": interval,
            "timeout": "1s",
            "notify": [WEBHOOK_CHANNEL, EMAIL_CHANNEL],
        });
        if let (Some(spec), Value::Object(overrides)) = (spec.as_object_mut(), overrides) {
            spec.extend(overrides);
        }
        self.client.create_monitor(&spec).await.with_context(|| format!("making monitor {name}"))
    }

    /// Returns the ID of the item called `name` in an API collection, such as `monitors`.
    pub async fn find_id(&self, collection: &str, name: &str) -> Result<String> {
        let page: Value = self.client.get(&format!("{collection}?limit=200")).await?;
        let mut items = page["items"].as_array().into_iter().flatten();
        let item = items.find(|item| item["name"] == name);
        let id = item.and_then(|item| item["id"].as_str()).map(str::to_owned);
        id.with_context(|| format!("{collection} lists no {name}"))
    }

    /// Returns the email and webhook receiver.
    pub fn receiver(&self) -> Result<&Receiver> {
        self.receiver.as_ref().context("the receivers were stopped")
    }

    /// Returns the agent in `region`.
    pub fn agent(&mut self, region: &str) -> Result<&mut Agent> {
        let agent = self.agents.iter_mut().find(|agent| agent.region() == region);
        agent.with_context(|| format!("no agent in {region}"))
    }

    /// Shuts down all processes. Fails if any process has to be killed or has logged an error.
    pub async fn finish(self) -> Result<()> {
        self.shut_down(&["\"level\":\"ERROR\"", PANIC_MARKER]).await
    }

    /// Like `finish`, but for tests that inject faults: logged errors are allowed, while panics are
    /// not.
    pub async fn finish_after_faults(self) -> Result<()> {
        self.shut_down(&[PANIC_MARKER]).await
    }

    async fn shut_down(mut self, forbidden_patterns: &[&str]) -> Result<()> {
        for agent in &mut self.agents {
            ensure!(agent.terminate().await?, "the agent in {} had to be killed", agent.region());
        }
        for control_plane in self.gateways.iter_mut().chain([&mut self.control_plane]) {
            ensure!(control_plane.terminate().await?, "a control plane had to be killed");
        }
        if let Some(postgres) = self.postgres.take() {
            postgres.drop_database().await?;
        }
        if let Some(receiver) = self.receiver.take() {
            receiver.stop().await?;
        }

        for log in self.log_files() {
            let errors = find_log_lines(&log, forbidden_patterns);
            ensure!(errors.is_empty(), "{} holds errors:\n{}", log.display(), errors.join("\n"));
        }
        if std::env::var_os(KEEP_DIR_ENV_VAR).is_none() {
            self.dir.take();
        }
        Ok(())
    }

    fn log_files(&self) -> Vec<PathBuf> {
        let Some(folder) = &self.dir else { return Vec::new() };
        let entries = std::fs::read_dir(folder.path().join("logs")).into_iter().flatten();
        let mut logs: Vec<_> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        logs.sort();
        logs
    }
}

impl Drop for Testbed {
    fn drop(&mut self) {
        let logs = self.log_files();
        let Some(folder) = self.dir.take() else { return };
        for log in logs {
            let text =
                String::from_utf8_lossy(&std::fs::read(&log).unwrap_or_default()).into_owned();
            let lines: Vec<_> = text.lines().collect();
            let tail = lines[lines.len().saturating_sub(LOG_TAIL_LINES)..].join("\n");
            print_line(&format!("---- {}\n{tail}", log.display()));
        }
        print_line(&format!("everything is kept in {}", folder.keep().display()));
    }
}

pub(crate) fn build_workspace(setup: &TestbedConfig, dir: &Path) -> Result<FleetConfig> {
    let binaries = setup.binaries.clone().map_or_else(environment::binaries, Ok)?;
    let mut workspace = FleetConfig::new(binaries, dir.to_owned());
    let to_owned_pair = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    let logging =
        [("HYPERVERGE_LOG__LEVEL", "debug,sqlx=info"), ("HYPERVERGE_LOG__FORMAT", "json")];
    workspace.agent_env = logging.iter().map(to_owned_pair).collect();
    workspace.control_plane_env =
        logging.iter().chain(&setup.control_plane_env).map(to_owned_pair).collect();
    let database = |url: &String| ("HYPERVERGE_DATABASE__URL".to_owned(), url.clone());
    workspace.control_plane_env.extend(setup.database_url.iter().map(database));
    Ok(workspace)
}

pub(crate) fn owner_client(control_plane: &ControlPlane) -> Result<Client> {
    let login = Login {
        email: OWNER_CREDENTIALS.0.to_owned(),
        password: OWNER_CREDENTIALS.1.to_owned(),
        code: None,
    };
    Ok(Client::new(&control_plane.url(), login)?)
}

/// Makes all replicas share one key directory. Across hosts, keys would come from a secret store
/// through the `…_FILE` variables.
fn share_keys(workspace: &mut FleetConfig) {
    let keys = workspace.dir.join("keys").display().to_string();
    workspace.control_plane_env.push(("HYPERVERGE_KEYS__DIR".to_owned(), keys));
}

/// Prepares two replicas that each run all roles.
fn prepare_two_replicas(
    workspace: &mut FleetConfig,
    smtp: &str,
    gateways: &mut Vec<ControlPlane>,
) -> Result<ControlPlane> {
    share_keys(workspace);
    gateways.push(ControlPlane::prepare_replica(workspace, smtp, "twin-2", None)?);
    ControlPlane::prepare_replica(workspace, smtp, "twin-1", None)
}

/// Prepares two gateway and scheduler processes, and an API process whose enrolment tokens list
/// both gateways.
fn prepare_split_roles(
    workspace: &mut FleetConfig,
    smtp: &str,
    gateways: &mut Vec<ControlPlane>,
) -> Result<ControlPlane> {
    share_keys(workspace);
    for name in ["gateway-1", "gateway-2"] {
        let roles = Some("gateway,scheduler");
        gateways.push(ControlPlane::prepare_replica(workspace, smtp, name, roles)?);
    }
    let addresses: Vec<_> = gateways.iter().map(ControlPlane::link_address).collect();
    let mut api = workspace.clone();
    api.control_plane_env.push(("HYPERVERGE_LINK__ADVERTISE".to_owned(), addresses.join(",")));
    ControlPlane::prepare_replica(&api, smtp, "api", Some("api,notifier"))
}

/// Returns the lines of `log` that contain any of `patterns`.
///
/// Dead letters are logged as errors, but are ignored if the test caused them with an HTTP 410
/// response ([`Receiver::set_gone`]).
fn find_log_lines(log: &Path, patterns: &[&str]) -> Vec<String> {
    let text = String::from_utf8_lossy(&std::fs::read(log).unwrap_or_default()).into_owned();
    let is_match = |line: &&str| patterns.iter().any(|pattern| line.contains(pattern));
    let is_expected = |line: &&str| line.contains("\"label\":\"gone\"");
    text.lines().filter(is_match).filter(|line| !is_expected(line)).map(str::to_owned).collect()
}
