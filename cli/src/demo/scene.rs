//! State shared by the interactive and scripted demos: the API client, the target and the inbox.

use super::inbox::Inbox;
use super::screen::say;
use super::target::Target;
use crate::client::{Client, ClientError, Incident, MonitorRegions, Page};
use hyperverge_api_types::Timestamp;

/// Maximum number of recent incidents to fetch.
const INCIDENTS: usize = 10;

/// Handles to a running demo.
#[derive(Debug)]
pub(super) struct Scene {
    pub(super) client: Client,
    pub(super) target: Target,
    pub(super) inbox: Inbox,
    /// ID of the monitor whose target the user can break.
    pub(super) monitor: String,
    /// When the demo started. Incidents before this time are generated.
    pub(super) started_at: Timestamp,
}

impl Scene {
    /// Fetches the monitor's verdict and its state in each region.
    pub(super) async fn regions(&self) -> Result<MonitorRegions, ClientError> {
        self.client.monitor_regions(&self.monitor).await
    }

    /// Fetches the monitor's incidents since the demo started, latest first.
    pub(super) async fn incidents(&self) -> Result<Vec<Incident>, ClientError> {
        let path = format!("incidents?monitor={}&limit={INCIDENTS}", self.monitor);
        let mut incidents = self.client.get::<Page<Incident>>(&path).await?.items;
        incidents.retain(|incident| incident.opened_at.0 >= self.started_at.0);
        Ok(incidents)
    }

    /// Prints the current state of the monitor and its latest incident.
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
