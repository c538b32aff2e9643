//! A whole HyperVerge for one test, and its end.
//!
//! A test ends with [`Bed::finish`], which stops every program in good order and
//! looks for what none of them may have said. A bed dropped before belongs to a
//! test that failed: its folder is kept and the ends of the logs are shown.

use crate::environment::{self, say};
use crate::postgres::ScratchDatabase;
use crate::receiver::Receiver;
use anyhow::{Context, Result, ensure};
use hyperverge_cli::client::{Client, Login};
use hyperverge_cli::demo::target::Target;
use hyperverge_cli::fleet::{Agent, Binaries, ControlPlane, Place};
use serde_json::{Value, json};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// The e-mail address and the password of who registered first.
pub const OWNER: (&str, &str) = ("owner@example.com", "correct horse battery staple");
/// Names of the channels that [`Bed::make_channels`] makes.
pub const WEBHOOK_CHANNEL: &str = "hook";
pub const EMAIL_CHANNEL: &str = "mail";
/// Who gets the mail.
pub const RECIPIENT: &str = "on-call@example.com";
/// Set, the folder of a test that passed is kept too.
const KEEP_VARIABLE: &str = "HYPERVERGE_TEST_KEEP";
/// What the runtime says of a panic.
const PANIC: &str = "panicked";
/// Lines of each log that a failed test shows.
const SHOWN_LINES: usize = 25;

/// How a bed differs from the defaults.
#[derive(Debug, Clone, Default)]
pub struct Setup {
    /// One agent each.
    pub regions: Vec<&'static str>,
    /// Settings of the control plane, as environment variables.
    pub control_plane_env: Vec<(&'static str, &'static str)>,
    pub layout: Layout,
    /// The control plane's folder is here, instead of beside everything else.
    pub disk: Option<PathBuf>,
    /// The URL of its database, instead of a SQLite file.
    pub database: Option<String>,
    /// The programs; without any, those of `HYPERVERGE_TEST_BIN_DIR`.
    pub binaries: Option<Binaries>,
    /// Where the target listens, if not on 127.0.0.1.
    pub target_ip: Option<IpAddr>,
    /// Nobody registers, so there can be no agents.
    pub without_owner: bool,
}

/// Which processes make up the control plane.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Layout {
    /// One, on SQLite.
    #[default]
    One,
    /// One, on a database of its own in PostgreSQL.
    OnPostgres,
    /// Two with the roles gateway and scheduler and one with api and notifier, on a
    /// database of their own in PostgreSQL.
    Split,
    /// Two with all roles, on a database of their own in PostgreSQL. Agents join them
    /// in turn.
    Twins,
}

/// Everything that runs.
#[derive(Debug)]
pub struct Bed {
    /// The one that serves the API.
    pub control_plane: ControlPlane,
    /// The others, if there are any; see [`Layout`].
    pub gateways: Vec<ControlPlane>,
    pub(crate) postgres: Option<ScratchDatabase>,
    pub agents: Vec<Agent>,
    pub client: Client,
    pub target: Target,
    pub receiver: Option<Receiver>,
    pub(crate) folder: Option<TempDir>,
}

impl Bed {
    /// Starts everything; an owner is registered, the agents are enrolled and run.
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
            // A token names the addresses of the control plane that gave it.
            let joins = twin.as_ref().filter(|_| turn % 2 == 1).unwrap_or(&bed.client);
            let token = joins.enrollment_token(region).await?;
            let mut agent = Agent::enrol(&place, region, &token).await?;
            agent.start()?;
            bed.agents.push(agent);
        }
        Ok(bed)
    }

    /// Makes a webhook and a mail channel and has the receiver verify the webhook's signatures.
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

    /// Makes a monitor of the target that tells both channels, with `more` laid over it.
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

    /// The id of what is called `name` in a `list` of the API, such as `monitors`.
    pub async fn id_of(&self, list: &str, name: &str) -> Result<String> {
        let page: Value = self.client.get(&format!("{list}?limit=200")).await?;
        let mut items = page["items"].as_array().into_iter().flatten();
        let item = items.find(|item| item["name"] == name);
        let id = item.and_then(|item| item["id"].as_str()).map(str::to_owned);
        id.with_context(|| format!("{list} lists no {name}"))
    }

    /// The receivers.
    pub fn receiver(&self) -> Result<&Receiver> {
        self.receiver.as_ref().context("the receivers were stopped")
    }

    /// The agent of `region`.
    pub fn agent(&mut self, region: &str) -> Result<&mut Agent> {
        let agent = self.agents.iter_mut().find(|agent| agent.region() == region);
        agent.with_context(|| format!("no agent in {region}"))
    }

    /// Stops everything in good order; each program must end by itself, and
    /// none may have logged an error.
    pub async fn finish(self) -> Result<()> {
        self.end(&["\"level\":\"ERROR\"", PANIC]).await
    }

    /// The same after faults that programs had to report; none may have panicked.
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

pub(crate) fn place(setup: &Setup, folder: &Path) -> Result<Place> {
    let binaries = setup.binaries.clone().map_or_else(environment::binaries, Ok)?;
    let mut place = Place::new(binaries, folder.to_owned());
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

/// One machine, one set of keys; elsewhere they come as `…_FILE` from a secret store.
fn share_keys(place: &mut Place) {
    let keys = place.dir.join("keys").display().to_string();
    place.control_plane_env.push(("HYPERVERGE_KEYS__DIR".to_owned(), keys));
}

/// Two that do everything.
fn prepare_twins(
    place: &mut Place,
    smtp: &str,
    gateways: &mut Vec<ControlPlane>,
) -> Result<ControlPlane> {
    share_keys(place);
    gateways.push(ControlPlane::prepare_replica(place, smtp, "twin-2", None)?);
    ControlPlane::prepare_replica(place, smtp, "twin-1", None)
}

/// Two gateways with schedulers, and an API whose tokens name both.
fn prepare_split(
    place: &mut Place,
    smtp: &str,
    gateways: &mut Vec<ControlPlane>,
) -> Result<ControlPlane> {
    share_keys(place);
    for name in ["gateway-1", "gateway-2"] {
        let roles = Some("gateway,scheduler");
        gateways.push(ControlPlane::prepare_replica(place, smtp, name, roles)?);
    }
    let addresses: Vec<_> = gateways.iter().map(ControlPlane::link).collect();
    let mut api = place.clone();
    api.control_plane_env.push(("HYPERVERGE_LINK__ADVERTISE".to_owned(), addresses.join(",")));
    ControlPlane::prepare_replica(&api, smtp, "api", Some("api,notifier"))
}

/// The lines of `log` that contain one of `words`.
/// A dead letter is an error, except where a test had its receiver answer 410 ([`Receiver::set_gone`]).
fn lines_with(log: &Path, words: &[&str]) -> Vec<String> {
    let text = String::from_utf8_lossy(&std::fs::read(log).unwrap_or_default()).into_owned();
    let bad = |line: &&str| words.iter().any(|word| line.contains(word));
    let expected = |line: &&str| line.contains("\"label\":\"gone\"");
    text.lines().filter(bad).filter(|line| !expected(line)).map(str::to_owned).collect()
}
