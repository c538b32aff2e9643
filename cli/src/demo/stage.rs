//! Starts the demo in the order of a real installation: control plane, owner, agents,
//! channels, and monitors. The agents start last, after the past is generated.

use super::inbox::Inbox;
use super::scene::Scene;
use super::screen::{heading, say};
use super::services::REGIONS;
use super::target::Target;
use super::{mail, past, webhook};
use crate::client::{Client, Login};
use crate::clock;
use crate::fleet::{Agent, Binaries, ControlPlane, Place};
use anyhow::{Context, Result};
use hyperverge_api_types::NewChannel;
use hyperverge_control_core::notification::{ChannelKind, Templates};
use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;

const EMAIL: &str = "owner@demo.example";
/// How often the demo checks whether all programs still run.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The programs that the demo runs.
#[derive(Debug, Default)]
pub(super) struct Cast {
    control_plane: Option<ControlPlane>,
    agents: Vec<Agent>,
}

impl Cast {
    /// Waits until one of the programs ends unexpectedly, and returns the error message.
    pub(super) async fn missing(&mut self) -> String {
        loop {
            let agents = self.agents.iter_mut().filter_map(Agent::process);
            let control_plane = self.control_plane.iter_mut().filter_map(ControlPlane::process);
            for process in agents.chain(control_plane) {
                if let Ok(Some(status)) = process.ended() {
                    return format!("a program ended ({status}); {}", process.last_words());
                }
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Ends all programs. The agents end first, so that they can deliver their last results.
    pub(super) async fn leave(&mut self) {
        for agent in &mut self.agents {
            if let Err(error) = agent.terminate().await {
                say(&format!("{error:#}"));
            }
        }
        if let Some(control_plane) = &mut self.control_plane
            && let Err(error) = control_plane.terminate().await
        {
            say(&format!("{error:#}"));
        }
    }
}

/// Starts the programs of the demo.
#[derive(Debug)]
pub(super) struct Stage {
    place: Place,
}

impl Stage {
    /// A demo whose files are in `dir`.
    pub(super) fn new(binaries: Binaries, dir: PathBuf) -> Self {
        Self { place: Place::new(binaries, dir) }
    }

    /// Starts everything, and adds each program to `cast` as soon as it runs.
    pub(super) async fn raise(self, cast: &mut Cast) -> Result<Scene> {
        heading("Setting up");
        let inbox = Inbox::default();
        let target = Target::start().await?;
        let webhook_url = webhook::start(inbox.clone()).await?;
        let mail_folder = self.place.dir.join("mail");
        let smtp = mail::start(inbox.clone(), &mail_folder).await?;

        let control_plane = cast.control_plane.insert(ControlPlane::prepare(&self.place, &smtp)?);
        control_plane.start().await?;
        let url = control_plane.url();
        say(&format!(
            "A control plane runs with a temporary database in {}",
            self.place.dir.display()
        ));

        let login = Login { email: EMAIL.to_owned(), password: clock::password(), code: None };
        let client = Client::new(&url, login.clone())?;
        client.register().await.context("registering the owner")?;
        for region in REGIONS {
            cast.agents.push(self.enrol_agent(&client, region).await?);
        }
        make_channels(&client, &webhook_url).await?;
        let monitor = past::make_monitors(&client, &target).await?;
        past::generate(control_plane, &self.place.dir).await?;
        for agent in &mut cast.agents {
            agent.start()?;
            say(&format!("An agent in {} has enrolled and connects over QUIC", agent.region()));
        }
        say("");
        say(&format!("  Console   {url}/"));
        say(&format!("  Login     {EMAIL}"));
        say(&format!("  Password  {}", login.password));
        say(&format!("  Target    {}   (curl -X POST {}switch/all)", target.url(), target.url()));
        say(&format!("  Mail      {}", mail_folder.display()));
        Ok(Scene { client, target, inbox, monitor })
    }

    async fn enrol_agent(&self, client: &Client, region: &str) -> Result<Agent> {
        let token = client.enrollment_token(region).await.context("creating an enrolment token")?;
        Agent::enrol(&self.place, region, &token).await
    }
}

async fn make_channels(client: &Client, webhook_url: &str) -> Result<()> {
    let channel = |name: &str, kind: ChannelKind, config| NewChannel {
        name: name.to_owned(),
        kind: kind.as_str().to_owned(),
        config,
        default: true,
        templates: Templates::default(),
        remind_every: None,
        time_zone: None,
        enabled: true,
    };
    let webhook = channel("on-call-webhook", ChannelKind::Webhook, json!({ "url": webhook_url }));
    client.create_channel(&webhook).await.context("creating the webhook channel")?;
    let email =
        channel("on-call-mail", ChannelKind::Email, json!({ "to": ["on-call@demo.example"] }));
    client.create_channel(&email).await.context("creating the mail channel")?;
    say("Two channels get notifications: a webhook and an e-mail address");
    Ok(())
}
