//! The `hyperverge incidents show` command.

use super::IncidentArgs;
use crate::print::{self, display_or_empty};
use crate::times;
use anyhow::Result;
use hyperverge_api_types::{Flapping, Incident, IncidentEnd, IncidentRegion};
use hyperverge_control_core::notification::explain_reason;

pub(super) async fn run(args: IncidentArgs) -> Result<()> {
    let (client, incident_path) = args.incident.resolve().await?;
    args.output.print(&client.get(&incident_path).await?, print_incident)
}

/// Prints an incident, one field per line.
pub(super) fn print_incident(incident: &Incident) {
    print::line(&incident.summary);
    for (name, value) in [
        ("id", incident.id.to_string()),
        ("state", incident.state.to_string()),
        ("status", incident.verdict.to_string()),
        ("scope", incident.scope.to_string()),
        ("severity", incident.severity.to_string()),
        ("started", times::display(incident.started_at)),
        ("opened", times::display(incident.opened_at)),
        ("ended", display_or_empty(&incident.recovered_at.map(times::display))),
        ("resolution", display_or_empty(&incident.end.as_ref().map(describe_resolution))),
        ("resolved", display_or_empty(&incident.resolved_at.map(times::display))),
        ("flapping", display_or_empty(&incident.flapping.as_ref().map(describe_flapping))),
        ("acknowledged", describe_acknowledgement(incident).unwrap_or_default()),
        ("group", display_or_empty(&incident.group.as_ref().map(|group| &group.summary))),
    ] {
        if !value.is_empty() {
            print::line(&format!("  {name:<13}{value}"));
        }
    }

    for IncidentRegion { region, state, reason, .. } in &incident.regions {
        let reason = reason.as_deref().map(|code| format!(": {}", explain_reason(code)));
        print::line(&format!("  {region:<12} {state}{}", display_or_empty(&reason)));
    }
    incident.paths.iter().for_each(crate::paths::print_path);
}

fn describe_acknowledgement(incident: &Incident) -> Option<String> {
    let time = times::display(incident.acknowledged_at?);
    let responder = incident.acknowledged_by.as_ref();
    let responder = responder.and_then(|person| person.name.as_ref().or(person.email.as_ref()));
    Some(responder.map_or_else(|| time.clone(), |name| format!("{time} by {name}")))
}

/// Describes how an incident was resolved, for example `no longer monitored (disabled)`.
fn describe_resolution(IncidentEnd { kind, reason }: &IncidentEnd) -> String {
    let reason = reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
    format!("{kind}{reason}").replace('_', " ").replace("watched", "monitored")
}

fn describe_flapping(Flapping { settle, resolves_at, .. }: &Flapping) -> String {
    match resolves_at {
        Some(time) => {
            format!("recovered; resolves on {} if the monitor stays up", times::display(*time))
        }
        None => format!("resolves once the monitor has been up for {settle}"),
    }
}
