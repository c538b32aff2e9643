//! The `hyperverge incidents show` command.

use super::One;
use crate::print::{self, optional};
use anyhow::Result;
use hyperverge_api_types::{Flapping, Incident, IncidentEnd, IncidentRegion};

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    one.output.print(&client.get(&incident).await?, show)
}

/// Prints an incident, one field per line.
pub(super) fn show(incident: &Incident) {
    print::line(&incident.summary);
    for (name, value) in [
        ("id", incident.id.to_string()),
        ("state", incident.state.to_string()),
        ("verdict", incident.verdict.to_string()),
        ("scope", incident.scope.to_string()),
        ("severity", incident.severity.to_string()),
        ("began", incident.started_at.to_string()),
        ("opened", incident.opened_at.to_string()),
        ("ended", optional(&incident.recovered_at)),
        ("end", optional(&incident.end.as_ref().map(end))),
        ("resolved", optional(&incident.resolved_at)),
        ("flapping", optional(&incident.flapping.as_ref().map(flapping))),
        ("acknowledged", optional(&incident.acknowledged_at)),
        ("group", optional(&incident.group.as_ref().map(|group| &group.summary))),
    ] {
        if !value.is_empty() {
            print::line(&format!("  {name:<13}{value}"));
        }
    }

    for IncidentRegion { region, state, reason, .. } in &incident.regions {
        print::line(&format!("  {region:<13}{state} {}", optional(reason)));
    }
    incident.paths.iter().for_each(crate::paths::show);
}

/// Describes how an incident was resolved, for example `no longer watched (disabled)`.
fn end(IncidentEnd { kind, reason }: &IncidentEnd) -> String {
    let reason = reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("{kind}{reason}").replace('_', " ")
}

fn flapping(Flapping { settle, resolves_at, .. }: &Flapping) -> String {
    match resolves_at {
        Some(at) => format!("up again; it resolves at {at} unless it fails before"),
        None => format!("it resolves when the monitor has been up for {settle}"),
    }
}
