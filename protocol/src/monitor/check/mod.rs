//! Monitor validation.
//!
//! This file validates the fields common to all monitors, and each configuration section has its
//! own submodule. Every error identifies the offending field.

pub(crate) mod assert;
pub(crate) mod auth;
pub(crate) mod dns;
mod expect;
pub(crate) mod http;
pub(crate) mod icmp;
pub(crate) mod login;
mod network;
mod patterns;
mod pem;
mod sections;
pub(crate) mod target;
pub(crate) mod tcp;
mod tls;

use super::{Kind, MonitorSpec, Quorum};
use crate::limits;
use crate::names::{NAME_RULE, is_slug};
use crate::problem::FieldProblem;

pub(super) fn check(spec: &MonitorSpec) -> Vec<FieldProblem> {
    let mut found = Problems::default();
    check_name(spec, &mut found);
    target::check(spec, &mut found);
    check_times(spec, &mut found);
    check_regions(spec, &mut found);
    sections::check(spec, &mut found);
    (spec.kind.info().check)(spec, &mut found);
    http::check_shared(spec, &mut found);
    login::check(spec, &mut found);
    tls::check(spec, &mut found);
    network::check(spec, &mut found);
    expect::check(spec, &mut found);
    assert::check(spec, &mut found);
    super::agree::check(spec, &mut found);
    super::trace::check(spec, &mut found);
    check_policy(spec, &mut found);
    check_lists(spec, &mut found);
    check_runbook(spec, &mut found);
    found.list
}

/// Maps a field to the other fields whose validation depends on it. In addition, every
/// kind-specific section depends on `kind`.
const RESTS_ON: [(&str, &[&str]); 5] = [
    ("kind", &["target", "login", "network", "expect", "warn", "assert", "measure", "agree"]),
    ("target", &["http", "tls", "network"]),
    ("http.method", &["http.body"]),
    ("interval", &["timeout", "policy.stale_after"]),
    ("regions", &["policy.quorum", "agree"]),
];

/// Returns `true` if validating `field` depends on a field that already has an error, in which case
/// a new error may be spurious.
pub(super) fn rests_on(field: &str, problems: &[FieldProblem]) -> bool {
    let is_faulty = |name: &str| problems.iter().any(|problem| problem.field.starts_with(name));
    let rests = |names: &[&str]| names.iter().any(|name| field.starts_with(name));
    (is_faulty("kind") && rests(&Kind::ALL.map(Kind::as_str)))
        || RESTS_ON.iter().any(|(other, names)| rests(names) && is_faulty(other))
}

/// Collects a monitor's validation errors.
#[derive(Default)]
pub(crate) struct Problems {
    list: Vec<FieldProblem>,
    spent: patterns::Spent,
}

impl Problems {
    /// Records `message` as an error in `field` if `condition` is false.
    pub(crate) fn unless(&mut self, holds: bool, field: &str, rule: impl Into<String>) {
        if !holds {
            self.list.push(FieldProblem::new(field, rule));
        }
    }
}

fn check_name(spec: &MonitorSpec, found: &mut Problems) {
    found.unless(is_slug(&spec.name), "name", NAME_RULE);
    let title = spec.title.as_deref().unwrap_or_default();
    found.unless(
        title.chars().count() <= limits::TITLE_CHARS && !title.chars().any(char::is_control),
        "title",
        "must be one line of at most 120 characters",
    );
}

fn check_times(spec: &MonitorSpec, found: &mut Problems) {
    let interval = spec.interval.0;
    found.unless(interval >= limits::INTERVAL_MIN, "interval", "must be at least 1s");
    let longest = if spec.kind == Kind::Heartbeat { "366d" } else { "24h" };
    found.unless(
        interval <= spec.kind.longest_interval(),
        "interval",
        format!("must be at most {longest}"),
    );

    if let Some(timeout) = spec.timeout {
        found.unless(timeout.0 >= limits::TIMEOUT_MIN, "timeout", "must be at least 100ms");
        found.unless(timeout.0 <= limits::TIMEOUT_MAX, "timeout", "must be at most 60s");
        found.unless(
            timeout <= spec.interval,
            "timeout",
            format!("must be at most the interval ({})", spec.interval),
        );
    }
}

fn check_regions(spec: &MonitorSpec, found: &mut Problems) {
    let count = spec.regions.len();
    if !(1..=limits::REGIONS).contains(&count) {
        return found.unless(false, "regions", "must name 1 to 64 regions, or [\"*\"]");
    }
    found.unless(
        !spec.every_region() || count == 1,
        "regions",
        "must be [\"*\"] alone when it means every region",
    );

    for (index, region) in spec.regions.iter().enumerate() {
        let field = format!("regions[{index}]");
        found.unless(region == "*" || is_slug(region), &field, NAME_RULE);
        found.unless(!spec.regions[..index].contains(region), &field, "must not repeat");
    }
}

fn check_policy(spec: &MonitorSpec, found: &mut Problems) {
    let policy = &spec.policy;
    for (field, streak) in
        [("policy.fail_after", policy.fail_after), ("policy.recover_after", policy.recover_after)]
    {
        found.unless((1..=limits::STREAK_MAX).contains(&streak), field, "must be 1 to 100");
    }

    if let Some(stale) = policy.stale_after {
        found.unless(
            stale.0 >= spec.interval.0 * 2 && stale.0 <= limits::INTERVAL_MAX * 7,
            "policy.stale_after",
            "must be at least two intervals and at most 7d",
        );
    }
    found.unless(
        policy.notify_after.is_none_or(|after| after.0 <= limits::INTERVAL_MAX),
        "policy.notify_after",
        "must be at most 24h",
    );
    policy.failure_rate.check(found);

    let flap = &policy.flap;
    found.unless(
        flap.changes == 0 || (2..=limits::FLAP_CHANGES).contains(&flap.changes),
        "policy.flap.changes",
        "must be 2 to 32, or 0 for never",
    );
    found.unless(
        (limits::FLAP_WITHIN_MIN..=limits::INTERVAL_MAX).contains(&flap.within.0),
        "policy.flap.within",
        "must be 1m to 24h",
    );
    found.unless(
        (limits::INTERVAL_MIN..=limits::INTERVAL_MAX).contains(&flap.settle.0),
        "policy.flap.settle",
        "must be 1s to 24h",
    );

    if let Quorum::Count(count) = policy.quorum {
        let named = if spec.every_region() { limits::REGIONS } else { spec.regions.len() };
        found.unless(
            count >= 1 && count as usize <= named,
            "policy.quorum",
            "must count at least 1 and at most the regions named",
        );
    }
}

fn check_runbook(spec: &MonitorSpec, found: &mut Problems) {
    let Some(link) = &spec.runbook else { return };
    let url = url::Url::parse(link).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let fits = link.len() <= limits::TARGET_BYTES && !link.chars().any(char::is_control);
    found.unless(
        fits && url.is_some(),
        "runbook",
        "must be a link, such as https://wiki.example.com/checkout",
    );
}

fn check_lists(spec: &MonitorSpec, found: &mut Problems) {
    if spec.notify.len() > limits::LABELS {
        found.unless(false, "notify", "must be at most 32 channels");
    } else {
        for (index, channel) in spec.notify.iter().enumerate() {
            let field = format!("notify[{index}]");
            found.unless(is_slug(channel), &field, NAME_RULE);
            found.unless(!spec.notify[..index].contains(channel), &field, "must not repeat");
        }
    }

    if spec.depends_on.len() > limits::PARENTS {
        found.unless(false, "depends_on", "must be at most 16 monitors");
    } else {
        for (index, parent) in spec.depends_on.iter().enumerate() {
            let field = format!("depends_on[{index}]");
            found.unless(is_slug(parent), &field, NAME_RULE);
            found.unless(*parent != spec.name, &field, "must not be the monitor itself");
            found.unless(!spec.depends_on[..index].contains(parent), &field, "must not repeat");
        }
    }

    if spec.labels.len() > limits::LABELS {
        return found.unless(false, "labels", "must be at most 32 labels");
    }
    for (name, value) in &spec.labels {
        let field = format!("labels.{name}");
        let fits = |text: &str| {
            !text.is_empty()
                && text.len() <= limits::NAME_BYTES
                && !text.chars().any(char::is_control)
        };
        found.unless(
            fits(name) && fits(value),
            &field,
            "must have a name and a value of 1 to 63 bytes without control characters",
        );
    }
}
