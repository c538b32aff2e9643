//! Sets up the demo in the same order as a real installation: control plane, owner, agents,
//! monitors, then everything else. The agents are only started once the history has been generated.

use super::context::DemoContext;
use super::inbox::Inbox;
use super::screen::{print_heading, print_line};
use super::services::{CHECKOUT, REGIONS};
use super::target::Target;
use super::{history, job, mail, notes, resources, subscriber, team, webhook};
use crate::client::{Client, Login, Monitor};
use crate::clock;
use crate::fleet::{Agent, Binaries, ControlPlane, FleetConfig};
use anyhow::{Context, Result};
use hyperverge_control_core::calendar::{Calendar, CalendarUnit};
use hyperverge_protocol::date;
use serde::de::IgnoredAny;
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::watch;

/// How often to check that the demo's processes are still running.
const PROCESS_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The processes started by the demo.
#[derive(Debug, Default)]
pub(super) struct DemoProcesses {
    control_plane: Option<ControlPlane>,
    agents: Vec<Agent>,
}

impl DemoProcesses {
    /// Kills or restarts the control plane to match `switch`. Returns an error message once a process
    /// exits unexpectedly.
    pub(super) async fn supervise(&mut self, switch: &watch::Sender<bool>) -> String {
        loop {
            let should_run = *switch.borrow();
            if let Some(control_plane) = &mut self.control_plane
                && control_plane.process().is_some() != should_run
            {
                let result = if should_run {
                    control_plane.start().await
                } else {
                    control_plane.kill().await
                };
                if let Err(error) = result {
                    return format!("{error:#}");
                }
            }

            let agents = self.agents.iter_mut().filter_map(Agent::process);
            let control_plane = self.control_plane.iter_mut().filter_map(ControlPlane::process);
            for process in agents.chain(control_plane) {
                if let Ok(Some(status)) = process.try_wait() {
                    return format!(
                        "a demo process exited unexpectedly ({status}); {}",
                        process.log_tail()
                    );
                }
            }
            tokio::time::sleep(PROCESS_POLL_INTERVAL).await;
        }
    }

    /// Stops all processes, starting with the agents so that they can deliver their final results.
    pub(super) async fn shutdown(&mut self) {
        for agent in &mut self.agents {
            if let Err(error) = agent.terminate().await {
                print_line(&format!("{error:#}"));
            }
        }
        if let Some(control_plane) = &mut self.control_plane
            && let Err(error) = control_plane.terminate().await
        {
            print_line(&format!("{error:#}"));
        }
    }
}

/// Starts the demo's processes and seeds its data.
#[derive(Debug)]
pub(super) struct DemoSetup {
    fleet_config: FleetConfig,
}

impl DemoSetup {
    /// Prepares a demo that stores its files in `dir`.
    pub(super) fn new(binaries: Binaries, dir: PathBuf) -> Self {
        Self { fleet_config: FleetConfig::new(binaries, dir) }
    }

    /// Starts the demo, registering each process in `processes` as it starts.
    pub(super) async fn start(self, processes: &mut DemoProcesses) -> Result<DemoContext> {
        print_heading("Setting up");
        let inbox = Inbox::default();
        let target = Target::start().await?;
        let webhook_url = webhook::start(inbox.clone()).await?;
        let mail_dir = self.fleet_config.dir.join("mail");
        let smtp_address = mail::start(inbox.clone(), &mail_dir).await?;

        let control_plane = processes
            .control_plane
            .insert(ControlPlane::prepare(&self.fleet_config, &smtp_address)?);
        control_plane.start().await?;
        let url = control_plane.url();
        print_line(&format!(
            "Started a control plane with a temporary database in {}",
            self.fleet_config.dir.display()
        ));

        let password = clock::generate_password();
        let login =
            Login { email: team::OWNER_EMAIL.to_owned(), password: password.clone(), code: None };
        let client = Client::new(&url, login)?;
        client.register(None).await.context("could not create the owner's account")?;

        for region in REGIONS {
            processes.agents.push(self.enrol_agent(&client, region).await?);
        }

        history::create_monitors(&client, &target).await?;
        resources::apply_yaml(&client, resources::ALERTING_YAML, &target, &webhook_url).await?;
        let started_at = clock::now();
        history::generate(control_plane, &self.fleet_config.dir).await?;

        for agent in &mut processes.agents {
            agent.start()?;
            print_line(&format!("Started an agent in {}", agent.region()));
        }

        resources::apply_yaml(&client, resources::SHOP_YAML, &target, &webhook_url).await?;
        let editor =
            team::seed(&client, &password).await.context("could not add the demo users")?;
        notes::seed(&editor).await.context("could not add the sample status updates")?;
        job::start(&client).await?;
        let page_url = format!("{url}/status/{}", notes::STATUS_PAGE);
        subscriber::subscribe(&page_url, &mail_dir)
            .await
            .context("could not subscribe to the status page")?;
        let month = send_monthly_report(&client).await.context("could not email the report")?;
        let checkout: Monitor = client.get(&format!("monitors/{CHECKOUT}")).await?;

        print_line("");
        print_line(&format!("  Console   {url}/"));
        print_line(&format!("  Login     {}", team::OWNER_EMAIL));
        print_line(&format!("  Password  {password}"));
        print_line(&format!(
            "  Target    {}   (curl -X POST {}switch/all)",
            target.url(),
            target.url()
        ));
        print_line(&format!("  Status    {page_url}"));
        print_line(&format!("  Report    {url}/ui/reports?month={month}"));
        print_line(&format!("  Emails    {}", mail_dir.display()));
        Ok(DemoContext {
            client,
            target,
            inbox,
            monitor_id: checkout.id.to_string(),
            started_at,
            control_plane_switch: watch::Sender::new(true),
        })
    }

    async fn enrol_agent(&self, client: &Client, region: &str) -> Result<Agent> {
        let token = client
            .create_enrollment_token(region)
            .await
            .context("could not create an enrolment token")?;
        Agent::enrol(&self.fleet_config, region, &token).await
    }
}

/// Emails last month's report, and returns the month, such as `2026-03`.
async fn send_monthly_report(client: &Client) -> Result<String> {
    client.post::<IgnoredAny>("report-schedules/monthly/send", &()).await?;
    let month = Calendar::new(None).previous_period(CalendarUnit::Month, clock::now().into());
    let first_day = date::utc(month.start.as_millis());
    Ok(format!("{}-{:02}", first_day.year(), first_day.month()))
}
