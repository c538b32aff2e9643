//! The subject of a message: `[DOWN] shop-api: answers 500, 2 of 2 regions`.
//!
//! It says enough to decide whether to get up, because an SMS has nothing else. Its counts and names
//! are those of its own moment.

use super::message::clean;
use super::reasons::seen_by;
use super::{Notice, NoticeGroup, NoticeKind};
use crate::correlation::SILENT;
use crate::heartbeat::JOB;
use crate::time_text::elapsed;

/// How many members of a group a headline names.
const NAMED: usize = 3;

/// `opening`: the notification of the incident's beginning that the recipient got.
pub(super) fn headline(notice: &Notice, opening: Option<&Notice>) -> String {
    let topic = match &notice.group {
        Some(group) => group_topic(group),
        None => topic(described(notice, opening)),
    };
    let still = if notice.kind == NoticeKind::Reminder { "STILL " } else { "" };
    // Every end has the same tag, because receivers of mails close their alerts by it.
    let end = notice.ending().filter(|end| !end.is_recovery());
    let end = end.map(|end| format!("{}: ", clean(&end.words()))).unwrap_or_default();
    format!("[{still}{}] {end}{topic}", tag(notice))
}

/// The notification that says what failed. At the end, regions only say that they are healthy.
pub(super) fn described<'a>(notice: &'a Notice, opening: Option<&'a Notice>) -> &'a Notice {
    let is_same = |opening: &&Notice| opening.subject.id == notice.subject.id;
    let is_single_end = notice.kind == NoticeKind::Resolved && notice.group.is_none();
    opening.filter(is_same).filter(|_| is_single_end).unwrap_or(notice)
}

/// The title, and the first members that fail: `35 monitors on the host edge: cart, login, shop and 32 more`.
/// It names only members whose end the channel will get.
fn group_topic(group: &NoticeGroup) -> String {
    let failing = group.details.iter().filter(|it| it.resolved_at_ms.is_none() && !it.is_context);
    let mut names: Vec<&String> = failing.map(|member| &member.name).collect();
    let (title, count) = (clean(&group.title), group.failing_count.unwrap_or(0));
    // The title of a parent's group has the name that matters.
    if names.is_empty()
        || count == 0
        || group
            .cause
            .strip_prefix("parent ")
            .is_some_and(|it| group.members.iter().any(|name| name == it))
    {
        return title;
    }
    names.sort_by_key(|name| !group.news.contains(name));
    let names: Vec<String> = names.into_iter().take(NAMED).map(|name| clean(name)).collect();
    match count.saturating_sub(names.len()) {
        0 => format!("{title}: {}", names.join(", ")),
        more => format!("{title}: {} and {more} more", names.join(", ")),
    }
}

fn tag(notice: &Notice) -> String {
    match (notice.kind, notice.subject.kind.as_str(), notice.verdict.as_str()) {
        (NoticeKind::Resolved, ..) => "RESOLVED".to_owned(),
        (_, "monitor", "unknown") => "NO DATA".to_owned(),
        (_, "monitor", verdict) => clean(verdict).to_uppercase(),
        (_, "objective", _) => "ERROR BUDGET".to_owned(),
        (_, "latency", _) => "SLOW".to_owned(),
        _ if notice.cause.as_deref() == Some(SILENT) => "OFFLINE".to_owned(),
        _ => "WARNING".to_owned(),
    }
}

fn topic(notice: &Notice) -> String {
    let name = clean(notice.title.as_ref().unwrap_or(&notice.subject.name));
    if notice.subject.kind != "monitor" {
        // A tag such as OFFLINE says what is wrong. WARNING does not.
        let is_vague = notice.kind != NoticeKind::Resolved && tag(notice) == "WARNING";
        let why = why(notice).filter(|_| is_vague).map(|why| format!(": {why}"));
        return subject(notice) + &why.unwrap_or_default();
    }
    let parts: Vec<String> = [why(notice), extent(notice)].into_iter().flatten().collect();
    match parts.is_empty() {
        true => clean(&notice.summary),
        false => format!("{name}: {}", parts.join(", ")),
    }
}

/// `region eu-west`.
pub(super) fn subject(notice: &Notice) -> String {
    let name = clean(notice.title.as_ref().unwrap_or(&notice.subject.name));
    match notice.subject.kind.as_str() {
        "latency" => format!("checks from {name}"),
        kind => format!("{} {name}", clean(kind)),
    }
}

/// What was seen, in a few words: `answers 500`.
pub(super) fn why(notice: &Notice) -> Option<String> {
    seen_by(notice.cause.as_deref(), &notice.regions).map(|seen| clean(&seen))
}

/// `2 of 3 regions`, if the notification is about regions.
pub(super) fn extent(notice: &Notice) -> Option<String> {
    let fails = |state: &str| match notice.verdict.as_str() {
        "unknown" => state == "unknown",
        "degraded" => state == "down" || state == "degraded",
        _ => state == "down",
    };
    let failing = notice.regions.iter().filter(|region| fails(&region.state)).count();
    let all = notice.regions.len();
    if notice.regions.iter().any(|region| region.region == JOB) {
        return None;
    }
    let noun = if all == 1 { "region" } else { "regions" };
    (notice.subject.kind == "monitor" && failing > 0).then(|| format!("{failing} of {all} {noun}"))
}

/// How long the target was down, if that is known.
pub(super) fn lasted(notice: &Notice) -> Option<String> {
    let (since, until) = super::message::span(notice);
    Some(elapsed(until?.saturating_since(since)))
}
