//! Composes the text of a notification: what failed, when, where, why and for how long.
//!
//! The message may wake someone who doesn't know HyperVerge, so it is short and links to the
//! details. All channels share this text. Untrusted input, such as a region's error message quoting
//! a target's response, is sanitised and truncated here.

use super::headline::{
    describe_cause, describe_extent, describe_subject, failure_notice, format_downtime, headline,
};
use super::limits::{LATE_AFTER, MAX_MESSAGE_TEXT_CHARS};
use super::reasons::suggested_fix;
use super::{
    Notice, NoticeDigest, NoticeEnd, NoticeFollowUp, NoticeGroup, NoticeKind, NoticeMember,
    NoticeRegion, explain_reason,
};
use crate::correlation::{CrossCheck, TOO_FEW_REGIONS};
use crate::heartbeat::JOB_REGION_NAME;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_utc};

impl Message {
    /// Renders the message as plain text. `footer` explains why the recipient is getting it.
    pub fn to_plain_text(&self, footer: &str) -> String {
        let mut lines = vec![self.lead.clone(), String::new()];
        for note in &self.notes {
            lines.extend([note.clone(), String::new()]);
        }
        let facts = self.facts.iter();
        lines.extend(facts.map(|fact| format!("{:<9} {}", format!("{}:", fact.label), fact.text)));

        for (title, items) in [("These:", &self.members), ("Seen from each region:", &self.regions)]
        {
            if !items.is_empty() {
                lines.extend([String::new(), title.to_owned()]);
                lines.extend(items.iter().map(|item| format!("  {item}")));
            }
        }

        if !self.link.is_empty() {
            lines.extend([String::new(), format!("Details: {}", self.link)]);
        }
        lines.extend(self.actions.iter().map(|link| format!("{}: {}", link.label, link.url)));
        lines.extend([String::new(), "-- ".to_owned(), footer.to_owned(), String::new()]);
        lines.join("\n")
    }
}

/// If an incident resolved at least this long after its target recovered, the message mentions the
/// delay.
const MIN_REPORTED_RESOLUTION_DELAY: TimeDelta = TimeDelta::from_mins(1);

/// Explains a resolution that covers only part of a group. It promises no further message, because
/// the other monitors belong to other channels, or are dependants that alert only if they keep
/// failing.
const PARTIAL_RESOLUTION_NOTE: &str = "This covers only the monitors named here. If another monitor \
    with the same cause keeps failing, that is reported separately to its own channels.";

/// The state of an incident at the time when a message is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CurrentIncidentState {
    /// One of `open`, `acknowledged` or `resolved`.
    pub state: String,
    pub verdict: String,
    pub resolved_at: Option<Timestamp>,
}

/// Information about a delivery attempt that isn't part of the stored notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeliveryContext {
    /// When the delivery was created.
    pub created_at: Timestamp,
    /// The time of this attempt.
    pub now: Timestamp,
    /// Whether a user resent the delivery from the dead letter queue.
    pub replayed: bool,
    /// The incident's current state, or `None` if it has been deleted.
    pub incident_state: Option<CurrentIncidentState>,
}

impl DeliveryContext {
    /// Returns how late the message is, if it was resent or is late enough to mention.
    pub fn late_by(&self) -> Option<TimeDelta> {
        let delay = self.now.saturating_since(self.created_at).max(TimeDelta::ZERO);
        (self.replayed || delay >= LATE_AFTER).then_some(delay)
    }
}

/// A labelled line in a message, such as `Since: 2026-01-02 03:04:05 UTC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fact {
    pub label: &'static str,
    pub text: String,
}

/// The human-readable content of a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// A single-line title, such as `[DOWN] checkout-api: answers 500, 3 of 3 regions`.
    pub headline: String,
    /// The opening sentence.
    pub lead: String,
    /// Additional remarks, for example that the message is late and what the incident's state is
    /// now.
    pub notes: Vec<String>,
    pub facts: Vec<Fact>,
    /// One line per region, such as `eu-west: down, it refused the connection`.
    pub regions: Vec<String>,
    /// One line per additional affected monitor with its error, followed by a count of any that
    /// were omitted.
    pub members: Vec<String>,
    /// The URL of the incident's page.
    pub link: String,
    /// Action links that work without an account. Empty once the incident is resolved.
    pub actions: Vec<Link>,
}

/// A link with its label.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub label: &'static str,
    pub url: String,
}

/// Composes the message for `notice`. `opening` is the notification that first told this recipient
/// about the incident.
pub fn compose(notice: &Notice, opening: Option<&Notice>, context: &DeliveryContext) -> Message {
    if let Some(digest) = &notice.digest {
        return compose_digest(notice, digest, context);
    }
    Message {
        headline: headline(notice, opening),
        lead: lead_sentence(notice),
        notes: build_notes(notice, context),
        facts: build_facts(notice, opening),
        regions: match notice.subject.kind.as_str() {
            // Skip a heartbeat monitor's placeholder region, because other fields already describe
            // the job.
            "monitor" => {
                let regions =
                    notice.regions.iter().filter(|region| region.region != JOB_REGION_NAME);
                regions.map(region_line).collect()
            }
            _ => Vec::new(),
        },
        members: affected_lines(notice),
        link: sanitise_line(&notice.incident_url),
        actions: Vec::new(),
    }
}

/// Composes a digest that combines several notifications.
fn compose_digest(notice: &Notice, digest: &NoticeDigest, context: &DeliveryContext) -> Message {
    let NoticeDigest { lines, open, resolved, .. } = digest;
    let open_incidents = digest.open_incidents.unwrap_or(*open);
    let counts = match (open_incidents, digest.resolved_incidents.unwrap_or(*resolved)) {
        (open, 0) => format_count(open, "open incident"),
        (0, resolved) => format!("{} resolved", format_count(resolved, "incident")),
        (open, resolved) => format!("{}, {resolved} resolved", format_count(open, "open incident")),
    };

    let mut members: Vec<String> = lines.iter().map(|line| sanitise_line(line)).collect();
    let omitted_count = (open + resolved).saturating_sub(lines.len());
    if omitted_count > 0 {
        members.push(format!("and {omitted_count} more"));
    }

    let url = notice.incident_url.split('#').next().unwrap_or_default();
    Message {
        headline: format!("[SUMMARY] {counts}"),
        lead: format!(
            "{counts}. Many notifications were due within minutes, so this summary combines those that you have not received yet."
        ),
        notes: build_notes(notice, context),
        facts: Vec::new(),
        regions: Vec::new(),
        members,
        link: sanitise_line(url),
        actions: Vec::new(),
    }
}

fn lead_sentence(notice: &Notice) -> String {
    match (&notice.group, notice.kind, format_downtime(notice)) {
        (None, ..) => sanitise_line(&notice.summary),
        (Some(group), NoticeKind::Resolved, Some(duration)) => {
            let delay_reason =
                notice.end.as_ref().and_then(|end| end.delay_reason.as_deref()).map(sanitise_line);
            let delay_note =
                delay_reason.map(|delay_note| format!(". {delay_note}")).unwrap_or_default();
            let title = sanitise_line(&group.title);
            format!("{title}: {}{delay_note}", describe_group_resolution(group, &duration))
        }
        (Some(group), NoticeKind::Widened, _) => match describe_new_members(notice, group) {
            Some(update) => format!("{update}. {}", sanitise_line(&group.summary)),
            None => sanitise_line(&notice.summary),
        },
        (Some(group), ..) => sanitise_line(&group.summary),
    }
}

/// Describes how a group's incidents ended, for example
/// `69 recovered after 5m, but 1 monitor was deleted or disabled`.
fn describe_group_resolution(group: &NoticeGroup, duration: &str) -> String {
    let unrecovered = match group.stopped_count {
        0 if group.unrecovered.is_none() => return format!("all of it is over after {duration}"),
        0 => "not all have recovered".to_owned(),
        1 => "1 monitor was deleted or disabled".to_owned(),
        count => format!("{count} monitors were deleted or disabled"),
    };
    match group.recovered_count {
        0 => format!("{unrecovered}, so the failure may go on"),
        count => format!("{count} recovered after {duration}, but {unrecovered}"),
    }
}

/// Formats a count with its noun, for example `1 monitor` or `3 monitors`.
fn format_count(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Describes the incidents added to a group since its last notification, for example
/// `checkout is down too`.
fn describe_new_members(notice: &Notice, group: &NoticeGroup) -> Option<String> {
    let first_name = sanitise_line(group.new_members.first()?);
    let is_new_and_resolved = |member: &NoticeMember| {
        member.resolved_at.is_some() && group.new_members.contains(&member.name)
    };
    let state = match notice.verdict.as_str() {
        "unknown" => "without data".to_owned(),
        verdict => sanitise_line(verdict),
    };
    Some(match (group.new_member_count, group.details.iter().any(is_new_and_resolved)) {
        (0 | 1, false) => format!("{first_name} is {state} too"),
        (0 | 1, true) => format!("{first_name} was {state} too for a while"),
        (count, false) => format!("{first_name} and {} more are {state} too", count - 1),
        (count, true) => format!("{first_name} and {} more have failed too", count - 1),
    })
}

fn affected_lines(notice: &Notice) -> Vec<String> {
    let (mut lines, omitted_count): (Vec<String>, usize) = match (&notice.group, &notice.affected) {
        (Some(group), _) => (member_lines(group), group.omitted_count()),
        (None, Some(affected)) => {
            let names =
                affected.monitors.iter().map(|name| format!("{}: no data", sanitise_line(name)));
            (names.collect(), affected.count.saturating_sub(affected.monitors.len()))
        }
        (None, None) => return Vec::new(),
    };
    if omitted_count > 0 && lines.is_empty() {
        lines.push(format!("{} that other channels cover", format_count(omitted_count, "monitor")));
    } else if omitted_count > 0 {
        lines.push(format!("and {omitted_count} more"));
    }
    lines
}

fn member_lines(group: &NoticeGroup) -> Vec<String> {
    if group.details.is_empty() {
        group.members.iter().map(|name| sanitise_line(name)).collect()
    } else {
        group.details.iter().map(member_line).collect()
    }
}

/// Formats a group member, for example `checkout-api: answers 500, since 2026-01-02 03:04:05 UTC`.
fn member_line(member: &NoticeMember) -> String {
    let name = sanitise_line(&member.name);
    let since = format_utc(member.started_at);
    match (&member.error, member.resolved_at) {
        (_, Some(at)) => {
            let duration = format_elapsed(at.saturating_since(member.started_at));
            let outcome = match &member.end {
                _ if member.is_stopped => "deleted or disabled".to_owned(),
                Some(end) => sanitise_line(&end.kind_label()),
                None => "recovered".to_owned(),
            };
            format!("{name}: {outcome} at {} after {duration}", format_utc(at))
        }
        (Some(error), None) => format!("{name}: {}, since {since}", sanitise_line(error)),
        (None, None) => format!("{name}: since {since}"),
    }
}

/// Returns `true` if the notification is about missing data. Advice about agents would be
/// misleading when the target itself is the problem.
fn is_about_missing_data(notice: &Notice) -> bool {
    notice.subject.kind != "monitor"
        || matches!(
            (notice.verdict.as_str(), notice.scope.as_str()),
            ("unknown", _) | ("down", "local")
        )
}

fn build_facts(notice: &Notice, opening: Option<&Notice>) -> Vec<Fact> {
    let mut facts = Vec::new();
    let mut add_fact = |label, text: Option<String>| {
        facts.extend(text.map(|text| Fact { label, text }));
    };
    let (since, until) = outage_span(notice);
    let is_resolved = notice.kind == NoticeKind::Resolved;

    add_fact("What", Some(describe_target(notice)));
    add_fact("Why", describe_errors(failure_notice(notice, opening)));
    add_fact(
        "Output",
        notice.output.as_deref().map(sanitise_line).filter(|output| !output.is_empty()),
    );
    add_fact("Since", Some(format_utc(since)));
    add_fact("Until", until.map(format_utc));
    add_fact("Lasted", format_downtime(notice));
    add_fact("Settled", describe_resolution_delay(notice, until));

    let verdict = sanitise_line(&notice.verdict);
    let extent = describe_extent(notice).filter(|_| !is_resolved && notice.group.is_none());
    add_fact("Where", extent.map(|extent| format!("{verdict} in {extent}")));
    add_fact("Shared", notice.group.as_ref().map(|group| sanitise_line(&group.cause)));
    add_fact("Severity", Some(sanitise_line(&notice.severity)));

    let regions_without_data = notice.regions.iter().filter(|region| region.state == "unknown");
    let remedy =
        regions_without_data.filter_map(|region| suggested_fix(region.reason.as_deref()?)).next();
    let remedy = remedy.or_else(|| {
        notice.cause.as_deref().filter(|cause| *cause == TOO_FEW_REGIONS).and_then(suggested_fix)
    });
    add_fact(
        "To do",
        remedy.filter(|_| !is_resolved && is_about_missing_data(notice)).map(str::to_owned),
    );
    add_fact("Runbook", notice.runbook.as_deref().map(sanitise_line));
    facts
}

/// Describes the error of an incident, or the most common errors in a group.
fn describe_errors(notice: &Notice) -> Option<String> {
    let Some(group) = &notice.group else { return describe_cause(notice) };
    let errors: Vec<String> = group.errors.iter().map(|error| sanitise_line(error)).collect();
    (!errors.is_empty()).then(|| errors.join("; "))
}

/// Describes when the incident resolved, if that was noticeably later than the target's recovery.
fn describe_resolution_delay(notice: &Notice, recovered_at: Option<Timestamp>) -> Option<String> {
    let resolved_at = notice.resolved_at?;
    let recovered_at = recovered_at?;
    let resolution_delay = resolved_at.saturating_since(recovered_at);
    let is_recovery = notice.end.as_ref().is_none_or(NoticeEnd::is_recovery);
    (is_recovery
        && notice.group.is_none()
        && resolution_delay >= MIN_REPORTED_RESOLUTION_DELAY
        && notice.opened_at <= recovered_at)
        .then(|| {
            format!(
                "{}, after it had stayed up for {}",
                format_utc(resolved_at),
                format_elapsed(resolution_delay)
            )
        })
}

fn describe_target(notice: &Notice) -> String {
    if let Some(group) = &notice.group {
        return sanitise_line(&group.title);
    }

    let name = sanitise_line(&notice.subject.name);
    // Show the name as well as the title, because CLI commands need the name.
    let name = notice
        .title
        .as_ref()
        .map(|title| format!("{} ({name})", sanitise_line(title)))
        .unwrap_or(name);
    match &notice.target {
        Some(target) => format!("{name}, {}", sanitise_line(target)),
        None => describe_subject(notice),
    }
}

/// Returns the outage's start time, and its end time if the notification reports a resolution. For
/// a group of incidents, these are the earliest failure and the latest recovery.
pub(super) fn outage_span(notice: &Notice) -> (Timestamp, Option<Timestamp>) {
    let group = notice.group.as_ref();
    let since = group.and_then(|group| group.started_at).unwrap_or(notice.started_at);
    let until = match group {
        Some(group) => group.resolved_at.or(notice.resolved_at),
        None => notice.recovered_at.or(notice.resolved_at),
    };
    (since, until.filter(|_| notice.kind == NoticeKind::Resolved))
}

fn build_notes(notice: &Notice, context: &DeliveryContext) -> Vec<String> {
    let mut notes = Vec::new();
    if notice.kind == NoticeKind::Resolved && notice.opening_included && notice.digest.is_none() {
        notes.push(
            "No message about its beginning reached you before; this one tells all of it."
                .to_owned(),
        );
    }

    if notice.realert.is_new && notice.digest.is_none() {
        notes.push(
            "It had recovered but is down again, so this alert needs a new acknowledgement."
                .to_owned(),
        );
    }
    notes.extend(notice.follow_up.as_ref().filter(|_| notice.digest.is_none()).map(follow_up_line));
    if notice.is_partial && notice.digest.is_none() {
        notes.push(PARTIAL_RESOLUTION_NOTE.to_owned());
    }

    if let Some(delay) = context.late_by() {
        let resend_note = if context.replayed { " and was sent again by hand" } else { "" };
        notes.push(format!(
            "This message was made at {}; it is {} late{resend_note}.",
            format_utc(context.created_at),
            format_elapsed(delay)
        ));
        notes.extend(context.incident_state.as_ref().map(current_state_line));
    }
    notes
}

fn follow_up_line(follow_up: &NoticeFollowUp) -> String {
    let prefix =
        format!("Nobody has acknowledged it for {}", format_elapsed(follow_up.unacknowledged));
    match follow_up.step.zip(follow_up.route.as_deref()) {
        Some((step, route)) => {
            format!("{prefix}. This is step {step} of the route {}.", sanitise_line(route))
        }
        None => format!("{prefix}."),
    }
}

fn current_state_line(incident: &CurrentIncidentState) -> String {
    match incident.resolved_at {
        Some(at) => format!("The incident has been over since {}.", format_utc(at)),
        None => {
            let state = sanitise_line(&incident.state);
            format!(
                "The incident is still {state}; the verdict now is {}.",
                sanitise_line(&incident.verdict)
            )
        }
    }
}

/// Formats a region's state, for example `eu-west: down, answered 500, expected 200-299`.
fn region_line(region: &NoticeRegion) -> String {
    if let Some(Ok(result)) = region.reason.as_deref().map(str::parse::<CrossCheck>) {
        return format!("{}: {}", sanitise_line(&region.region), result.description());
    }
    let line = format!("{}: {}", sanitise_line(&region.region), sanitise_line(&region.state));
    let message = region.message.as_deref().map(sanitise_line).filter(|text| !text.is_empty());
    let detail = message.or_else(|| Some(sanitise_line(explain_reason(region.reason.as_deref()?))));
    detail.map_or_else(|| line.clone(), |detail| format!("{line}, {detail}"))
}

/// Converts untrusted text to a single line of bounded length, without control characters.
pub(crate) fn sanitise_line(text: &str) -> String {
    let printable = |c: char| if c.is_control() || is_invisible(c) { ' ' } else { c };
    let truncated: String = text.chars().take(MAX_MESSAGE_TEXT_CHARS).map(printable).collect();
    let mut line = truncated.split_whitespace().collect::<Vec<_>>().join(" ");
    if text.chars().nth(MAX_MESSAGE_TEXT_CHARS).is_some() {
        line.push('…');
    }
    line
}

/// Returns `true` for Unicode line and paragraph separators, and for bidirectional control
/// characters.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests;
