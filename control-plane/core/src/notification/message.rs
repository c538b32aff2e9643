//! Composes the text of a notification: what failed, when, where, why and for how long.
//!
//! The message may wake someone who doesn't know HyperVerge, so it is short and links to the
//! details. All channels share this text. Untrusted input, such as a region's error message quoting
//! a target's response, is sanitised and truncated here.

mod facts;
mod lists;

use super::headline::{format_downtime, headline};
use super::limits::{LATE_AFTER, MAX_MESSAGE_TEXT_CHARS};
use super::{Notice, NoticeDigest, NoticeFollowUp, NoticeGroup, NoticeKind, NoticeMember};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_utc};
use facts::build_facts;
use lists::{affected_lines, region_lines};
use std::collections::BTreeSet;

pub use facts::Fact;

/// Words that turn a headline into a sentence without adding information.
const FILLER_WORDS: &str = "is are of affecting failing";

/// Explains a resolution that covers only part of a group. It promises no further message, because
/// the other monitors belong to other channels, or are dependants that alert only if they keep
/// failing.
const PARTIAL_RESOLUTION_NOTE: &str = "This recovery applies only to the monitors listed here. Related monitors \
    that are still failing are reported separately.";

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

/// The human-readable content of a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// A single-line title, such as `[DOWN] checkout-api: HTTP 500 in all 3 regions`.
    pub headline: String,
    /// The opening sentence, which makes sense without the headline.
    pub lead: String,
    /// Additional remarks, for example that the message is late and what the incident's state is
    /// now.
    pub notes: Vec<String>,
    pub facts: Vec<Fact>,
    /// One line per distinct result, such as `eu-west, us-east: down`.
    pub regions: Vec<String>,
    /// One line per additional affected monitor with its error, followed by a count of any that
    /// were omitted.
    pub members: Vec<String>,
    /// The URL of the incident's page.
    pub link: String,
    /// Action links that work without an account. Empty once the incident is resolved.
    pub actions: Vec<Link>,
}

impl Message {
    /// Renders the message as plain text. `footer` explains why the recipient is getting it.
    pub fn to_plain_text(&self, footer: &str) -> String {
        let mut lines = vec![self.lead.clone(), String::new()];
        for note in &self.notes {
            lines.extend([note.clone(), String::new()]);
        }
        let facts = self.facts.iter();
        lines.extend(facts.map(|fact| format!("{:<9} {}", format!("{}:", fact.label), fact.text)));

        for (title, items) in self.lists() {
            lines.extend([String::new(), format!("{title}:")]);
            lines.extend(items.iter().map(|item| format!("  {item}")));
        }

        if !self.link.is_empty() {
            lines.extend([String::new(), format!("Details: {}", self.link)]);
        }
        lines.extend(self.actions.iter().map(|link| format!("{}: {}", link.label, link.url)));
        lines.extend([String::new(), "-- ".to_owned(), footer.to_owned(), String::new()]);
        lines.join("\n")
    }

    /// Returns the lists that aren't empty, each with its title.
    pub fn lists(&self) -> impl Iterator<Item = (&'static str, &[String])> {
        let lists = [("Regions", &self.regions[..]), ("Affected", &self.members[..])];
        lists.into_iter().filter(|(_, items)| !items.is_empty())
    }

    /// Returns the opening sentence for a layout that shows the headline above it, or `None` if the
    /// sentence would only repeat the rest of the message.
    pub fn lead_below_headline(&self) -> Option<&str> {
        let other_text =
            [FILLER_WORDS, &self.headline, self.fact(Fact::MONITOR).unwrap_or_default()];
        let other_text = other_text.into_iter().chain(self.regions.iter().map(String::as_str));
        let known_words: BTreeSet<String> = other_text.flat_map(lowercase_words).collect();
        let adds_detail = lowercase_words(&self.lead).any(|word| !known_words.contains(&word));
        // Without facts, as with a custom template, the sentence is the entire body.
        (adds_detail || self.facts.is_empty()).then_some(self.lead.as_str())
    }
}

fn lowercase_words(text: &str) -> impl Iterator<Item = String> {
    let words = text.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(str::to_lowercase)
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
        facts: build_facts(notice),
        regions: region_lines(notice),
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

    if *open == 0 && open_incidents > 0 {
        members.push(format!(
            "Still open from earlier alerts: {}",
            format_count(open_incidents, "incident")
        ));
    }

    let url = notice.incident_url.split('#').next().unwrap_or_default();
    Message {
        headline: format!("[SUMMARY] {counts}"),
        lead: format!(
            "{counts}. These notifications were combined because many were triggered within a few minutes."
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
        (Some(group), ..) => match group.errors.as_slice() {
            [error] => format!("{} ({})", sanitise_line(&group.summary), sanitise_line(error)),
            _ => sanitise_line(&group.summary),
        },
    }
}

/// Describes how a group's incidents ended, for example
/// `69 recovered after 5m, but 1 monitor was deleted or disabled`.
fn describe_group_resolution(group: &NoticeGroup, duration: &str) -> String {
    let unrecovered = match group.stopped_count {
        0 if group.unrecovered.is_none() => return format!("recovered after {duration}"),
        0 => "not all have recovered".to_owned(),
        1 => "1 monitor was deleted or paused".to_owned(),
        count => format!("{count} monitors were deleted or paused"),
    };
    match group.recovered_count {
        0 => format!("{unrecovered}, so the outage may be ongoing"),
        count => format!("{count} recovered after {duration}, but {unrecovered}"),
    }
}

/// Formats a count with its noun, for example `1 monitor` or `3 monitors`.
fn format_count(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Describes the incidents added to a group since its last notification, for example
/// `checkout is also down`.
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
        (0 | 1, false) => format!("{first_name} is also {state}"),
        (0 | 1, true) => format!("{first_name} was also briefly {state}"),
        (count, false) => format!("{first_name} and {} more are also {state}", count - 1),
        (count, true) => format!("{first_name} and {} more also failed", count - 1),
    })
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

/// Formats a start time from `notice`, without claiming more than is known.
pub(super) fn format_start(notice: &Notice, started_at: Timestamp) -> String {
    let qualifier = if notice.is_start_uncertain { " or earlier" } else { "" };
    format!("{}{qualifier}", format_utc(started_at))
}

fn build_notes(notice: &Notice, context: &DeliveryContext) -> Vec<String> {
    let mut notes = Vec::new();
    if notice.kind == NoticeKind::Resolved && notice.opening_included && notice.digest.is_none() {
        notes.push("This incident ended before an alert could be delivered to you.".to_owned());
    }

    if notice.is_duration_uncertain() && notice.digest.is_none() {
        notes.push(
            "The duration is an estimate, because some check results are delayed or missing."
                .to_owned(),
        );
    }
    if notice.is_open_handover() && notice.digest.is_none() {
        notes
            .push("You are now on call. This incident is acknowledged, but still open.".to_owned());
    }
    if notice.realert.is_new && notice.digest.is_none() {
        notes.push(
            "The monitor recovered briefly but is down again. Please acknowledge this new alert."
                .to_owned(),
        );
    }
    notes.extend(notice.follow_up.as_ref().filter(|_| notice.digest.is_none()).map(follow_up_line));
    if notice.is_partial && notice.digest.is_none() {
        notes.push(PARTIAL_RESOLUTION_NOTE.to_owned());
    }

    if let Some(delay) = context.late_by() {
        let resend_note = if context.replayed { " because it was resent" } else { "" };
        notes.push(format!(
            "This notification was created on {} and is {} late{resend_note}.",
            format_utc(context.created_at),
            format_elapsed(delay)
        ));
        notes.extend(context.incident_state.as_ref().map(current_state_line));
    }
    notes
}

fn follow_up_line(follow_up: &NoticeFollowUp) -> String {
    let prefix = format!("Unacknowledged for {}", format_elapsed(follow_up.unacknowledged));
    match follow_up.step.zip(follow_up.route.as_deref()) {
        Some((step, route)) => {
            format!("{prefix}. This is escalation step {step} of route {}.", sanitise_line(route))
        }
        None => format!("{prefix}."),
    }
}

fn current_state_line(incident: &CurrentIncidentState) -> String {
    match incident.resolved_at {
        Some(at) => format!("The incident was resolved on {}.", format_utc(at)),
        None => {
            let state = sanitise_line(&incident.state);
            format!(
                "The incident is still {state}. Current status: {}.",
                sanitise_line(&incident.verdict)
            )
        }
    }
}

/// Converts untrusted text to a single line of bounded length, without control characters.
pub(crate) fn sanitise_line(text: &str) -> String {
    sanitise_with_limit(text, MAX_MESSAGE_TEXT_CHARS)
}

pub(super) fn sanitise_with_limit(text: &str, max_chars: usize) -> String {
    let printable = |c: char| if c.is_control() || is_invisible(c) { ' ' } else { c };
    let truncated: String = text.chars().take(max_chars).map(printable).collect();
    let mut line = truncated.split_whitespace().collect::<Vec<_>>().join(" ");
    if text.chars().nth(max_chars).is_some() {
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
