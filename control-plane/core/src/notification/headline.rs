//! The subject of a message: `[DOWN] shop-api: answers 500, 2 of 2 regions`.
//!
//! It says enough to decide whether to get up. After the bracket, all messages of an incident have
//! the same text, so that mail programs keep them together.

use super::message::clean;
use super::reasons::seen_by;
use super::{Notice, NoticeKind};
use crate::correlation::SILENT;
use crate::heartbeat::JOB;
use crate::time_text::elapsed;

/// `opening`: the notification of the incident's beginning that the recipient got.
pub(super) fn headline(notice: &Notice, opening: Option<&Notice>) -> String {
    let topic = match notice.kind {
        // An incident that got worse has a new topic.
        NoticeKind::Opened => topic(notice),
        _ if notice.is_partial => topic(notice),
        // Less time is left than the opening said.
        NoticeKind::Widened if notice.verdict == "degraded" && notice.group.is_none() => {
            topic(notice)
        }
        _ => topic(opening.unwrap_or(notice)),
    };
    let still = if notice.kind == NoticeKind::Reminder { "STILL " } else { "" };
    // Every end has the same tag, because receivers of mails close their alerts by it.
    let end = notice.ending().filter(|end| !end.is_recovery());
    let end = end.map(|end| format!("{}: ", clean(&end.words()))).unwrap_or_default();
    format!("[{still}{}] {end}{topic}", tag(notice))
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
    if let Some(group) = &notice.group {
        return clean(&group.title);
    }
    let name = clean(notice.title.as_ref().unwrap_or(&notice.subject.name));
    if notice.subject.kind != "monitor" {
        return subject(notice);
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
    Some(elapsed(until?.saturating_sub(since)))
}
