//! Monitor specifications, which describe what to check (step 1 in ARCHITECTURE.md).
//!
//! The REST API, YAML files, the console and the agents share this schema. Unknown fields are
//! always rejected, so that a typo such as `timeuot` cannot silently fall back to the default.
//! [`crate::json`] validates types and [`MonitorSpec::check`] validates semantics. Both report all
//! errors at once.
//!
//! This module defines the fields common to all monitors. Each kind has its own file in
//! [`crate::probes`], which also explains how to add a kind.

mod agree;
mod capabilities;
pub(crate) mod check;
mod expect;
mod failure_rate;
mod host;
mod options;
mod percentage;
mod status;
mod trace;
mod url_credentials;
mod warnings;

use crate::duration::{Span, seconds, some_seconds};
use crate::json::{self, Document, Draft, trimmed};
use crate::limits::CHECK_GRACE_PERIOD;
use crate::names::slugs;
use crate::probes::domain::DomainOptions;
use crate::probes::flow::FlowOptions;
use crate::probes::grpc::GrpcOptions;
use crate::probes::heartbeat::HeartbeatOptions;
use crate::probes::ntp::NtpOptions;
use crate::probes::ssh::SshOptions;
use crate::probes::udp::UdpOptions;
use crate::probes::websocket::WebsocketOptions;
use crate::problem::FieldProblem;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

pub use crate::probes::Kind;
pub use agree::Aspect;
pub use capabilities::FEATURES;
pub(crate) use check::Problems;
pub(crate) use check::login::LoginRules;
pub use expect::{Expect, Warn};
pub use failure_rate::{FailureRate, FailureThresholds};
pub(crate) use options::is_default;
pub use options::{
    Auth, AwsSigv4, Basic, Challenge, DnsOptions, DnsTransport, Family, Graphql, HttpOptions,
    HttpVersion, IcmpOptions, LoginOptions, Method, NetworkOptions, Oauth2, RecordType, Security,
    StartTls, Step, TcpOptions, TlsOptions, TlsVersion,
};
pub use percentage::{EXPIRY_FIELD_PAIRS, Percentage};
pub use status::StatusRange;
pub(crate) use status::deserialize_ranges as status_ranges;
pub use trace::{sends_traceparent, trace_link};
pub use url_credentials::split_url_credentials;

/// A monitor's configuration. Only `name` and `target` are required.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorSpec {
    /// A name that is unique within the organisation. Up to 63 lower-case letters, digits and
    /// hyphens.
    #[serde(deserialize_with = "slugs")]
    pub name: String,
    /// A display name shown instead of `name`. A single line of up to 120 characters.
    #[serde(
        default,
        deserialize_with = "deserialize_non_empty",
        skip_serializing_if = "Option::is_none"
    )]
    pub title: Option<String>,
    #[serde(default)]
    pub kind: Kind,
    /// The URL, `host:port` or domain name to check, depending on the check type.
    #[serde(alias = "url", deserialize_with = "trimmed")]
    pub target: String,
    /// Time between checks, from 1s to 24h (366d for heartbeat monitors). A number without a unit
    /// means seconds.
    #[serde(default = "default_interval", deserialize_with = "seconds")]
    pub interval: Span,
    /// Timeout for each check, which must not exceed the interval. Defaults to 10s or the interval,
    /// whichever is shorter. A number without a unit means seconds.
    #[serde(default, deserialize_with = "some_seconds")]
    pub timeout: Option<Span>,
    /// The regions to check from, or `["*"]` for all regions.
    #[serde(default = "default_regions", deserialize_with = "slugs")]
    pub regions: Vec<String>,
    #[serde(default)]
    pub http: HttpOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub tcp: TcpOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub icmp: IcmpOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub dns: DnsOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub ntp: NtpOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub ssh: SshOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub websocket: WebsocketOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub grpc: GrpcOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub udp: UdpOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub flow: FlowOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub domain: DomainOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub heartbeat: HeartbeatOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub login: LoginOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub tls: TlsOptions,
    #[serde(default, skip_serializing_if = "is_default")]
    pub network: NetworkOptions,
    #[serde(default)]
    pub expect: Expect,
    #[serde(default)]
    pub warn: Warn,
    /// CEL expressions that must all be true for a check to pass. The assertions reference lists
    /// the available variables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assert: Vec<String>,
    /// Numeric values to record from each response, keyed by name. Each is an expression such as
    /// `response.json().waiting`. For `http` and `flow` monitors.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub measure: BTreeMap<String, String>,
    /// Properties of the response that must be identical in all regions. A mismatch makes the
    /// monitor `degraded`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agree: Vec<Aspect>,
    /// Inverts the result, so that a failure counts as a success and a success as a failure.
    #[serde(default)]
    pub invert: bool,
    #[serde(default)]
    pub policy: Policy,
    /// Names of the channels to notify. If empty, the organisation's default channels are used.
    #[serde(default, deserialize_with = "slugs")]
    pub notify: Vec<String>,
    /// Names of the monitors that this monitor depends on. Its notifications are suppressed while
    /// any of them is down.
    #[serde(default, deserialize_with = "slugs", skip_serializing_if = "Vec::is_empty")]
    pub depends_on: Vec<String>,
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// A link to instructions for handling a failure. It is included in every notification.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runbook: Option<String>,
    /// Sends a `traceparent` header, so that the target's spans join the check's trace. For `http`,
    /// `flow`, `grpc` and `websocket` monitors.
    #[serde(default, skip_serializing_if = "is_default")]
    pub trace: bool,
    /// URL template for viewing a trace, such as `https://jaeger.example.com/trace/{trace_id}`.
    #[serde(
        default,
        deserialize_with = "deserialize_non_empty",
        skip_serializing_if = "Option::is_none"
    )]
    pub trace_url: Option<String>,
    #[serde(default = "default_enabled")]
    pub enabled: bool,
}

/// Fields used only by the control plane. They are stripped from the specifications sent to agents,
/// because agents reject unknown fields.
const CONTROL_PLANE_FIELDS: [&str; 5] = ["runbook", "agree", "title", "trace", "trace_url"];
/// Fields of `policy` that are used only by the control plane and are not sent to agents.
const CONTROL_PLANE_POLICY_FIELDS: [&str; 2] = ["notify_after", "failure_rate"];

/// Applies cross-field defaults and rewrites to a monitor document before it is deserialised.
pub fn normalise(document: &mut Document) {
    percentage::move_percentages(document);
    // Check domains hourly by default, because registries reject queries as frequent as the usual
    // default interval.
    document.default_to(("interval", "1h"), ("kind", "domain"));
}

/// Converts a specification's JSON to the form sent to agents.
pub fn to_agent_json(json: String) -> String {
    if !CONTROL_PLANE_FIELDS
        .iter()
        .chain(&CONTROL_PLANE_POLICY_FIELDS)
        .any(|field| json.contains(field))
    {
        return json;
    }
    let Ok(serde_json::Value::Object(mut fields)) = serde_json::from_str(&json) else {
        return json;
    };

    // Keep `agree: ["body"]`, which tells agents to report the body hashes needed for comparison
    // (see [`MonitorSpec::required_capabilities`]).
    let body = serde_json::json!("body");
    let body_comparison =
        fields.get("agree").and_then(|agree| agree.as_array()?.contains(&body).then_some(()));

    fields.retain(|name, _| !CONTROL_PLANE_FIELDS.contains(&name.as_str()));
    if let Some(serde_json::Value::Object(policy)) = fields.get_mut("policy") {
        policy.retain(|name, _| !CONTROL_PLANE_POLICY_FIELDS.contains(&name.as_str()));
    }
    if body_comparison.is_some() {
        fields.insert("agree".to_owned(), serde_json::json!([body]));
    }
    serde_json::Value::Object(fields).to_string()
}

/// The rules that determine from check results whether a monitor is up or down.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Policy {
    #[serde(deserialize_with = "deserialize_quorum")]
    pub quorum: Quorum,
    /// Number of consecutive failures after which a region is `down`.
    pub fail_after: u32,
    /// Number of consecutive successes after which a region is `up` again.
    pub recover_after: u32,
    /// Time without a result after which a region is considered to have no data. Defaults to three
    /// intervals or 90s, whichever is longer.
    pub stale_after: Option<Span>,
    /// Whether to run extra checks to confirm the monitor's status. They run after the first
    /// failure, during intermittent failures and while the monitor is down.
    pub confirm: bool,
    pub flap: Flap,
    /// Minimum incident duration before a notification is sent. Shorter incidents still count
    /// against uptime.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notify_after: Option<Span>,
    #[serde(skip_serializing_if = "is_default")]
    pub failure_rate: FailureRate,
}

impl Policy {
    /// Returns `notify_after` in milliseconds, or 0 if it is not set.
    pub fn notify_after_ms(&self) -> i64 {
        self.notify_after.map_or(0, |span| i64::try_from(span.as_millis()).unwrap_or(i64::MAX))
    }
}

/// Deserialises a trimmed string, treating an empty string as `None`.
fn deserialize_non_empty<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<String>, D::Error> {
    let line: Option<String> = trimmed(deserializer)?;
    Ok(line.filter(|line| !line.is_empty()))
}

fn deserialize_quorum<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Quorum, D::Error> {
    const ERROR_MESSAGE: &str =
        "must be `any`, `majority`, `all` or a number of regions, such as 2";
    Quorum::deserialize(deserializer).map_err(|_| D::Error::custom(ERROR_MESSAGE))
}

/// Flap detection, which treats a repeatedly recurring failure as a single incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Flap {
    /// Number of times an incident must open or resolve during the `within` window to be considered
    /// flapping. From 2 to 32, or 0 to disable.
    pub changes: u32,
    /// The flap detection window, from 1m to 24h.
    pub within: Span,
    /// How long a flapping monitor must stay healthy before its incident resolves, from 1s to 24h.
    pub settle: Span,
}

/// The number of regions that must fail for the monitor to be down.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Quorum {
    Any,
    /// More than half of the regions.
    #[default]
    Majority,
    All,
    /// A fixed number of regions, written as `{ count: 2 }`.
    Count(u32),
}

impl Quorum {
    /// Returns how many of `regions` must fail for the monitor to be down.
    ///
    /// The result is at least 1. A fixed count is not capped, so it may exceed `regions`.
    pub fn votes(self, regions: u32) -> u32 {
        let required_regions = match self {
            Self::Any => 1,
            Self::Majority => regions / 2 + 1,
            Self::All => regions,
            Self::Count(count) => count,
        };
        required_regions.max(1)
    }
}

impl MonitorSpec {
    /// Creates an HTTP monitor with default settings.
    pub fn http(name: &str, target: &str) -> Self {
        Self {
            name: name.to_owned(),
            title: None,
            kind: Kind::Http,
            target: target.to_owned(),
            interval: default_interval(),
            timeout: None,
            regions: default_regions(),
            http: Default::default(),
            tcp: Default::default(),
            icmp: Default::default(),
            dns: Default::default(),
            ntp: Default::default(),
            ssh: Default::default(),
            websocket: Default::default(),
            grpc: Default::default(),
            udp: Default::default(),
            flow: Default::default(),
            domain: Default::default(),
            heartbeat: Default::default(),
            login: Default::default(),
            tls: Default::default(),
            network: Default::default(),
            expect: Default::default(),
            warn: Default::default(),
            assert: Default::default(),
            measure: Default::default(),
            agree: Default::default(),
            invert: Default::default(),
            policy: Default::default(),
            notify: Default::default(),
            depends_on: Default::default(),
            labels: Default::default(),
            runbook: Default::default(),
            trace: false,
            trace_url: None,
            enabled: true,
        }
    }

    /// Validates the specification and returns all errors. An empty list means that it is valid.
    pub fn check(&self) -> Vec<FieldProblem> {
        check::check(self)
    }

    /// Parses and validates a specification, returning all errors on failure.
    pub fn from_json(json: &[u8]) -> Result<Self, Vec<FieldProblem>> {
        let mut document = Document::parse(json).map_err(|problem| vec![problem])?;
        normalise(&mut document);
        let draft: Draft<Self> = document.draft()?;
        let problems = draft.value.check_with(draft.problems);
        if problems.is_empty() { Ok(draft.value) } else { Err(problems) }
    }

    /// Validates the specification and appends any errors to the deserialisation errors in
    /// `problems`. Errors involving fields that failed to deserialise are omitted.
    pub fn check_with(&self, problems: Vec<FieldProblem>) -> Vec<FieldProblem> {
        let errors = self.check();
        let is_independent =
            |problem: &FieldProblem| !check::depends_on_invalid_field(&problem.field, &problems);
        let errors = errors.into_iter().filter(is_independent).collect();
        json::merge_problems(problems, errors)
    }

    /// Returns the configured timeout, or the default if none is set.
    pub fn timeout(&self) -> Span {
        self.timeout.unwrap_or_else(|| DEFAULT_TIMEOUT.min(self.interval))
    }

    /// Returns the maximum duration of a check, including token requests and flow clean-up.
    pub fn max_check_duration(&self) -> Duration {
        let has_cleanup = self.flow.steps.iter().any(|step| step.cleanup);
        let needs_grace_period = has_cleanup || self.oauth2_clients().next().is_some();
        self.timeout().0 + if needs_grace_period { CHECK_GRACE_PERIOD } else { Duration::ZERO }
    }

    /// Returns the credentials used by the monitor and its flow steps.
    pub fn credentials(&self) -> impl Iterator<Item = &Auth> {
        self.http.auth.iter().chain(self.flow.steps.iter().filter_map(|step| step.auth.as_ref()))
    }

    /// Returns the OAuth 2.0 client credentials used by the monitor and its flow steps.
    pub fn oauth2_clients(&self) -> impl Iterator<Item = &Oauth2> {
        self.credentials().filter_map(|auth| match auth {
            Auth::Oauth2(client) => Some(client),
            _ => None,
        })
    }

    /// Returns `true` if results include the time to the first byte of the body.
    pub fn measures_first_byte(&self) -> bool {
        self.http.stream || self.expect.first_byte.or(self.warn.first_byte).is_some()
    }

    /// Returns `true` if certificate verification is enabled.
    pub fn verifies_certificates(&self) -> bool {
        self.http.verify && self.tls.verify
    }

    /// Returns the maximum age of a region's latest result before the region is considered to have
    /// no data.
    pub fn stale_after(&self) -> Span {
        self.policy.stale_after.unwrap_or_else(|| Span(self.interval.0 * 3).max(MIN_STALE_AFTER))
    }

    /// Returns `true` if `other` has the same kind and target, so any region that can check one can
    /// check both.
    pub fn has_same_target(&self, other: &Self) -> bool {
        (self.kind, &self.target) == (other.kind, &other.target)
    }

    /// Returns `true` if the monitor runs in all regions.
    pub fn runs_in_all_regions(&self) -> bool {
        self.regions.iter().any(|region| region == "*")
    }
}

const DEFAULT_TIMEOUT: Span = Span::from_secs(10);
const MIN_STALE_AFTER: Span = Span::from_secs(90);

fn default_interval() -> Span {
    Span::from_secs(60)
}

fn default_regions() -> Vec<String> {
    vec!["*".to_owned()]
}

fn default_enabled() -> bool {
    true
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            quorum: Quorum::default(),
            fail_after: 2,
            recover_after: 2,
            stale_after: None,
            confirm: true,
            flap: Flap::default(),
            notify_after: None,
            failure_rate: FailureRate::default(),
        }
    }
}

impl Default for Flap {
    fn default() -> Self {
        Self { changes: 4, within: Span::from_secs(1_800), settle: Span::from_secs(600) }
    }
}
