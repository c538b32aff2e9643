//! What both the menu and the story use: the API, the target and the inbox.

use super::inbox::Inbox;
use super::screen::say;
use super::target::Target;
use crate::client::{Client, ClientError, Incident, MonitorRegions, Page};
use hyperverge_api_types::Timestamp;

/// How many of the newest incidents the demo reads.
const INCIDENTS: usize = 10;

/// A demo that runs.
#[derive(Debug)]
pub(super) struct Scene {
    pub(super) client: Client,
    pub(super) target: Target,
    pub(super) inbox: Inbox,
    /// The id of the monitor that people break.
    pub(super) monitor: String,
    /// Earlier incidents are generated.
    pub(super) started_at: Timestamp,
}

impl Scene {
    /// The monitor's verdict, and its state in each region.
    pub(super) async fn regions(&self) -> Result<MonitorRegions, ClientError> {
        self.client.monitor_regions(&self.monitor).await
    }

    /// The monitor's real incidents, the newest first.
    pub(super) async fn incidents(&self) -> Result<Vec<Incident>, ClientError> {
        let path = format!("incidents?monitor={}&limit={INCIDENTS}", self.monitor);
        let mut incidents = self.client.get::<Page<Incident>>(&path).await?.items;
        incidents.retain(|incident| incident.opened_at.0 >= self.started_at.0);
        Ok(incidents)
    }

    /// Prints the present state of the monitor and of its newest incident.
    pub(super) async fn show(&self) -> Result<(), ClientError> {
        let regions = self.regions().await?;
        let scope = regions.scope.as_ref().map(|scope| format!(", scope {scope}"));
        say(&format!("   verdict {}{}", regions.verdict, scope.unwrap_or_default()));
        for region in &regions.items {
            let reason = region.reason.as_deref().unwrap_or_default();
            say(&format!("     {:10} {:9}{reason}", region.region, region.state));
        }
        match self.incidents().await?.first() {
            Some(incident) => say(&describe(incident)),
            None => say("   no incident"),
        }
        Ok(())
    }
}

fn describe(incident: &Incident) -> String {
    format!(
        "   incident {}: {}, verdict {}, scope {}, severity {}",
        incident.id, incident.state, incident.verdict, incident.scope, incident.severity
    )
}
