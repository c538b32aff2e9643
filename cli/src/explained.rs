//! Output shared by `incidents explain` and `monitors explain`.

use crate::print::{self, display_or_empty, row};
use crate::times;
use hyperverge_api_types::{
    ConfirmationRound, ExplainedCheck, ExplainedDelivery, ExplainedGroup, GroupMember,
    PlannedNotification, RegionConfirmation, SkippedConfirmation, Vote, VoteCount,
};

/// Prints the state of each region.
pub(crate) fn print_region_states(count: &VoteCount, indent: &str) {
    for Vote { region, state, why, .. } in &count.votes {
        print::line(&format!("{indent}{region}: {state}, {why}"));
    }
}

/// Prints the extra checks that were run to confirm a failure, and the reasons for any that were
/// skipped.
pub(crate) fn print_confirmations(
    rounds: &[ConfirmationRound],
    skipped_confirmations: &[SkippedConfirmation],
) {
    for ConfirmationRound { asked_at, region, is_recheck, trigger, orders, .. } in rounds {
        let asked_at = times::display_with_seconds(*asked_at);
        let reason = match trigger.as_deref() {
            Some("host_outage") => "because other monitors on its host failed".to_owned(),
            Some("dependency") => "because a monitor that depends on it failed".to_owned(),
            _ if *is_recheck => "to verify that the monitor is still failing".to_owned(),
            _ => format!("after a failure in {region}"),
        };
        print::line("");
        print::line(&format!("Confirmation checks on {asked_at} {reason}"));
        for confirmation in orders {
            print::line(&format!(
                "  {}: {}",
                confirmation.region,
                describe_confirmation(confirmation)
            ));
        }
    }

    if !skipped_confirmations.is_empty() {
        print::line("");
    }
    for SkippedConfirmation { at, region, why, .. } in skipped_confirmations {
        let at = times::display_with_seconds(*at);
        print::line(&format!("No confirmation checks on {at} after a failure in {region}: {why}"));
    }
}

/// Describes the result of one region's confirmation checks.
fn describe_confirmation(confirmation: &RegionConfirmation) -> String {
    let result = match (confirmation.successes, confirmation.failures) {
        (0, 0) => "no response".to_owned(),
        (0, 1) => "1 failure".to_owned(),
        (0, failures) => format!("{failures} failures"),
        (_, 0) => "passed".to_owned(),
        (_, 1) => "1 failure, then a success".to_owned(),
        (_, failures) => format!("{failures} failures, then a success"),
    };

    match (confirmation.sent_at, confirmation.answered_at) {
        (None, None) => "the agent did not receive the request".to_owned(),
        (_, None) => format!("{result}, and some checks are missing"),
        (_, Some(time)) => format!("{result} ({})", times::display_with_seconds(time)),
    }
}

/// Prints the checks that the explanation is based on.
pub(crate) fn print_checks(checks: &[ExplainedCheck]) {
    if checks.is_empty() {
        return;
    }
    print::line("");
    let to_row = |check: &ExplainedCheck| {
        let index = check.burst_index;
        let note = (index > 0).then(|| format!("confirmation {index}"));
        row![
            check.started_at,
            check.region,
            check.outcome,
            display_or_empty(&check.reason),
            display_or_empty(&note)
        ]
    };
    let rows: Vec<_> = checks.iter().map(to_row).collect();
    print::table(&["TIME", "REGION", "OUTCOME", "REASON", ""], &rows);
}

/// Prints the incident's group, with its cause and members.
pub(crate) fn print_group(group: Option<&ExplainedGroup>) {
    let Some(group) = group else { return };
    print::line("");
    print::line(&format!("Group: {}", group.summary));
    print::line(&format!("  cause         {} {}", group.cause.kind, group.cause.value));
    print::line(&format!("  primary       {} (incident {})", group.lead.name, group.lead.id));
    print::line(&format!("  notification  {}", group.told));
    let resolution = group
        .resolved_at
        .map_or("not resolved".to_owned(), |time| format!("resolved on {}", times::display(time)));
    let total = group.member_count;
    let unresolved_count = group.unresolved_count;
    let opened_at = times::display(group.opened_at);
    print::line(&format!(
        "  members       {total} ({unresolved_count} still failing); opened on {opened_at}, {resolution}"
    ));

    let to_row = |member: &GroupMember| {
        let name = format!("  {}", member.subject.name);
        row![name, member.verdict, member.scope, member.state, member.started_at, member.id]
    };
    let rows: Vec<_> = group.members.iter().map(to_row).collect();
    print::table(&["  MEMBER", "VERDICT", "SCOPE", "STATE", "STARTED", "INCIDENT"], &rows);

    let omitted_count = u64::from(total).saturating_sub(rows.len() as u64);
    if omitted_count > 0 {
        print::line(&format!(
            "  and {omitted_count} more: hyperverge incidents list --group {}",
            group.id
        ));
    }
}

/// Prints the planned notifications and their deliveries.
pub(crate) fn print_notifications(
    planned_notifications: &[PlannedNotification],
    deliveries: &[ExplainedDelivery],
    group: Option<&ExplainedGroup>,
) {
    for notification in planned_notifications {
        let outcome = match (&notification.outcome, &notification.held) {
            (None, None) => "pending".to_owned(),
            (None, Some(suppression)) => format!("pending: {suppression}"),
            (Some(outcome), _) => outcome.clone(),
        };
        let priority = if notification.quiet { " (low priority)" } else { "" };
        let label = notification_label(&notification.kind);
        let due_at = times::display_with_seconds(notification.due_at);
        // A suppressed notification is reviewed regularly, and may be sent much later.
        let is_suppressed = notification.outcome.is_none() && notification.held.is_some();
        let timing = if is_suppressed { "to be reviewed" } else { "due" };
        print::line(&format!("{label}{priority} {timing} on {due_at}: {outcome}"));
    }
    for entry in deliveries {
        print::line(&format_delivery(entry, group));
    }
}

fn format_delivery(delivery: &ExplainedDelivery, group: Option<&ExplainedGroup>) -> String {
    let channel = delivery.channel.as_deref().unwrap_or("a deleted channel");
    let recipient = if delivery.recipient.is_empty() {
        String::new()
    } else {
        format!(" {}", delivery.recipient)
    };
    let primary_incident_name = group.map_or("another incident", |group| &group.lead.name);
    let via_group = display_or_empty(
        &delivery.through.map(|_| format!(" (grouped with {primary_incident_name})")),
    );
    let attempts = match delivery.attempts {
        1 => "1 attempt".to_owned(),
        count => format!("{count} attempts"),
    };
    let error = display_or_empty(&delivery.last_error.as_ref().map(|error| format!(" ({error})")));
    let label = notification_label(&delivery.kind);
    let state = &delivery.state;
    format!("  {label} to {channel}{recipient}{via_group}: {state} after {attempts}{error}")
}

fn notification_label(kind: &str) -> String {
    match kind {
        "opened" => "Alert".to_owned(),
        "resolved" => "Recovery notification".to_owned(),
        other => format!("Update ({other})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::decode_response;
    use serde_json::json;

    #[test]
    fn formatted_delivery_uses_placeholders_for_missing_channel_and_group() {
        let id = "0198c0de-0000-7000-8000-000000000001";
        let response = json!({
            "id": id, "through": id, "event": 1, "kind": "opened", "quiet": false,
            "channel_id": id, "channel": null, "recipient": "", "state": "delivered",
            "attempts": 1, "may_have_arrived": false, "created_at": "2026-01-31T12:00:00.000Z",
        });
        assert_eq!(
            format_delivery(&decode_response(&response).unwrap(), None),
            "  Alert to a deleted channel (grouped with another incident): delivered after 1 attempt"
        );
    }
}
