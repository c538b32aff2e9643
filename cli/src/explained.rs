//! Output shared by `incidents explain` and `monitors explain`.

use crate::print::{self, optional, row};
use hyperverge_api_types::{
    ConfirmationRound, ExplainedCheck, ExplainedDelivery, ExplainedGroup, GroupMember,
    PlannedNotification, RegionConfirmation, SkippedConfirmation, Vote, VoteCount,
};

/// Prints the state of each region.
pub(crate) fn vote(count: &VoteCount, indent: &str) {
    for Vote { region, state, why, .. } in &count.votes {
        print::line(&format!("{indent}{region}: {state}, {why}"));
    }
}

/// Prints the confirmation rounds, and the reasons for any that were skipped.
pub(crate) fn confirmation(rounds: &[ConfirmationRound], skipped: &[SkippedConfirmation]) {
    for ConfirmationRound { asked_at, region, is_recheck, orders, .. } in rounds {
        let why = match is_recheck {
            true => "to see whether it still fails".to_owned(),
            false => format!("after a failure in {region}"),
        };
        print::line("");
        print::line(&format!("Confirmation checks at {asked_at} {why}"));
        for order in orders {
            print::line(&format!("  {}: {}", order.region, answered(order)));
        }
    }

    if !skipped.is_empty() {
        print::line("");
    }
    for SkippedConfirmation { at, region, why, .. } in skipped {
        print::line(&format!("No confirmation checks at {at} after a failure in {region}: {why}"));
    }
}

/// Describes the result of one region's confirmation checks.
fn answered(order: &RegionConfirmation) -> String {
    let seen = match (order.successes, order.failures) {
        (0, 0) => "no answer".to_owned(),
        (0, 1) => "1 failure".to_owned(),
        (0, failures) => format!("{failures} failures"),
        (_, 0) => "it is up".to_owned(),
        (_, 1) => "1 failure, then a success".to_owned(),
        (_, failures) => format!("{failures} failures, then a success"),
    };

    match (order.sent_at, order.answered_at) {
        (None, None) => "the request did not reach it".to_owned(),
        (_, None) => format!("{seen}, and some checks are missing"),
        (_, Some(at)) => format!("{seen}, at {at}"),
    }
}

/// Prints the checks that the explanation is based on.
pub(crate) fn checks(checks: &[ExplainedCheck]) {
    if checks.is_empty() {
        return;
    }
    print::line("");
    let cells = |check: &ExplainedCheck| {
        let index = check.burst_index;
        let note = (index > 0).then(|| format!("confirmation {index}"));
        row![
            check.started_at,
            check.region,
            check.outcome,
            optional(&check.reason),
            optional(&note)
        ]
    };
    let rows: Vec<_> = checks.iter().map(cells).collect();
    print::table(&["CHECK", "REGION", "OUTCOME", "REASON", ""], &rows);
}

/// Prints the incident's group, with its cause and members.
pub(crate) fn group(group: Option<&ExplainedGroup>) {
    let Some(group) = group else { return };
    print::line("");
    print::line(&format!("Group: {}", group.summary));
    print::line(&format!("  cause         {} {}", group.cause.kind, group.cause.value));
    print::line(&format!("  notified with {}, incident {}", group.lead.name, group.lead.id));
    print::line(&format!("  this one      {}", group.told));
    let end = group.resolved_at.map_or("not resolved".to_owned(), |at| format!("resolved at {at}"));
    let (all, open, opened_at) = (group.member_count, group.unresolved_count, group.opened_at);
    print::line(&format!(
        "  members       {all}, {open} of them still failing; opened at {opened_at}, {end}"
    ));

    let cells = |one: &GroupMember| {
        let name = format!("  {}", one.subject.name);
        row![name, one.verdict, one.scope, one.state, one.started_at, one.id]
    };
    let rows: Vec<_> = group.members.iter().map(cells).collect();
    print::table(&["  MEMBER", "VERDICT", "SCOPE", "STATE", "BEGAN", "INCIDENT"], &rows);

    let more = u64::from(all).saturating_sub(rows.len() as u64);
    if more > 0 {
        print::line(&format!("  and {more} more: hyperverge incidents list --group {}", group.id));
    }
}

/// Prints the planned notifications and their deliveries.
pub(crate) fn notices(
    planned: &[PlannedNotification],
    deliveries: &[ExplainedDelivery],
    group: Option<&ExplainedGroup>,
) {
    for one in planned {
        let outcome = match (&one.outcome, &one.held) {
            (None, None) => "waiting".to_owned(),
            (None, Some(held)) => format!("waiting: {held}"),
            (Some(outcome), _) => outcome.clone(),
        };
        let notice = if one.quiet { "Low-priority notification" } else { "Notification" };
        let (happened, due) = (happened(&one.kind), one.due_at);
        print::line(&format!("{notice} that it {happened}, due at {due}: {outcome}"));
    }
    for one in deliveries {
        print::line(&delivery(one, group));
    }
}

fn delivery(one: &ExplainedDelivery, group: Option<&ExplainedGroup>) -> String {
    let channel = one.channel.as_deref().unwrap_or("a deleted channel");
    let to = if one.recipient.is_empty() { String::new() } else { format!(" {}", one.recipient) };
    let lead = group.map_or("a group", |group| &group.lead.name);
    let through = optional(&one.through.map(|_| format!(" (through {lead})")));
    let attempts = match one.attempts {
        1 => "1 attempt".to_owned(),
        count => format!("{count} attempts"),
    };
    let error = optional(&one.last_error.as_ref().map(|error| format!(" ({error})")));
    let (happened, state) = (happened(&one.kind), &one.state);
    format!("  {channel}{to}, that it {happened}{through}: {state} after {attempts}{error}")
}

/// Returns the verb for a notification kind, to complete the phrase "Notification that it …".
fn happened(kind: &str) -> &str {
    match kind {
        "opened" => "began",
        "resolved" => "ended",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::typed;
    use serde_json::json;

    #[test]
    fn delivery_names_deleted_channel_and_former_group() {
        let id = "0198c0de-0000-7000-8000-000000000001";
        let answer = json!({
            "id": id, "through": id, "event": 1, "kind": "opened", "quiet": false,
            "channel_id": id, "channel": null, "recipient": "", "state": "delivered",
            "attempts": 1, "may_have_arrived": false, "created_at": "2026-01-31T12:00:00.000Z",
        });
        assert_eq!(
            delivery(&typed(&answer).unwrap(), None),
            "  a deleted channel, that it began (through a group): delivered after 1 attempt"
        );
    }
}
