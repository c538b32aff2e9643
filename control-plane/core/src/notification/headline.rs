//! Builds a message's headline, such as `[DOWN] shop-api: answers 500, 2 of 2 regions`.
//!
//! An SMS contains nothing else, so the headline must say enough for the recipient to decide
//! whether to act. Its counts and names reflect the time of the notification.

use super::message::clean;
use super::reasons::seen_by;
use super::{Notice, NoticeGroup, NoticeKind};
use crate::correlation::SILENT;
use crate::heartbeat::JOB;
use crate::time_text::elapsed;

/// Maximum number of group members listed in a headline.
const NAMED: usize = 3;

/// Builds the headline for `notice`. `opening` is the notification that first told this recipient
/// about the incident.
pub(super) fn headline(notice: &Notice, opening: Option<&Notice>) -> String {
    let topic = match &notice.group {
        Some(group) => group_topic(group),
        None => topic(described(notice, opening)),
    };
    let still = if notice.kind == NoticeKind::Reminder { "STILL " } else { "" };
    // All resolutions use the same tag, because email integrations rely on it to close alerts. Put
    // the reason after the tag instead.
    let end = notice.ending().filter(|end| !end.is_recovery());
    let end = end.map(|end| format!("{}: ", clean(&end.words()))).unwrap_or_default();
    format!("[{still}{}] {end}{topic}", tag(notice))
}

/// Returns the notice that describes the failure. For a resolution this is the opening notice,
/// because the regions are healthy by then.
pub(super) fn described<'a>(notice: &'a Notice, opening: Option<&'a Notice>) -> &'a Notice {
    let is_same = |opening: &&Notice| opening.subject.id == notice.subject.id;
    let is_single_end = notice.kind == NoticeKind::Resolved && notice.group.is_none();
    if is_single_end { opening.filter(is_same).unwrap_or(notice) } else { notice }
}

/// Returns the group's title and its first few failing members, such as
/// `35 monitors on the host edge: cart, login, shop and 32 more`.
///
/// Only lists members whose resolution will be sent to this channel.
fn group_topic(group: &NoticeGroup) -> String {
    let failing = group.details.iter().filter(|it| it.resolved_at_ms.is_none() && !it.is_context);
    let mut names: Vec<&String> = failing.map(|member| &member.name).collect();
    let (title, count) = (clean(&group.title), group.failing_count.unwrap_or(0));
    // A dependency group needs no member list, because its title already names the failing parent.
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
        // Append the cause for the generic WARNING tag. Tags such as OFFLINE already say what is
        // wrong.
        let is_vague = notice.kind != NoticeKind::Resolved && tag(notice) == "WARNING";
        let cause = why(notice).filter(|_| is_vague).map(|cause| format!(": {cause}"));
        return subject(notice) + &cause.unwrap_or_default();
    }

    let parts: Vec<String> = [why(notice), extent(notice)].into_iter().flatten().collect();
    match parts.is_empty() {
        true => clean(&notice.summary),
        false => format!("{name}: {}", parts.join(", ")),
    }
}

/// Describes the incident's subject, for example `region eu-west`.
pub(super) fn subject(notice: &Notice) -> String {
    let name = clean(notice.title.as_ref().unwrap_or(&notice.subject.name));
    match notice.subject.kind.as_str() {
        "latency" => format!("checks from {name}"),
        kind => format!("{} {name}", clean(kind)),
    }
}

/// Returns a short description of the failure, such as `answers 500`.
pub(super) fn why(notice: &Notice) -> Option<String> {
    seen_by(notice.cause.as_deref(), &notice.regions).map(|seen| clean(&seen))
}

/// Describes how many regions are failing, for example `2 of 3 regions`. Returns `None` if regions
/// don't apply.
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

/// Formats how long the target was down, if known.
pub(super) fn lasted(notice: &Notice) -> Option<String> {
    let (since, until) = super::message::span(notice);
    Some(elapsed(until?.saturating_since(since)))
}
