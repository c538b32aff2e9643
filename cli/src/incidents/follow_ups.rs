//! The `hyperverge incidents next` command.

use super::One;
use crate::print;
use anyhow::Result;
use hyperverge_api_types::{ActiveSuppression, FollowUp, IncidentFollowUps};

pub(super) async fn run(one: One) -> Result<()> {
    let (client, incident) = one.incident.find().await?;
    one.output.print(&client.get(&format!("{incident}/follow-ups")).await?, show)
}

pub(super) fn show(next: &IncidentFollowUps) {
    if let Some(ActiveSuppression { kind, name, until, .. }) = &next.suppression {
        print::line(&format!("Suppressed until {until} ({kind}: {name})"));
    }
    for (name, follow_up) in [("Escalation", &next.escalation), ("Reminder", &next.reminder)] {
        let Some(FollowUp { at, channels, disabled_channels, route, step }) = follow_up else {
            continue;
        };
        let step = step.zip(route.as_ref());
        let step = step.map(|(step, route)| format!(" (step {step} of the route {route})"));
        let (channels, step) = (channels.join(", "), step.unwrap_or_default());
        print::line(&format!("{name} at {at} to {channels}{step}"));
        for channel in disabled_channels {
            print::line(&format!("  {channel} is disabled"));
        }
    }

    if next.escalation.is_none() && next.reminder.is_none() {
        print::line(match (next.unacknowledged, next.acknowledged) {
            (0, 0) => "The incident is resolved.",
            (0, _) => "The incident is acknowledged, so no escalation or reminder follows.",
            _ => "No escalation or reminder is planned.",
        });
    }
}
