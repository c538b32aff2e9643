//! The labelled lines of a notification. They add to its headline and never repeat it.

use super::{Message, format_start, outage_span, sanitise_line, sanitise_with_limit};
use crate::correlation::{AGENT_OFFLINE, TOO_FEW_REGIONS};
use crate::notification::limits::{MAX_RESPONSE_EXCERPT_CHARS, MAX_RUNBOOK_CHARS};
use crate::notification::reasons::suggested_fix;
use crate::notification::{Notice, NoticeEnd, NoticeKind, NoticeRegion};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_utc};
use hyperverge_protocol::redaction::redact_response;
use url::Url;

/// If an incident resolved at least this long after its target recovered, the message mentions the
/// delay.
const MIN_REPORTED_RESOLUTION_DELAY: TimeDelta = TimeDelta::from_mins(1);

/// A labelled line in a message, such as `Since: 2 Jan 2026, 03:04 UTC`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fact {
    pub label: &'static str,
    pub text: String,
}

impl Fact {
    pub const RUNBOOK: &str = "Runbook";
    pub const ACTION: &str = "Action";
    pub const LIKELY_CAUSE: &str = "Likely cause";
    pub const RESPONSE: &str = "Response";
    pub(super) const MONITOR: &str = "Monitor";
    const OUTPUT: &str = "Output";

    /// Creates a redacted excerpt of a response body. Returns `None` for an empty or binary body.
    pub fn from_response(body: &[u8]) -> Option<Self> {
        if body.contains(&0) {
            return None;
        }
        // Redact before truncating, because a partial secret may not be recognised.
        let redacted = redact_response(&String::from_utf8_lossy(body));
        let unindented = redacted.split_whitespace().collect::<Vec<_>>().join(" ");
        let text = sanitise_with_limit(&unindented, MAX_RESPONSE_EXCERPT_CHARS);
        (!text.is_empty()).then_some(Self { label: Self::RESPONSE, text })
    }

    /// Returns `true` if the text comes from the monitored service or job.
    pub fn is_quotation(&self) -> bool {
        [Self::RESPONSE, Self::OUTPUT].contains(&self.label)
    }

    fn runbook_url(&self) -> Option<String> {
        if self.label != Self::RUNBOOK {
            return None;
        }
        let url = Url::parse(&self.text).ok()?;
        let is_usable =
            matches!(url.scheme(), "http" | "https") && url.as_str().len() <= MAX_RUNBOOK_CHARS;
        is_usable.then(|| url.into())
    }
}

impl Message {
    /// Returns the text of the fact with the given label.
    pub fn fact(&self, label: &str) -> Option<&str> {
        self.facts.iter().find(|fact| fact.label == label).map(|fact| fact.text.as_str())
    }

    /// Returns the lines that state the likely cause.
    pub fn likely_causes(&self) -> Vec<&str> {
        let causes = self.facts.iter().filter(|fact| fact.label == Fact::LIKELY_CAUSE);
        causes.map(|fact| fact.text.as_str()).collect()
    }

    /// Returns the runbook's URL, if it can be shown as a link.
    pub fn runbook_url(&self) -> Option<String> {
        self.facts.iter().find_map(Fact::runbook_url)
    }

    /// Returns the facts for a layout that shows [`Self::runbook_url`] as a separate link.
    pub fn unlinked_facts(&self) -> impl Iterator<Item = &Fact> {
        self.facts.iter().filter(|fact| fact.runbook_url().is_none())
    }
}

pub(super) fn build_facts(notice: &Notice) -> Vec<Fact> {
    let mut facts = Vec::new();
    let mut add_fact = |label, text: Option<String>| {
        facts.extend(text.filter(|text| !text.is_empty()).map(|text| Fact { label, text }));
    };
    let (since, until) = outage_span(notice);

    for cause in &notice.likely_cause {
        add_fact(Fact::LIKELY_CAUSE, Some(cause.text.clone()));
    }
    // The headline shows the title, but CLI commands need the name.
    if notice.title.is_some() && notice.group.is_none() {
        let label = if notice.subject.kind == "monitor" { Fact::MONITOR } else { "Name" };
        add_fact(label, Some(sanitise_line(&notice.subject.name)));
    }
    let is_url = notice.target.as_ref().is_some_and(|target| target.contains("://"));
    add_fact(if is_url { "URL" } else { "Target" }, describe_target(notice));

    if notice.kind == NoticeKind::Resolved {
        add_fact(
            "Error",
            notice.group.as_ref().map(|group| sanitise_line(&group.errors.join("; "))),
        );
        add_fact("Started", Some(format_utc(since)));
        add_fact("Ended", until.map(format_utc));
        add_fact("Resolved", describe_resolution_delay(notice, until));
    } else {
        add_fact("Since", Some(format_start(notice, since)));
        add_fact("Severity", Some(sanitise_line(&notice.severity)));
        add_fact(Fact::ACTION, suggest_action(notice));
    }
    let runbook = notice.runbook.as_deref();
    add_fact(Fact::RUNBOOK, runbook.map(|url| sanitise_with_limit(url, MAX_RUNBOOK_CHARS)));
    add_fact(Fact::OUTPUT, notice.output.as_deref().map(sanitise_line));
    facts
}

/// Returns the target. A group shows that of its primary monitor, followed by the monitor's name.
fn describe_target(notice: &Notice) -> Option<String> {
    let target = sanitise_line(notice.target.as_deref().filter(|target| !target.is_empty())?);
    Some(match notice.group {
        Some(_) => format!("{target} ({})", sanitise_line(&notice.subject.name)),
        None => target,
    })
}

fn suggest_action(notice: &Notice) -> Option<String> {
    if !is_about_missing_data(notice) {
        return suggest_removing_regions(notice);
    }
    if notice.regions.is_empty() && notice.cause.as_deref() == Some("unassigned") {
        return Some("Enrol an agent.".to_owned());
    }
    let regions_without_data = notice.regions.iter().filter(|region| region.state == "unknown");
    // If the reason for an agent's absence is known, advice about its network would be misleading.
    let is_explained = |region: &&NoticeRegion| {
        region.reason.as_deref() == Some(AGENT_OFFLINE) && region.message.is_some()
    };
    let fix = regions_without_data
        .filter(|region| !is_explained(region))
        .filter_map(|region| region.reason.as_deref())
        .chain(notice.cause.as_deref().filter(|cause| *cause == TOO_FEW_REGIONS))
        .find_map(suggested_fix)?;

    if notice.subject.kind == "monitor" && notice.verdict == "down" {
        Some(format!("Check the service first. A region also has no data. {fix}"))
    } else {
        Some(fix.to_owned())
    }
}

/// Explains how to stop a warning about a failure below the quorum.
fn suggest_removing_regions(notice: &Notice) -> Option<String> {
    let down_regions = notice.regions.iter().filter(|region| region.state == "down");
    let regions = Vec::from_iter(down_regions.map(|region| region.region.as_str())).join(",");
    if notice.scope != "local" || regions.is_empty() {
        return None;
    }
    let name = if notice.group.is_some() { "NAME" } else { &notice.subject.name };
    Some(sanitise_line(&format!(
        "If the target blocks {regions}, stop checking from there: \
         hyperverge monitors edit {name} --remove-region {regions}"
    )))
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
                "{}, after staying up for {}",
                format_utc(resolved_at),
                format_elapsed(resolution_delay)
            )
        })
}
