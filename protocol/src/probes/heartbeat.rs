//! Heartbeat monitors, where a job pings the control plane instead of being checked by an agent.

use super::{ProbeKind, ReasonInfo, TargetFormat};
use crate::duration::Span;
use crate::monitor::{MonitorSpec, Problems};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

/// Maximum value of `grace` and `max_run`.
const MAX_DURATION: Duration = Duration::from_secs(7 * 86_400);
const MAX_CRON_BYTES: usize = 100;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::LookupName,
    has_options: |spec| spec.heartbeat != HeartbeatOptions::default(),
    uses_tls: |_| false,
    login: None,
    validate,
    facts: &[],
    reasons: &[&LATE, &MISSED, &RAN_TOO_LONG, &FAILED],
};

pub static LATE: ReasonInfo = ReasonInfo { word: "heartbeat_late", meaning: "ping is late" };
pub static MISSED: ReasonInfo =
    ReasonInfo { word: "heartbeat_missed", meaning: "no ping received in time" };
pub static RAN_TOO_LONG: ReasonInfo =
    ReasonInfo { word: "heartbeat_long", meaning: "job started but did not finish in time" };
pub static FAILED: ReasonInfo =
    ReasonInfo { word: "heartbeat_failed", meaning: "job reported a failure" };

/// Options for heartbeat monitors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HeartbeatOptions {
    /// The job's schedule as a cron expression, such as `0 3 * * *` or `@daily`. If omitted, a ping
    /// is expected every `interval`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cron: Option<String>,
    /// The time zone for `cron`, such as `Europe/Berlin`. Defaults to UTC.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// How late a ping can be before the monitor is `down`.
    pub grace: Span,
    /// How late a ping can be before the monitor is `degraded`. Disabled by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warn_after: Option<Span>,
    /// How long a started job can run without reporting completion before the monitor is `down`.
    pub max_run: Span,
    /// The HTTP methods that count as a ping. If omitted or empty, all three are accepted.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub methods: BTreeSet<PingMethod>,
}

/// An HTTP method that a job can send pings with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum PingMethod {
    Get,
    Head,
    Post,
}

impl PingMethod {
    /// Returns the method as it appears in the request line.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Get => "GET",
            Self::Head => "HEAD",
            Self::Post => "POST",
        }
    }
}

impl Default for HeartbeatOptions {
    fn default() -> Self {
        Self {
            cron: None,
            time_zone: None,
            grace: Span::from_secs(300),
            warn_after: None,
            max_run: Span::from_secs(3_600),
            methods: BTreeSet::new(),
        }
    }
}

fn validate(spec: &MonitorSpec, problems: &mut Problems) {
    let options = &spec.heartbeat;
    let is_valid_line = |text: &String| {
        (1..=MAX_CRON_BYTES).contains(&text.len())
            && !text.trim().chars().any(|c| c != '\t' && c.is_control())
    };
    for (field, text) in
        [("heartbeat.cron", &options.cron), ("heartbeat.time_zone", &options.time_zone)]
    {
        problems.require(
            text.as_ref().is_none_or(is_valid_line),
            field,
            "must be a single line of 1 to 100 bytes",
        );
    }
    problems.require(
        options.cron.is_some() || options.time_zone.is_none(),
        "heartbeat.time_zone",
        "requires heartbeat.cron to be set",
    );

    for (field, span) in
        [("heartbeat.grace", options.grace), ("heartbeat.max_run", options.max_run)]
    {
        problems.require_range(field, span, Span::from_secs(0)..=Span(MAX_DURATION));
    }
    if let Some(warn_after) = options.warn_after {
        problems.require(
            warn_after < options.grace,
            "heartbeat.warn_after",
            format!("must be less than heartbeat.grace ({}), not {warn_after}", options.grace),
        );
    }

    for (field, is_set) in [
        ("regions", !spec.runs_in_all_regions()),
        ("assert", !spec.assert.is_empty()),
        ("warn.assert", !spec.warn.assert.is_empty()),
        ("invert", spec.invert),
    ] {
        let message = "is not supported for heartbeat monitors, which receive pings instead of running \
             checks";
        problems.require(!is_set, field, message);
    }
}
