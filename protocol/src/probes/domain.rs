//! Domain monitors, which look up a domain's expiry date at its registry using RDAP (RFC 9082).

use super::{FactInfo, FactType, ProbeKind, ReasonInfo, TargetFormat};
use crate::egress::{parse_endpoint, parse_url};
use crate::json::trimmed;
use crate::monitor::{MonitorSpec, Problems};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Minimum check interval. Registries block clients that query much more often, and expiry dates do
/// not change within an hour.
const MIN_INTERVAL: Duration = Duration::from_secs(3_600);
const MAX_THRESHOLD_DAYS: u32 = 3_650;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::LookupName,
    has_options: |spec| spec.domain != DomainOptions::default(),
    uses_tls: |_| false,
    login: None,
    validate,
    facts: &[&EXPIRES, &DAYS_LEFT],
    reasons: &[&EXPIRING, &NOT_REGISTERED, &SUSPENDED],
};

pub static EXPIRES: FactInfo = FactInfo {
    name: "domain.expires",
    value: FactType::Text,
    about: "The domain's expiry date, as reported by the registry.",
};
pub static DAYS_LEFT: FactInfo = FactInfo {
    name: "domain.days_left",
    value: FactType::Number,
    about: "The number of full days until the domain expires.",
};
pub static EXPIRING: ReasonInfo =
    ReasonInfo { word: "domain_ends", meaning: "domain has expired or expires soon" };
pub static NOT_REGISTERED: ReasonInfo =
    ReasonInfo { word: "domain_not_registered", meaning: "domain is not registered" };
pub static SUSPENDED: ReasonInfo =
    ReasonInfo { word: "domain_suspended", meaning: "domain is suspended by the registry" };

/// Options for domain expiry monitors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DomainOptions {
    /// Minimum number of days until the registration expires.
    pub expect_days: u32,
    /// The check is `degraded` if the registration expires within this many days.
    pub warn_days: u32,
    /// The registry's RDAP server, such as `https://rdap.denic.de/`. Required only if IANA does not
    /// list it.
    #[serde(deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub server: Option<String>,
}

impl Default for DomainOptions {
    fn default() -> Self {
        Self { expect_days: 7, warn_days: 30, server: None }
    }
}

fn validate(spec: &MonitorSpec, problems: &mut Problems) {
    let endpoint = parse_endpoint(&spec.target).ok().filter(|endpoint| endpoint.port.is_none());
    let is_domain = endpoint
        .is_some_and(|endpoint| endpoint.url.domain().is_some_and(|name| name.contains('.')));
    problems.require(is_domain, "target", "must be a domain, such as example.com");

    problems.require(
        spec.interval.0 >= MIN_INTERVAL,
        "interval",
        format!(
            "must be at least 1h for domain checks, not {}, because registries rate limit frequent \
             queries",
            spec.interval
        ),
    );

    for (field, days) in [
        ("domain.expect_days", spec.domain.expect_days),
        ("domain.warn_days", spec.domain.warn_days),
    ] {
        problems.require_range(field, days, 0..=MAX_THRESHOLD_DAYS);
    }
    if let Some(Err(error)) = spec.domain.server.as_deref().map(parse_url) {
        problems.require(false, "domain.server", error.to_string());
    }
}
