//! Starts and stops a complete HyperVerge installation for one test.
//!
//! Tests must end with [`Testbed::finish`], which shuts down every process gracefully and checks
//! the logs for errors. Dropping a testbed without it indicates a failed test, so the directory is
//! kept and the end of each log is printed.

use crate::environment::{self, say};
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
pub const OWNER: (&str, &str) = ("owner@example.com", "correct horse battery staple");
/// Name of the webhook channel created by [`Testbed::create_channels`].
pub const WEBHOOK_CHANNEL: &str = "hook";
pub const EMAIL_CHANNEL: &str = "mail";
/// The recipient of the email channel.
pub const RECIPIENT: &str = "on-call@example.com";
/// If this environment variable is set, the directory is also kept for passing tests.
const KEEP_VARIABLE: &str = "HYPERVERGE_TEST_KEEP";
/// Text that identifies a panic in a log.
const PANIC: &str = "panicked";
/// Number of lines printed from the end of each log when a test fails.
const SHOWN_LINES: usize = 25;

/// Options for starting a testbed.
#[derive(Debug, Clone, Default)]
pub struct Setup {
    /// The regions to create, with one agent each.
    pub regions: Vec<&'static str>,
    /// Environment variables that configure the control plane.
    pub control_plane_env: Vec<(&'static str, &'static str)>,
    pub layout: Layout,
    /// Overrides the control plane's data directory, which is normally inside the test directory.
    pub disk: Option<PathBuf>,
    /// A database to use instead of the default SQLite file.
    pub database: Option<String>,
    /// The binaries to run. Defaults to those in `HYPERVERGE_TEST_BIN_DIR`.
    pub binaries: Option<Binaries>,
    /// The address that the target listens on. Defaults to 127.0.0.1.
    pub target_ip: Option<IpAddr>,
    /// Skips registering the owner, in which case no agents can be enrolled.
    pub without_owner: bool,
}

/// The processes and database that make up the control plane.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Layout {
    /// A single process using SQLite.
    #[default]
    One,
    /// A single process using a dedicated PostgreSQL database.
    OnPostgres,
    /// Two gateway and scheduler processes, and one API and notifier process, sharing a dedicated
    /// PostgreSQL database.
    Split,
    /// Two processes with all roles, sharing a dedicated PostgreSQL database. Agents enrol with
    /// them alternately.
    Twins,
}

/// A running installation with its agents, target and notification receivers.
#[derive(Debug)]
pub struct Bed {
    /// The control plane process that serves the API.
    pub control_plane: ControlPlane,
    /// Any additional control plane processes. See [`Deployment`].
    pub gateways: Vec<ControlPlane>,
    pub(crate) postgres: Option<ScratchDatabase>,
    pub agents: Vec<Agent>,
    pub client: Client,
    pub target: Target,
    pub receiver: Option<Receiver>,
    pub(crate) folder: Option<TempDir>,
}

impl Bed {
    /// Starts all processes, registers an owner and enrols the agents.
    pub async fn raise(setup: Setup) -> Result<Self> {
        rustls::crypto::ring::default_provider().install_default().ok();
        let folder = tempfile::Builder::new().prefix("hyperverge-e2e-").tempdir()?;
        let receiver = Receiver::start(&folder.path().join("receiver")).await?;
        let mut place = place(&setup, folder.path())?;
        if let Some(disk) = &setup.disk {
            std::os::unix::fs::symlink(disk, folder.path().join("control-plane"))?;
        }

        let postgres = match setup.layout {
            Layout::One => None,
            Layout::OnPostgres | Layout::Split | Layout::Twins => {
                Some(ScratchDatabase::create(&mut place).await?)
            }
        };
        let mut gateways = Vec::new();
        let control_plane = match setup.layout {
            Layout::One | Layout::OnPostgres => ControlPlane::prepare(&place, &receiver.smtp())?,
            Layout::Split => prepare_split(&mut place, &receiver.smtp(), &mut gateways)?,
            Layout::Twins => prepare_twins(&mut place, &receiver.smtp(), &mut gateways)?,
        };

        let client = client_of(&control_plane)?;
        let target =
            Target::start_at(setup.target_ip.unwrap_or(Ipv4Addr::LOCALHOST.into())).await?;
        let (receiver, folder, agents) = (Some(receiver), Some(folder), Vec::new());
        let mut bed =
            Self { control_plane, gateways, postgres, agents, client, target, receiver, folder };

        for gateway in &mut bed.gateways {
            gateway.start().await?;
        }
        bed.control_plane.start().await?;
        if !setup.without_owner {
            bed.client.register().await.context("registering the owner")?;
        }

        let twin = match setup.layout {
            Layout::Twins => Some(client_of(&bed.gateways[0])?),
            Layout::One | Layout::OnPostgres | Layout::Split => None,
        };
        for (turn, region) in setup.regions.into_iter().enumerate() {
            // An enrolment token contains its issuer's addresses, so alternating issuers spreads
            // the agents.
            let joins = twin.as_ref().filter(|_| turn % 2 == 1).unwrap_or(&bed.client);
            let token = joins.create_enrollment_token(region).await?;
            let mut agent = Agent::enrol(&place, region, &token).await?;
            agent.start()?;
            bed.agents.push(agent);
        }
        Ok(bed)
    }

    /// Creates a webhook channel and an email channel, and makes the receiver verify webhook
    /// signatures.
    pub async fn make_channels(&self) -> Result<()> {
        let receiver = self.receiver()?;
        let webhook = json!({
            "name": WEBHOOK_CHANNEL,
            "kind": "webhook",
            "config": { "url": receiver.webhook_url(WEBHOOK_CHANNEL) },
        });
        let answer = self.client.create_channel(&webhook).await?;
        let secret = answer["secret"].as_str().context("no secret in the answer")?;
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
    pub async fn make_monitor(&self, name: &str, interval: &str, more: Value) -> Result<String> {
        let mut spec = json!({
            "name": name,
            "target": self.target.url(),
            "interval": interval,
            "timeout": "1s",
            "notify": [WEBHOOK_CHANNEL, EMAIL_CHANNEL],
        });
        if let (Some(spec), Value::Object(more)) = (spec.as_object_mut(), more) {
            spec.extend(more);
        }
        self.client.create_monitor(&spec).await.with_context(|| format!("making monitor {name}"))
    }

    /// Returns the ID of the item called `name` in an API collection, such as `monitors`.
    pub async fn id_of(&self, list: &str, name: &str) -> Result<String> {
        let page: Value = self.client.get(&format!("{list}?limit=200")).await?;
        let mut items = page["items"].as_array().into_iter().flatten();
        let item = items.find(|item| item["name"] == name);
        let id = item.and_then(|item| item["id"].as_str()).map(str::to_owned);
        id.with_context(|| format!("{list} lists no {name}"))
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
        self.end(&["\"level\":\"ERROR\"", PANIC]).await
    }

    /// Like `finish`, but for tests that inject faults: logged errors are allowed, while panics are
    /// not.
    pub async fn finish_after_faults(self) -> Result<()> {
        self.end(&[PANIC]).await
    }

    async fn end(mut self, forbidden: &[&str]) -> Result<()> {
        for agent in &mut self.agents {
            ensure!(agent.terminate().await?, "the agent in {} had to be killed", agent.region());
        }
        for control_plane in self.gateways.iter_mut().chain([&mut self.control_plane]) {
            ensure!(control_plane.terminate().await?, "a control plane had to be killed");
        }
        if let Some(postgres) = self.postgres.take() {
            postgres.drop().await?;
        }
        if let Some(receiver) = self.receiver.take() {
            receiver.stop().await?;
        }

        for log in self.logs() {
            let errors = lines_with(&log, forbidden);
            ensure!(errors.is_empty(), "{} holds errors:\n{}", log.display(), errors.join("\n"));
        }
        if std::env::var_os(KEEP_VARIABLE).is_none() {
            self.folder.take();
        }
        Ok(())
    }

    fn logs(&self) -> Vec<PathBuf> {
        let Some(folder) = &self.folder else { return Vec::new() };
        let entries = std::fs::read_dir(folder.path().join("logs")).into_iter().flatten();
        let mut logs: Vec<_> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        logs.sort();
        logs
    }
}

impl Drop for Bed {
    fn drop(&mut self) {
        let logs = self.logs();
        let Some(folder) = self.folder.take() else { return };
        for log in logs {
            let text =
                String::from_utf8_lossy(&std::fs::read(&log).unwrap_or_default()).into_owned();
            let lines: Vec<_> = text.lines().collect();
            let shown = lines[lines.len().saturating_sub(SHOWN_LINES)..].join("\n");
            say(&format!("---- {}\n{shown}", log.display()));
        }
        say(&format!("everything is kept in {}", folder.keep().display()));
    }
}

pub(crate) fn place(setup: &Setup, folder: &Path) -> Result<FleetConfig> {
    let binaries = setup.binaries.clone().map_or_else(environment::binaries, Ok)?;
    let mut place = FleetConfig::new(binaries, folder.to_owned());
    let own = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    let logging =
        [("HYPERVERGE_LOG__LEVEL", "debug,sqlx=info"), ("HYPERVERGE_LOG__FORMAT", "json")];
    place.agent_env = logging.iter().map(own).collect();
    place.control_plane_env = logging.iter().chain(&setup.control_plane_env).map(own).collect();
    let database = |url: &String| ("HYPERVERGE_DATABASE__URL".to_owned(), url.clone());
    place.control_plane_env.extend(setup.database.iter().map(database));
    Ok(place)
}

pub(crate) fn client_of(control_plane: &ControlPlane) -> Result<Client> {
    let login = Login { email: OWNER.0.to_owned(), password: OWNER.1.to_owned(), code: None };
    Ok(Client::new(&control_plane.url(), login)?)
}

/// Makes all replicas share one key directory. Across hosts, keys would come from a secret store
/// through the `…_FILE` variables.
fn share_keys(place: &mut FleetConfig) {
    let keys = place.dir.join("keys").display().to_string();
    place.control_plane_env.push(("HYPERVERGE_KEYS__DIR".to_owned(), keys));
}

/// Prepares two replicas that each run all roles.
fn prepare_twins(
    place: &mut FleetConfig,
    smtp: &str,
    gateways: &mut Vec<ControlPlane>,
) -> Result<ControlPlane> {
    share_keys(place);
    gateways.push(ControlPlane::prepare_replica(place, smtp, "twin-2", None)?);
    ControlPlane::prepare_replica(place, smtp, "twin-1", None)
}

/// Prepares two gateway and scheduler processes, and an API process whose enrolment tokens list
/// both gateways.
fn prepare_split(
    place: &mut FleetConfig,
    smtp: &str,
    gateways: &mut Vec<ControlPlane>,
) -> Result<ControlPlane> {
    share_keys(place);
    for name in ["gateway-1", "gateway-2"] {
        let roles = Some("gateway,scheduler");
        gateways.push(ControlPlane::prepare_replica(place, smtp, name, roles)?);
    }
    let addresses: Vec<_> = gateways.iter().map(ControlPlane::link_address).collect();
    let mut api = place.clone();
    api.control_plane_env.push(("HYPERVERGE_LINK__ADVERTISE".to_owned(), addresses.join(",")));
    ControlPlane::prepare_replica(&api, smtp, "api", Some("api,notifier"))
}

/// Returns the lines of `log` that contain any of `patterns`.
///
/// Dead letters are logged as errors, but are ignored if the test caused them with an HTTP 410
/// response ([`Receiver::set_gone`]).
fn lines_with(log: &Path, words: &[&str]) -> Vec<String> {
    let text = String::from_utf8_lossy(&std::fs::read(log).unwrap_or_default()).into_owned();
    let bad = |line: &&str| words.iter().any(|word| line.contains(word));
    let expected = |line: &&str| line.contains("\"label\":\"gone\"");
    text.lines().filter(bad).filter(|line| !expected(line)).map(str::to_owned).collect()
}
