//! Resolves an incident argument, which is either an incident ID or a monitor name.

use crate::client::{Client, Incident, Page};
use crate::session::{client, in_path, monitor_id, not_found};
use anyhow::{Result, bail};

/// Number of hexadecimal digits in an ID.
const ID_DIGITS: usize = 32;

/// Selects an incident by ID or monitor name.
#[derive(Debug, clap::Args)]
pub(super) struct Named {
    /// The incident's ID, or the name of a monitor with exactly one open incident.
    incident: String,
}

impl Named {
    /// Returns the signed-in client and the incident's path, relative to `/api/v1`.
    pub(super) async fn find(&self) -> Result<(Client, String)> {
        let (client, named) = (client()?, in_path(&self.incident)?);
        let id =
            if is_id(named) { named.to_owned() } else { open_incident(&client, named).await? };
        Ok((client, format!("incidents/{id}")))
    }
}

fn is_id(text: &str) -> bool {
    let digits = text.replace('-', "");
    digits.len() == ID_DIGITS && digits.chars().all(|c| c.is_ascii_hexdigit())
}

/// Returns the ID of the monitor's unresolved incident, failing unless there is exactly one.
async fn open_incident(client: &Client, name: &str) -> Result<String> {
    let monitor = monitor_id(client, name).await?;
    if !is_id(&monitor) {
        let detail = format!("{name} is neither an incident's id nor a monitor's name");
        return Err(not_found(&detail).into());
    }

    let list = format!("incidents?monitor={monitor}");
    let open: Page<Incident> = client.get(&format!("{list}&state=unresolved")).await?;
    match &open.items[..] {
        [one] => Ok(one.id.to_string()),
        [] => {
            let past: Page<Incident> = client.get(&format!("{list}&limit=1")).await?;
            let newest = past.items.first().map(|one| format!("; its newest one is {}", one.id));
            let detail = format!("{name} has no open incident{}", newest.unwrap_or_default());
            Err(not_found(&detail).into())
        }
        several => {
            let line = |one: &Incident| format!("  {}  {}  {}", one.id, one.state, one.summary);
            let lines = several.iter().map(line).collect::<Vec<_>>().join("\n");
            bail!("{name} has {} open incidents; give the id of one:\n{lines}", several.len())
        }
    }
}
