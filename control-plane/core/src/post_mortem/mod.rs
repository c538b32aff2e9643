//! Renders an incident's post-mortem as Markdown.
//!
//! The document contains all stored data: what failed, where and for how long, every decision, who
//! was notified and after what delay, and the comments. Users fill in the root cause and action
//! items.
//!
//! Untrusted text is escaped by `markdown.rs`.

mod evidence;
mod impact;
mod markdown;

use crate::correlation::RegionView;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_outage_duration, format_utc_with_seconds};
use markdown::{block_quote, escape_inline, table_header, table_row};

pub use evidence::Evidence;

/// All stored data about an incident, used to render its post-mortem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PostMortemData {
    pub id: String,
    /// The subject's kind (such as `monitor`) and name.
    pub subject: (String, String),
    pub target: Option<String>,
    pub state: String,
    /// The current verdict, or the worst verdict reached if the incident is resolved.
    pub verdict: String,
    pub scope: String,
    pub severity: String,
    /// Human-readable form of the failure reason that most regions reported.
    pub cause: Option<String>,
    pub summary: String,
    pub started_at: Timestamp,
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// Whether the incident was resolved by a recovery, rather than by an edit or a deletion.
    pub has_recovered: bool,
    /// Whether a gap in the checks hides when the outage started or ended.
    pub is_duration_estimated: bool,
    /// Whether the monitor is up but the incident remains open because of flapping.
    pub is_settling: bool,
    /// When the incident was acknowledged, and by whom.
    pub acknowledged: Option<(Timestamp, String)>,
    pub events: Vec<Event>,
    pub evidence: Option<Evidence>,
    pub deliveries: Vec<DeliveryRecord>,
    pub comments: Vec<Comment>,
    pub group: Option<Group>,
    /// Names of the sections that were truncated because they had too many entries.
    pub truncated_sections: Vec<&'static str>,
}

impl PostMortemData {
    /// Returns the events before the resolution. Later events store the incident's worst status
    /// rather than its latest.
    fn events_while_open(&self) -> impl Iterator<Item = &Event> {
        self.events.iter().take_while(|event| event.kind != "resolved")
    }

    fn format_duration(&self, now: Timestamp) -> String {
        let duration = self.resolved_at.unwrap_or(now) - self.started_at;
        format_outage_duration(duration, self.is_duration_estimated)
    }
}

/// An event on the incident's timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    pub number: i64,
    pub at: Timestamp,
    pub kind: String,
    pub verdict: String,
    pub scope: String,
    pub summary: String,
    /// The state of each region at the time of the event, if recorded.
    pub regions: Vec<RegionView>,
}

/// A notification and its delivery status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeliveryRecord {
    /// Number of the event that the notification reports.
    pub event_number: i64,
    /// The notification type: `opened`, `widened` or `resolved`.
    pub kind: String,
    pub channel: String,
    /// Empty if the channel has a single destination.
    pub recipient: String,
    /// When the notification was created.
    pub created_at: Timestamp,
    /// The string form of a `DeliveryState`.
    pub state: String,
    pub settled_at: Option<Timestamp>,
    pub error: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comment {
    pub at: Timestamp,
    pub author: String,
    pub text: String,
}

/// A group of incidents with a common cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Group {
    pub summary: String,
    pub members: Vec<Member>,
}

/// An incident that belongs to a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    pub name: String,
    pub state: String,
    pub scope: String,
    pub started_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
}

/// Renders the post-mortem for `incident` as of `now`.
pub fn render(incident: &PostMortemData, now: Timestamp) -> String {
    let mut text = format!("# Post-mortem: {}\n\n", escape_inline(&incident.subject.1));
    text += &format!("{}\n\n", render_summary(incident, now));
    text += &impact::render_section(incident, now);
    text.extend(incident.evidence.as_ref().map(evidence::render_section));
    text += &render_timeline(incident);
    text += &render_deliveries(incident);
    text += &render_comments(incident);
    text += &render_group(incident);

    text += "## Root cause\n\nTo be written.\n\n";
    text += "## Action items\n\n";
    text += &table_header(["Action", "Owner", "Due"]);
    text += &table_row(["", "", ""]);

    text += &format!(
        "\nGenerated from incident {} on {}.",
        escape_inline(&incident.id),
        format_utc_with_seconds(now)
    );
    for section in &incident.truncated_sections {
        text += &format!(" The list of {section} may be incomplete.");
    }
    text.push('\n');
    text
}

fn render_summary(incident: &PostMortemData, now: Timestamp) -> String {
    let (kind, name) = &incident.subject;
    // Start with fixed text, because a Markdown line must never start with untrusted input.
    let separator = if escape_inline(kind) == "latency" { " in " } else { " " };
    let subject = format!("The {}{separator}{}", escape_inline(kind), escape_inline(name));
    let target =
        incident.target.as_ref().map(|t| format!(" ({})", escape_inline(t))).unwrap_or_default();
    let status = impact::describe_status(&incident.verdict, &incident.scope);
    let duration = incident.format_duration(now);
    let worst_status =
        impact::describe_widest_outage(&incident.events).unwrap_or_else(|| status.clone());

    let mut text = match incident.resolved_at {
        Some(at) => format!(
            "{subject}{target} was {status} for {duration}, from {} to {}.",
            format_utc_with_seconds(incident.started_at),
            format_utc_with_seconds(at)
        ),
        None if incident.is_settling || worst_status != status => format!(
            "{subject}{target} was {worst_status} at its worst, and is now {}. The \
             incident started on {}, and has been open for {duration}.",
            if incident.is_settling { "up but flapping" } else { &status },
            format_utc_with_seconds(incident.started_at)
        ),
        None => format!(
            "{subject}{target} has been {status} since {}, for {duration} so far.",
            format_utc_with_seconds(incident.started_at)
        ),
    };

    if let Some(cause) = &incident.cause {
        text += &format!(" Most common error: {}.", escape_inline(cause));
    }
    text += &match incident.started_at - incident.opened_at {
        below_quorum_for if below_quorum_for >= TimeDelta::from_secs(1) => format!(
            " Some regions had been failing for {} before quorum was reached",
            format_elapsed(below_quorum_for)
        ),
        _ => format!(
            " The incident was detected after {}",
            format_elapsed(incident.opened_at - incident.started_at)
        ),
    };

    let is_delivered = |delivery: &&DeliveryRecord| delivery.state == "delivered";
    let first_delivered_at = incident
        .deliveries
        .iter()
        .filter(is_delivered)
        .filter_map(|delivery| delivery.settled_at)
        .min();
    match first_delivered_at {
        Some(at) => {
            let delay = format_elapsed(at - incident.started_at);
            text += &format!(", and the first alert was delivered after {delay}.");
        }
        None if incident.deliveries.is_empty() => text += ", and no alert was sent.",
        None => text += ", and no notification has been delivered.",
    }

    if let Some((at, user)) = &incident.acknowledged {
        let delay = format_elapsed(*at - incident.started_at);
        text += &format!(" {} acknowledged it after {delay}.", escape_inline(user));
    }
    text
}

fn render_timeline(incident: &PostMortemData) -> String {
    let mut text =
        "## Timeline\n\n".to_owned() + &table_header(["Time", "Event", "Status", "What happened"]);
    let open_count = incident.events_while_open().count();
    for (index, event) in incident.events.iter().enumerate() {
        let verdict = if index < open_count {
            format!("{}, {}", escape_inline(&event.verdict), escape_inline(&event.scope))
        } else if incident.has_recovered {
            "up".to_owned()
        } else {
            "closed".to_owned()
        };
        text += &table_row([
            &format_utc_with_seconds(event.at),
            &escape_inline(&event.kind),
            &verdict,
            &escape_inline(&event.summary),
        ]);
    }
    text + "\n"
}

fn render_deliveries(incident: &PostMortemData) -> String {
    let mut text = "## Notifications\n\n".to_owned();
    if incident.deliveries.is_empty() {
        return text + "No notifications were sent.\n\n";
    }

    text += &table_header(["Time", "Notification", "To", "Outcome", "Delay"]);
    for delivery in &incident.deliveries {
        let destination = match delivery.recipient.as_str() {
            "" => escape_inline(&delivery.channel),
            recipient => {
                format!("{}: {}", escape_inline(&delivery.channel), escape_inline(recipient))
            }
        };
        let event = incident.events.iter().find(|event| event.number == delivery.event_number);
        let event_at = event.map_or(delivery.created_at, |event| event.at);
        let (outcome, delay) = match (delivery.state.as_str(), delivery.settled_at) {
            ("delivered", Some(at)) => (
                format!("delivered on {}", format_utc_with_seconds(at)),
                format_elapsed(at - event_at),
            ),
            ("dead", _) => (describe_undelivered("failed", delivery), String::new()),
            (state, _) => (describe_undelivered(state, delivery), String::new()),
        };
        text += &table_row([
            &format_utc_with_seconds(delivery.created_at),
            &escape_inline(&delivery.kind),
            &destination,
            &outcome,
            &delay,
        ]);
    }
    text + "\n"
}

fn describe_undelivered(state: &str, delivery: &DeliveryRecord) -> String {
    match &delivery.error {
        Some(error) => format!("{}: {}", escape_inline(state), escape_inline(error)),
        None => escape_inline(state),
    }
}

fn render_comments(incident: &PostMortemData) -> String {
    if incident.comments.is_empty() {
        return String::new();
    }
    let mut text = "## Comments\n\n".to_owned();
    for comment in &incident.comments {
        text += &format!(
            "By {}, {}:\n\n",
            escape_inline(&comment.author),
            format_utc_with_seconds(comment.at)
        );
        text += &block_quote(&comment.text);
        text.push('\n');
    }
    text
}

fn render_group(incident: &PostMortemData) -> String {
    let Some(group) = &incident.group else { return String::new() };
    let mut text =
        format!("## Related incidents\n\nShared cause: {}\n\n", escape_inline(&group.summary));
    text += &table_header(["Incident", "State", "Scope", "Started", "Ended"]);
    for member in &group.members {
        let ended_at = member.resolved_at.map(format_utc_with_seconds).unwrap_or_default();
        let name = &member.name;
        let state = &member.state;
        let scope = &member.scope;
        let name = escape_inline(name);
        let state = escape_inline(state);
        let scope = escape_inline(scope);
        text += &table_row([
            &name,
            &state,
            &scope,
            &format_utc_with_seconds(member.started_at),
            &ended_at,
        ]);
    }
    text + "\n"
}
