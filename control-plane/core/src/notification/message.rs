//! Composes the text of a notification: what failed, when, where, why and for how long.
//!
//! The message may wake someone who doesn't know HyperVerge, so it is short and links to the
//! details. All channels share this text. Untrusted input, such as a region's error message quoting
//! a target's response, is sanitised and truncated here.

use super::headline::{described, extent, headline, lasted, subject, why};
use super::limits::{LATE_AFTER_MS, MESSAGE_TEXT_CHARS};
use super::reasons::remedy;
use super::{
    Notice, NoticeCollected, NoticeEnd, NoticeFollowUp, NoticeGroup, NoticeKind, NoticeMember,
    NoticeRegion, in_words,
};
use crate::correlation::TOO_FEW_REGIONS;
use crate::heartbeat::JOB;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{elapsed, utc};

impl Message {
    /// Renders the message as plain text. `footer` explains why the recipient is getting it.
    pub fn text(&self, why_you: &str) -> String {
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
        lines.extend([String::new(), "-- ".to_owned(), why_you.to_owned(), String::new()]);
        lines.join("\n")
    }
}

/// The message mentions the settling period if the incident resolved at least this long after the
/// target recovered.
const SETTLED_MS: TimeDelta = TimeDelta::from_mins(1);

/// The state of an incident at the time when a message is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// One of `open`, `acknowledged` or `resolved`.
    pub state: String,
    pub verdict: String,
    pub resolved_at_ms: Option<Timestamp>,
}

/// Information about a delivery attempt that isn't part of the stored notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Circumstances {
    /// When the delivery was created.
    pub made_at: Timestamp,
    /// The time of this attempt.
    pub now: Timestamp,
    /// Whether a user resent the delivery from the dead letter queue.
    pub replayed: bool,
    /// The incident's current state, or `None` if it has been deleted.
    pub standing: Option<Standing>,
}

impl Circumstances {
    /// Returns how late the message is, if it was resent or is late enough to mention.
    pub fn late_by(&self) -> Option<TimeDelta> {
        let late = self.now.saturating_since(self.made_at).max(TimeDelta::ZERO);
        (self.replayed || late >= LATE_AFTER_MS).then_some(late)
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
pub fn compose(
    notice: &Notice,
    opening: Option<&Notice>,
    circumstances: &Circumstances,
) -> Message {
    if let Some(collected) = &notice.collected {
        return summary(notice, collected, circumstances);
    }
    Message {
        headline: headline(notice, opening),
        lead: lead(notice),
        notes: notes(notice, circumstances),
        facts: facts(notice, opening),
        regions: match notice.subject.kind.as_str() {
            // Skip a heartbeat monitor's placeholder region, because other fields already describe
            // the job.
            "monitor" => {
                let regions = notice.regions.iter().filter(|region| region.region != JOB);
                regions.map(region_line).collect()
            }
            _ => Vec::new(),
        },
        members: members(notice),
        link: clean(&notice.incident_url),
        actions: Vec::new(),
    }
}

/// Composes a digest that combines several notifications.
fn summary(notice: &Notice, collected: &NoticeCollected, circumstances: &Circumstances) -> Message {
    let NoticeCollected { lines, open, resolved, .. } = collected;
    let what = match (open, resolved) {
        (open, 0) => format!("{open} open incidents"),
        (0, over) => format!("{over} incidents are over"),
        (open, over) => format!("{open} open incidents, {over} are over"),
    };

    let mut members: Vec<String> = lines.iter().map(|line| clean(line)).collect();
    let unnamed = (open + resolved).saturating_sub(lines.len());
    if unnamed > 0 {
        members.push(format!("and {unnamed} more"));
    }

    let url = notice.incident_url.split('#').next().unwrap_or_default();
    Message {
        headline: format!("[SUMMARY] {what}"),
        lead: format!(
            "{what}. There were many notifications within minutes, so this one says all of them."
        ),
        notes: notes(notice, circumstances),
        facts: Vec::new(),
        regions: Vec::new(),
        members,
        link: clean(url),
        actions: Vec::new(),
    }
}

fn lead(notice: &Notice) -> String {
    match (&notice.group, notice.kind, lasted(notice)) {
        (None, ..) => clean(&notice.summary),
        (Some(group), NoticeKind::Resolved, Some(lasted)) => {
            let late = notice.end.as_ref().and_then(|end| end.late.as_deref()).map(clean);
            let late = late.map(|late| format!(". {late}")).unwrap_or_default();
            let title = clean(&group.title);
            let stopped = match group.stopped_count {
                0 if group.unrecovered.is_some() => {
                    return format!(
                        "{title}: not all have recovered, so the failure may go on{late}"
                    );
                }
                0 => return format!("{title}: all of it is over after {lasted}{late}"),
                1 => "1 monitor was".to_owned(),
                count => format!("{count} monitors were"),
            };
            format!("{title}: {stopped} deleted or disabled, so the failure may go on{late}")
        }
        (Some(group), NoticeKind::Widened, _) => match newcomers(notice, group) {
            Some(news) => format!("{news}. {}", clean(&group.summary)),
            None => clean(&notice.summary),
        },
        (Some(group), ..) => clean(&group.summary),
    }
}

/// Describes the members that joined a group since its last notification, for example
/// `checkout is down too`.
fn newcomers(notice: &Notice, group: &NoticeGroup) -> Option<String> {
    let first = clean(group.news.first()?);
    let is_over = |it: &NoticeMember| it.resolved_at_ms.is_some() && group.news.contains(&it.name);
    let state = match notice.verdict.as_str() {
        "unknown" => "without data".to_owned(),
        verdict => clean(verdict),
    };
    Some(match (group.news_count, group.details.iter().any(is_over)) {
        (0 | 1, false) => format!("{first} is {state} too"),
        (0 | 1, true) => format!("{first} was {state} too for a while"),
        (more, false) => format!("{first} and {} more are {state} too", more - 1),
        (more, true) => format!("{first} and {} more have failed too", more - 1),
    })
}

fn members(notice: &Notice) -> Vec<String> {
    let (mut lines, unnamed): (Vec<String>, usize) = match (&notice.group, &notice.affected) {
        (Some(group), _) => (member_lines(group), group.unnamed()),
        (None, Some(affected)) => {
            let names = affected.monitors.iter().map(|name| format!("{}: no data", clean(name)));
            (names.collect(), affected.count.saturating_sub(affected.monitors.len()))
        }
        (None, None) => return Vec::new(),
    };
    if unnamed > 0 {
        lines.push(format!("and {unnamed} more"));
    }
    lines
}

fn member_lines(group: &NoticeGroup) -> Vec<String> {
    match group.details.is_empty() {
        true => group.members.iter().map(|name| clean(name)).collect(),
        false => group.details.iter().map(member_line).collect(),
    }
}

/// Formats a group member, for example `checkout-api: answers 500, since 2026-01-02 03:04:05 UTC`.
fn member_line(member: &NoticeMember) -> String {
    let name = clean(&member.name);
    let since = utc(member.started_at_ms);
    match (&member.seen, member.resolved_at_ms) {
        (_, Some(at)) => {
            let after = elapsed(at.saturating_since(member.started_at_ms));
            let end = match &member.end {
                _ if member.is_stopped => "deleted or disabled".to_owned(),
                Some(end) => clean(&end.words()),
                None => "recovered".to_owned(),
            };
            format!("{name}: {end} at {} after {after}", utc(at))
        }
        (Some(seen), None) => format!("{name}: {}, since {since}", clean(seen)),
        (None, None) => format!("{name}: since {since}"),
    }
}

/// Returns `true` if the notification is about missing data. Advice about agents would be
/// misleading when the target itself is the problem.
fn lacks_data(notice: &Notice) -> bool {
    notice.subject.kind != "monitor"
        || matches!(
            (notice.verdict.as_str(), notice.scope.as_str()),
            ("unknown", _) | ("down", "local")
        )
}

fn facts(notice: &Notice, opening: Option<&Notice>) -> Vec<Fact> {
    let mut facts = Vec::new();
    let mut add = |label, text: Option<String>| {
        facts.extend(text.map(|text| Fact { label, text }));
    };
    let (since, until) = span(notice);
    let is_over = notice.kind == NoticeKind::Resolved;

    add("What", Some(what(notice)));
    add("Why", why(described(notice, opening)).filter(|_| notice.group.is_none()));
    add("Output", notice.output.as_deref().map(clean).filter(|output| !output.is_empty()));
    add("Since", Some(utc(since)));
    add("Until", until.map(utc));
    add("Lasted", lasted(notice));
    add("Settled", settled(notice, until));

    let verdict = clean(&notice.verdict);
    let extent = extent(notice).filter(|_| !is_over && notice.group.is_none());
    add("Where", extent.map(|extent| format!("{verdict} in {extent}")));
    add("Shared", notice.group.as_ref().map(|group| clean(&group.cause)));
    add("Severity", Some(clean(&notice.severity)));

    let silent = notice.regions.iter().filter(|region| region.state == "unknown");
    let remedy = silent.filter_map(|region| remedy(region.reason.as_deref()?)).next();
    let remedy = remedy.or_else(|| {
        notice.cause.as_deref().filter(|it| *it == TOO_FEW_REGIONS).and_then(super::reasons::remedy)
    });
    add("To do", remedy.filter(|_| !is_over && lacks_data(notice)).map(str::to_owned));
    add("Runbook", notice.runbook.as_deref().map(clean));
    facts
}

/// Describes when the incident resolved, if that was noticeably later than the target's recovery.
fn settled(notice: &Notice, until: Option<Timestamp>) -> Option<String> {
    let (resolved, until) = (notice.resolved_at_ms?, until?);
    let stayed = resolved.saturating_since(until);
    let is_recovery = notice.end.as_ref().is_none_or(NoticeEnd::is_recovery);
    (is_recovery && notice.group.is_none() && stayed >= SETTLED_MS && notice.opened_at_ms <= until)
        .then(|| format!("{}, after it had stayed up for {}", utc(resolved), elapsed(stayed)))
}

fn what(notice: &Notice) -> String {
    if let Some(group) = &notice.group {
        return clean(&group.title);
    }

    let name = clean(&notice.subject.name);
    // Show the name as well as the title, because CLI commands need the name.
    let name =
        notice.title.as_ref().map(|title| format!("{} ({name})", clean(title))).unwrap_or(name);
    match &notice.target {
        Some(target) => format!("{name}, {}", clean(target)),
        None => subject(notice),
    }
}

/// Returns the outage's start time and, for resolution notices, its end time. A group spans from
/// its first member's failure to its last member's recovery.
pub(super) fn span(notice: &Notice) -> (Timestamp, Option<Timestamp>) {
    let group = notice.group.as_ref();
    let since = group.and_then(|group| group.started_at_ms).unwrap_or(notice.started_at_ms);
    let until = match group {
        Some(group) => group.resolved_at_ms.or(notice.resolved_at_ms),
        None => notice.recovered_at_ms.or(notice.resolved_at_ms),
    };
    (since, until.filter(|_| notice.kind == NoticeKind::Resolved))
}

fn notes(notice: &Notice, circumstances: &Circumstances) -> Vec<String> {
    let mut notes = Vec::new();
    if notice.kind == NoticeKind::Resolved && notice.opening_included && notice.collected.is_none()
    {
        notes.push(
            "No message about its beginning reached you before; this one tells all of it."
                .to_owned(),
        );
    }

    notes.extend(
        notice.follow_up.as_ref().filter(|_| notice.collected.is_none()).map(follow_up_line),
    );
    if notice.is_partial && notice.collected.is_none() {
        notes.push("Other monitors with the same cause have not recovered yet.".to_owned());
    }

    if let Some(late) = circumstances.late_by() {
        let replayed = if circumstances.replayed { " and was sent again by hand" } else { "" };
        notes.push(format!(
            "This message was made at {}; it is {} late{replayed}.",
            utc(circumstances.made_at),
            elapsed(late)
        ));
        notes.extend(circumstances.standing.as_ref().map(standing_line));
    }
    notes
}

fn follow_up_line(follow_up: &NoticeFollowUp) -> String {
    let waited = format!("Nobody has acknowledged it for {}", elapsed(follow_up.unacknowledged_ms));
    match follow_up.step.zip(follow_up.route.as_deref()) {
        Some((step, route)) => {
            format!("{waited}. This is step {step} of the route {}.", clean(route))
        }
        None => format!("{waited}."),
    }
}

fn standing_line(standing: &Standing) -> String {
    match standing.resolved_at_ms {
        Some(at) => format!("The incident has been over since {}.", utc(at)),
        None => {
            let state = clean(&standing.state);
            format!(
                "The incident is still {state}; the verdict now is {}.",
                clean(&standing.verdict)
            )
        }
    }
}

/// Formats a region's state, for example `eu-west: down, answered 500, expected 200-299`.
fn region_line(region: &NoticeRegion) -> String {
    let line = format!("{}: {}", clean(&region.region), clean(&region.state));
    let message = region.message.as_deref().map(clean).filter(|text| !text.is_empty());
    let why = message.or_else(|| Some(clean(in_words(region.reason.as_deref()?))));
    why.map_or_else(|| line.clone(), |why| format!("{line}, {why}"))
}

/// Converts untrusted text to a single line of bounded length, without control characters.
pub(crate) fn clean(text: &str) -> String {
    let printable = |c: char| if c.is_control() || is_invisible(c) { ' ' } else { c };
    let cut: String = text.chars().take(MESSAGE_TEXT_CHARS).map(printable).collect();
    let mut line = cut.split_whitespace().collect::<Vec<_>>().join(" ");
    if text.chars().nth(MESSAGE_TEXT_CHARS).is_some() {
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
