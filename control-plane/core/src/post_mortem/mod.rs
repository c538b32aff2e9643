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
use crate::time_text::{elapsed, utc};
use markdown::{head, inline, quote, row};

pub use evidence::Evidence;

/// All stored data about an incident, used to render its post-mortem.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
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
    pub cut: Vec<&'static str>,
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
    pub made_at: Timestamp,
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
pub fn compose(record: &Record, now: Timestamp) -> String {
    let mut text = format!("# Post-mortem: {}\n\n", inline(&record.subject.1));
    text += &format!("{}\n\n", paragraph(record, now));
    text += &impact::section(record, now);
    text.extend(record.evidence.as_ref().map(evidence::section));
    text += &timeline(record);
    text += &deliveries(record);
    text += &comments(record);
    text += &group(record);

    text += "## Root cause\n\nTo be written.\n\n";
    text += "## Action items\n\n";
    text += &head(["Action", "Owner", "Due"]);
    text += &row(["", "", ""]);

    text += &format!("\nIncident {}, as on record at {}.", inline(&record.id), utc(now));
    for part in &record.cut {
        text += &format!(" There may be more {part} than are shown.");
    }
    text.push('\n');
    text
}

fn paragraph(record: &Record, now: Timestamp) -> String {
    let (kind, name) = &record.subject;
    // Start with fixed text, because a Markdown line must never start with untrusted input.
    let joint = if inline(kind) == "latency" { " in " } else { " " };
    let subject = format!("The {}{joint}{}", inline(kind), inline(name));
    let target = record.target.as_ref().map(|t| format!(" ({})", inline(t))).unwrap_or_default();
    let what = impact::worst(&record.verdict, &record.scope);
    let lasted = elapsed(record.resolved_at.unwrap_or(now) - record.started_at);
    let worst = impact::widest_outage(&record.events).unwrap_or_else(|| what.clone());

    let mut text = match record.resolved_at {
        Some(at) => format!(
            "{subject}{target} was {what} for {lasted}, from {} to {}.",
            utc(record.started_at),
            utc(at)
        ),
        None if record.is_settling || worst != what => format!(
            "{subject}{target} was {worst} at its worst, and is {}. \
             The incident began at {}, and has been open for {lasted}.",
            if record.is_settling { "up again, but flapping" } else { &what },
            utc(record.started_at)
        ),
        None => format!(
            "{subject}{target} has been {what} since {}, for {lasted} so far.",
            utc(record.started_at)
        ),
    };

    if let Some(cause) = &record.cause {
        text += &format!(" Most regions saw: {}.", inline(cause));
    }
    text += &match record.started_at - record.opened_at {
        before if before > TimeDelta::ZERO => format!(
            " Before that, it failed in fewer regions than its quorum for {}",
            elapsed(before)
        ),
        _ => format!(" It was detected after {}", elapsed(record.opened_at - record.started_at)),
    };

    let delivered = |delivery: &&DeliveryRecord| delivery.state == "delivered";
    let first =
        record.deliveries.iter().filter(delivered).filter_map(|delivery| delivery.settled_at).min();
    match first {
        Some(at) => {
            let after = elapsed(at - record.started_at);
            text += &format!(", and people were first notified after {after}.");
        }
        None if record.deliveries.is_empty() => text += ", and nobody was notified.",
        None => text += ", and no notification has been delivered.",
    }

    if let Some((at, who)) = &record.acknowledged {
        let after = elapsed(*at - record.started_at);
        text += &format!(" {} acknowledged it after {after}.", inline(who));
    }
    text
}

fn timeline(record: &Record) -> String {
    let mut text =
        "## Timeline\n\n".to_owned() + &head(["Time", "Event", "Verdict", "What happened"]);
    for event in &record.events {
        let verdict = format!("{}, {}", inline(&event.verdict), inline(&event.scope));
        text += &row([&utc(event.at), &inline(&event.kind), &verdict, &inline(&event.summary)]);
    }
    text + "\n"
}

fn deliveries(record: &Record) -> String {
    let mut text = "## Notifications\n\n".to_owned();
    if record.deliveries.is_empty() {
        return text + "Nobody was notified.\n\n";
    }

    text += &head(["Time", "Notification", "To", "Outcome", "Delay"]);
    for delivery in &record.deliveries {
        let to = match delivery.recipient.as_str() {
            "" => inline(&delivery.channel),
            recipient => format!("{}: {}", inline(&delivery.channel), inline(recipient)),
        };
        let event = record.events.iter().find(|event| event.number == delivery.event_number);
        let since = event.map_or(delivery.made_at, |event| event.at);
        let (outcome, late) = match (delivery.state.as_str(), delivery.settled_at) {
            ("delivered", Some(at)) => (format!("delivered at {}", utc(at)), elapsed(at - since)),
            (state, _) => match &delivery.error {
                Some(error) => (format!("{}: {}", inline(state), inline(error)), String::new()),
                None => (inline(state), String::new()),
            },
        };
        text += &row([&utc(delivery.made_at), &inline(&delivery.kind), &to, &outcome, &late]);
    }
    text + "\n"
}

fn comments(record: &Record) -> String {
    if record.comments.is_empty() {
        return String::new();
    }
    let mut text = "## Comments\n\n".to_owned();
    for comment in &record.comments {
        text += &format!("By {}, {}:\n\n", inline(&comment.author), utc(comment.at));
        text += &quote(&comment.text);
        text.push('\n');
    }
    text
}

fn group(record: &Record) -> String {
    let Some(group) = &record.group else { return String::new() };
    let mut text = format!("## Shared cause\n\nShared with others: {}\n\n", inline(&group.summary));
    text += &head(["Incident", "State", "Scope", "Began", "Ended"]);
    for member in &group.members {
        let ended = member.resolved_at.map(utc).unwrap_or_default();
        let (name, state, scope) = (&member.name, &member.state, &member.scope);
        let (name, state, scope) = (inline(name), inline(state), inline(scope));
        text += &row([&name, &state, &scope, &utc(member.started_at), &ended]);
    }
    text + "\n"
}
