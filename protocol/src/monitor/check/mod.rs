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
use crate::duration::Span;
use crate::limits;
use crate::names::{NAME_RULE, is_slug};
use crate::problem::FieldProblem;
use std::fmt::Display;
use std::ops::RangeInclusive;

pub(super) fn check(spec: &MonitorSpec) -> Vec<FieldProblem> {
    let mut problems = Problems::default();
    check_name(spec, &mut problems);
    target::check(spec, &mut problems);
    check_interval_and_timeout(spec, &mut problems);
    check_regions(spec, &mut problems);
    sections::check(spec, &mut problems);
    (spec.kind.info().validate)(spec, &mut problems);
    http::check_shared(spec, &mut problems);
    login::check(spec, &mut problems);
    tls::check(spec, &mut problems);
    network::check(spec, &mut problems);
    expect::check(spec, &mut problems);
    assert::check(spec, &mut problems);
    super::agree::check(spec, &mut problems);
    super::trace::check(spec, &mut problems);
    check_policy(spec, &mut problems);
    check_lists(spec, &mut problems);
    check_runbook(spec, &mut problems);
    problems.errors
}

/// Maps a field to the other fields whose validation depends on it. In addition, every
/// kind-specific section depends on `kind`.
const DEPENDENT_FIELDS: [(&str, &[&str]); 5] = [
    ("kind", &["target", "login", "network", "expect", "warn", "assert", "measure", "agree"]),
    ("target", &["http", "tls", "network"]),
    ("http.method", &["http.body"]),
    ("interval", &["timeout", "policy.stale_after"]),
    ("regions", &["policy.quorum", "agree"]),
];

/// Returns `true` if validating `field` depends on a field that already has an error, in which case
/// a new error may be spurious.
pub(super) fn depends_on_invalid_field(field: &str, problems: &[FieldProblem]) -> bool {
    let has_error = |name: &str| problems.iter().any(|problem| problem.field.starts_with(name));
    let is_under_any = |names: &[&str]| names.iter().any(|name| field.starts_with(name));
    (has_error("kind") && is_under_any(&Kind::ALL.map(Kind::as_str)))
        || DEPENDENT_FIELDS
            .iter()
            .any(|(dependency, dependents)| is_under_any(dependents) && has_error(dependency))
}

/// Collects a monitor's validation errors.
#[derive(Default)]
pub(crate) struct Problems {
    errors: Vec<FieldProblem>,
    pattern_usage: patterns::PatternUsage,
}

impl Problems {
    /// Records `message` as an error in `field` if `condition` is false.
    pub(crate) fn require(&mut self, condition: bool, field: &str, message: impl Into<String>) {
        if !condition {
            self.errors.push(FieldProblem::new(field, message));
        }
    }

    /// Records an error in `field` if the quantity `value` is outside `range`.
    pub(crate) fn require_range<T: PartialOrd + Display>(
        &mut self,
        field: &str,
        value: T,
        range: RangeInclusive<T>,
    ) {
        self.errors.extend(FieldProblem::out_of_range(field, value, range));
    }

    /// Records an error in `field` if a check could never, or would always, exceed `threshold`.
    fn require_within_timeout(&mut self, field: &str, threshold: Span, timeout: Span) {
        let message = format!("must be between 1ms and the timeout ({timeout}), not {threshold}");
        self.require(!threshold.0.is_zero() && threshold <= timeout, field, message);
    }
}

fn check_name(spec: &MonitorSpec, problems: &mut Problems) {
    problems.require(is_slug(&spec.name), "name", NAME_RULE);
    let title = spec.title.as_deref().unwrap_or_default();
    problems.require(
        title.chars().count() <= limits::MAX_TITLE_CHARS && !title.chars().any(char::is_control),
        "title",
        "must be one line of at most 120 characters",
    );
}

fn check_interval_and_timeout(spec: &MonitorSpec, problems: &mut Problems) {
    let interval_range = Span(limits::INTERVAL_MIN)..=Span(spec.kind.longest_interval());
    problems.require_range("interval", spec.interval, interval_range);

    if let Some(timeout) = spec.timeout {
        let min = Span(limits::TIMEOUT_MIN);
        let max = Span(limits::TIMEOUT_MAX);
        if spec.interval > max {
            problems.require_range("timeout", timeout, min..=max);
        } else {
            problems.require(
                (min..=spec.interval).contains(&timeout),
                "timeout",
                format!(
                    "must be between {min} and the interval ({}), not {timeout}",
                    spec.interval
                ),
            );
        }
    }
}

fn check_regions(spec: &MonitorSpec, problems: &mut Problems) {
    let count = spec.regions.len();
    if !(1..=limits::MAX_REGIONS).contains(&count) {
        return problems.require(
            false,
            "regions",
            "must list 1 to 64 regions, or be [\"*\"] for all regions",
        );
    }
    problems.require(
        !spec.runs_in_all_regions() || count == 1,
        "regions",
        "must not combine \"*\" (all regions) with other regions",
    );

    for (index, region) in spec.regions.iter().enumerate() {
        let field = format!("regions[{index}]");
        problems.require(region == "*" || is_slug(region), &field, NAME_RULE);
        problems.require(
            !spec.regions[..index].contains(region),
            &field,
            "must not be a duplicate",
        );
    }
}

fn check_policy(spec: &MonitorSpec, problems: &mut Problems) {
    let policy = &spec.policy;
    for (field, consecutive_checks) in
        [("policy.fail_after", policy.fail_after), ("policy.recover_after", policy.recover_after)]
    {
        problems.require_range(field, consecutive_checks, 1..=limits::STREAK_MAX);
    }

    if let Some(stale_after) = policy.stale_after {
        problems.require(
            stale_after.0 >= spec.interval.0 * 2 && stale_after.0 <= limits::INTERVAL_MAX * 7,
            "policy.stale_after",
            format!("must be at least twice the interval and at most 7d, not {stale_after}"),
        );
    }
    if let Some(delay) = policy.notify_after {
        problems.require_range(
            "policy.notify_after",
            delay,
            Span::from_secs(0)..=Span(limits::INTERVAL_MAX),
        );
    }
    policy.failure_rate.check(problems);

    let flap = &policy.flap;
    problems.require(
        flap.changes == 0 || (2..=limits::MAX_FLAP_CHANGES).contains(&flap.changes),
        "policy.flap.changes",
        format!("must be between 2 and 32, or 0 to disable flap detection, not {}", flap.changes),
    );
    problems.require_range(
        "policy.flap.within",
        flap.within,
        Span(limits::MIN_FLAP_WINDOW)..=Span(limits::INTERVAL_MAX),
    );
    problems.require_range(
        "policy.flap.settle",
        flap.settle,
        Span(limits::INTERVAL_MIN)..=Span(limits::INTERVAL_MAX),
    );

    if let Quorum::Count(count) = policy.quorum {
        let region_count =
            if spec.runs_in_all_regions() { limits::MAX_REGIONS } else { spec.regions.len() };
        problems.require(
            count >= 1 && count as usize <= region_count,
            "policy.quorum",
            format!("must be between 1 and the number of regions, not {count}"),
        );
    }
}

fn check_runbook(spec: &MonitorSpec, problems: &mut Problems) {
    let Some(link) = &spec.runbook else { return };
    let url = url::Url::parse(link).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let is_valid_text =
        link.len() <= limits::MAX_TARGET_BYTES && !link.chars().any(char::is_control);
    problems.require(
        is_valid_text && url.is_some(),
        "runbook",
        "must be a URL, such as https://wiki.example.com/checkout",
    );
}

fn check_lists(spec: &MonitorSpec, problems: &mut Problems) {
    if spec.notify.len() > limits::MAX_LABELS {
        problems.require(false, "notify", "must contain at most 32 channels");
    } else {
        for (index, channel) in spec.notify.iter().enumerate() {
            let field = format!("notify[{index}]");
            problems.require(is_slug(channel), &field, NAME_RULE);
            problems.require(
                !spec.notify[..index].contains(channel),
                &field,
                "must not be a duplicate",
            );
        }
    }

    if spec.depends_on.len() > limits::MAX_DEPENDENCIES {
        problems.require(false, "depends_on", "must contain at most 16 monitors");
    } else {
        for (index, dependency) in spec.depends_on.iter().enumerate() {
            let field = format!("depends_on[{index}]");
            problems.require(is_slug(dependency), &field, NAME_RULE);
            problems.require(*dependency != spec.name, &field, "must not be the monitor itself");
            problems.require(
                !spec.depends_on[..index].contains(dependency),
                &field,
                "must not be a duplicate",
            );
        }
    }

    if spec.labels.len() > limits::MAX_LABELS {
        return problems.require(false, "labels", "must contain at most 32 labels");
    }
    for (name, value) in &spec.labels {
        let field = format!("labels.{name}");
        let is_valid_text = |text: &str| {
            !text.is_empty()
                && text.len() <= limits::MAX_NAME_BYTES
                && !text.chars().any(char::is_control)
        };
        problems.require(
            is_valid_text(name) && is_valid_text(value),
            &field,
            "must have a name and a value of 1 to 63 bytes without control characters",
        );
    }
}
