//! Sets up the demo in the same order as a real installation: control plane, owner, agents,
//! monitors, then everything else. The agents are only started once the history has been generated.

use super::inbox::Inbox;
use super::scene::Scene;
use super::screen::{heading, say};
use super::services::{CHECKOUT, REGIONS};
use super::target::Target;
use super::{job, mail, notes, past, resources, subscriber, team, webhook};
use crate::client::{Client, Login, Monitor};
use crate::clock;
use crate::fleet::{Agent, Binaries, ControlPlane, Place};
use anyhow::{Context, Result};
use hyperverge_control_core::calendar::{Calendar, CalendarUnit};
use hyperverge_protocol::date;
use serde::de::IgnoredAny;
use std::path::PathBuf;
use std::time::Duration;

/// How often to check that the demo's processes are still running.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The processes started by the demo.
#[derive(Debug, Default)]
pub(super) struct Cast {
    control_plane: Option<ControlPlane>,
    agents: Vec<Agent>,
}

impl Cast {
    /// Waits until a process exits unexpectedly, and returns an error message.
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

    /// Stops all processes, starting with the agents so that they can deliver their final results.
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

/// Starts the demo's processes and seeds its data.
#[derive(Debug)]
pub(super) struct Stage {
    place: Place,
}

impl Stage {
    /// Prepares a demo that stores its files in `dir`.
    pub(super) fn new(binaries: Binaries, dir: PathBuf) -> Self {
        Self { place: Place::new(binaries, dir) }
    }

    /// Starts the demo, registering each process in `processes` as it starts.
    pub(super) async fn raise(self, cast: &mut Cast) -> Result<Scene> {
        heading("Setting up");
        let inbox = Inbox::default();
        let target = Target::start().await?;
        let webhooks = webhook::start(inbox.clone()).await?;
        let mail_folder = self.place.dir.join("mail");
        let smtp = mail::start(inbox.clone(), &mail_folder).await?;

        let control_plane = cast.control_plane.insert(ControlPlane::prepare(&self.place, &smtp)?);
        control_plane.start().await?;
        let url = control_plane.url();
        say(&format!(
            "A control plane runs with a temporary database in {}",
            self.place.dir.display()
        ));

        let password = clock::password();
        let login = Login { email: team::OWNER.to_owned(), password: password.clone(), code: None };
        let client = Client::new(&url, login)?;
        client.register().await.context("registering the owner")?;

        for region in REGIONS {
            cast.agents.push(self.enrol_agent(&client, region).await?);
        }

        past::make_monitors(&client, &target).await?;
        let started_at = clock::now();
        past::generate(control_plane, &self.place.dir).await?;

        for agent in &mut cast.agents {
            agent.start()?;
            say(&format!("An agent in {} has enrolled and connects over QUIC", agent.region()));
        }

        resources::apply_shop(&client, &target, &webhooks).await?;
        let editor = team::make(&client, &password).await.context("adding people")?;
        notes::write(&editor).await.context("writing about the past")?;
        job::start(&client).await?;
        let page = format!("{url}/status/{}", notes::STATUS_PAGE);
        subscriber::subscribe(&page, &mail_folder).await.context("subscribing to the page")?;
        let month = mail_report(&client).await.context("mailing the report")?;
        let checkout: Monitor = client.get(&format!("monitors/{CHECKOUT}")).await?;

        say("");
        say(&format!("  Console   {url}/"));
        say(&format!("  Login     {}", team::OWNER));
        say(&format!("  Password  {password}"));
        say(&format!("  Target    {}   (curl -X POST {}switch/all)", target.url(), target.url()));
        say(&format!("  Status    {page}"));
        say(&format!("  Report    {url}/ui/reports?month={month}"));
        say(&format!("  Mail      {}", mail_folder.display()));
        Ok(Scene { client, target, inbox, monitor: checkout.id.to_string(), started_at })
    }

    async fn enrol_agent(&self, client: &Client, region: &str) -> Result<Agent> {
        let token = client.enrollment_token(region).await.context("creating an enrolment token")?;
        Agent::enrol(&self.place, region, &token).await
    }
}

/// Emails last month's report, and returns the month, such as `2026-03`.
async fn mail_report(client: &Client) -> Result<String> {
    client.post::<IgnoredAny>("report-schedules/monthly/send", &()).await?;
    let month = Calendar::new(None).previous_period(CalendarUnit::Month, clock::now().into());
    let first_day = date::utc(month.start.as_millis());
    Ok(format!("{}-{:02}", first_day.year(), first_day.month()))
}
