//! Puts a notification into words: what, since when, where, why, and how long it lasted.
//!
//! It may wake somebody who does not know HyperVerge. So it is short, and links to the details.
//! Every channel uses these words. Texts from outside, such as a region's message that quotes a
//! target's answer, are cleaned and shortened here for all channels.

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
    /// As plain text. `why_you`: why the reader gets it.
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

/// If an incident ends this much later than its target is up again, the message says so, ms.
const SETTLED_MS: TimeDelta = TimeDelta::from_mins(1);

/// The state of an incident when the message is sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Standing {
    /// `open`, `acknowledged` or `resolved`.
    pub state: String,
    pub verdict: String,
    pub resolved_at_ms: Option<Timestamp>,
}

/// What an attempt knows besides the notification. Times in ms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Circumstances {
    /// When the delivery was created.
    pub made_at: Timestamp,
    /// When this attempt is made.
    pub now: Timestamp,
    /// Somebody resent it from the dead letters.
    pub replayed: bool,
    /// `None` if the incident is not stored any more.
    pub standing: Option<Standing>,
}

impl Circumstances {
    /// How late the message is, ms, if that is worth saying.
    pub fn late_by(&self) -> Option<TimeDelta> {
        let late = self.now.saturating_since(self.made_at).max(TimeDelta::ZERO);
        (self.replayed || late >= LATE_AFTER_MS).then_some(late)
    }
}

/// A line of a message: `Since: 2026-01-02 03:04:05 UTC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fact {
    pub label: &'static str,
    pub text: String,
}

/// A notification in words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// `[DOWN] checkout-api: answers 500, 3 of 3 regions`; a single line.
    pub headline: String,
    /// One sentence.
    pub lead: String,
    /// Say that the message is late, and what the incident's state is.
    pub notes: Vec<String>,
    pub facts: Vec<Fact>,
    /// `eu-west: down, it refused the connection`.
    pub regions: Vec<String>,
    /// Other monitors that it concerns, each with what was seen, and how many more there are.
    pub members: Vec<String>,
    /// The page of the incident.
    pub link: String,
    /// What the reader can do without an account. Empty when the incident is over.
    pub actions: Vec<Link>,
}

/// A link with its label.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub label: &'static str,
    pub url: String,
}

/// Puts a notification into words. `opening`: the notification of the incident's beginning that the
/// recipient got.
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
            // The other fields already say what a job reported.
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

/// A summary of several notifications.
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

/// `checkout is down too`, if people were notified of the others before.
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

/// `checkout-api: answers 500, since 2026-01-02 03:04:05 UTC`.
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

/// Whether missing data is what the notification is about. Otherwise the target is, and advice
/// about an agent would mislead.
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

/// When the incident ended, if that was noticeably later than the target was up again.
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
    // Commands take the name, so it stays beside the title.
    let name =
        notice.title.as_ref().map(|title| format!("{} ({name})", clean(title))).unwrap_or(name);
    match &notice.target {
        Some(target) => format!("{name}, {}", clean(target)),
        None => subject(notice),
    }
}

/// The beginning and the end. A group lasts from its first member that fails to its last. Only the
/// notification of an end has an end.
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

/// `eu-west: down, answered 500, expected 200-299`.
fn region_line(region: &NoticeRegion) -> String {
    let line = format!("{}: {}", clean(&region.region), clean(&region.state));
    let message = region.message.as_deref().map(clean).filter(|text| !text.is_empty());
    let why = message.or_else(|| Some(clean(in_words(region.reason.as_deref()?))));
    why.map_or_else(|| line.clone(), |why| format!("{line}, {why}"))
}

/// Turns a text from outside into one line without control characters, and not too long.
pub(crate) fn clean(text: &str) -> String {
    let printable = |c: char| if c.is_control() || is_invisible(c) { ' ' } else { c };
    let cut: String = text.chars().take(MESSAGE_TEXT_CHARS).map(printable).collect();
    let mut line = cut.split_whitespace().collect::<Vec<_>>().join(" ");
    if text.chars().nth(MESSAGE_TEXT_CHARS).is_some() {
        line.push('…');
    }
    line
}

/// Line and paragraph separators, and characters that change the direction of a text.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests;
