//! Step 1 of ARCHITECTURE.md, the monitor: what people want to have checked.
//!
//! The REST API, YAML files, the console and the agents use the same schema. Unknown fields are
//! always refused, because a misspelt `timeuot` must not silently mean the default. [`crate::json`]
//! checks types, and [`MonitorSpec::check`] checks meaning. Both report every error at once.
//!
//! The fields of all monitors are here. Each kind has its own file in [`crate::probes`], which says
//! how to add one.

mod agree;
pub(crate) mod check;
mod expect;
mod failure_rate;
mod host;
mod needs;
mod options;
mod share;
mod status;
mod trace;
mod warnings;

use crate::duration::{Span, seconds, some_seconds};
use crate::json::{self, Document, Draft, trimmed};
use crate::limits::EXTRA_TIME;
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
pub(crate) use check::Problems;
pub(crate) use check::login::LoginRules;
pub use expect::{Expect, Warn};
pub use failure_rate::{FailureRate, FailureShares};
pub use needs::FEATURES;
pub(crate) use options::is_default;
pub use options::{
    Auth, AwsSigv4, Basic, DnsOptions, DnsTransport, Family, Graphql, HttpOptions, HttpVersion,
    IcmpOptions, LoginOptions, Method, NetworkOptions, Oauth2, RecordType, Security, StartTls,
    Step, TcpOptions, TlsOptions, TlsVersion,
};
pub use share::Share;
pub use status::StatusRange;
pub(crate) use status::ranges as status_ranges;
pub use trace::{sends_traceparent, trace_link};

/// A monitor as people write it. Every field but `name` and `target` has a default.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MonitorSpec {
    /// Unique in the organisation: `a-z 0-9 -`, at most 63 characters.
    #[serde(deserialize_with = "slugs")]
    pub name: String,
    /// Free text that people see in place of the name: one line of at most 120 characters.
    #[serde(default, deserialize_with = "optional_line", skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[serde(default)]
    pub kind: Kind,
    /// URL, `host:port` or name, depending on the kind.
    #[serde(alias = "url", deserialize_with = "trimmed")]
    pub target: String,
    /// 1s to 24h, or to 366d for a heartbeat. A number without a unit means seconds.
    #[serde(default = "default_interval", deserialize_with = "seconds")]
    pub interval: Span,
    /// At most the interval. The default is 10s, or the interval if that is shorter. A number
    /// without a unit means seconds.
    #[serde(default, deserialize_with = "some_seconds")]
    pub timeout: Option<Span>,
    /// Names of regions, or `["*"]`.
    #[serde(default = "every_region", deserialize_with = "slugs")]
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
    /// CEL expressions, each of which must be true. `protocol::expression` lists what they can
    /// read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assert: Vec<String>,
    /// http, flow: numbers to keep from each answer, by name. Each is an expression such as
    /// `response.json().waiting`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub measure: BTreeMap<String, String>,
    /// What every region must see alike. A difference is `degraded`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agree: Vec<Aspect>,
    /// Expects the target to fail: a failure counts as a success, and a success as a failure.
    #[serde(default)]
    pub invert: bool,
    #[serde(default)]
    pub policy: Policy,
    /// Channels by name; empty means the organisation's default channels.
    #[serde(default, deserialize_with = "slugs")]
    pub notify: Vec<String>,
    /// Monitors by name that this one needs. While one of them is down, notifications about this
    /// one are suppressed.
    #[serde(default, deserialize_with = "slugs", skip_serializing_if = "Vec::is_empty")]
    pub depends_on: Vec<String>,
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// A link that every notification shows: what to do when this monitor fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runbook: Option<String>,
    /// http, flow, grpc, websocket: sends the header `traceparent`, so that the target's spans
    /// join the trace of the check.
    #[serde(default, skip_serializing_if = "is_default")]
    pub trace: bool,
    /// The page of a trace, such as `https://jaeger.example.com/trace/{trace_id}`.
    #[serde(default, deserialize_with = "optional_line", skip_serializing_if = "Option::is_none")]
    pub trace_url: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
}

/// Fields that only the control plane reads. They are removed, because released agents refuse
/// fields that they do not know.
const NOT_FOR_AGENTS: [&str; 5] = ["runbook", "agree", "title", "trace", "trace_url"];
/// The same for the fields of `policy`.
const POLICY_NOT_FOR_AGENTS: [&str; 2] = ["notify_after", "failure_rate"];

/// Prepares the document of a monitor for reading, where one field depends on another.
pub fn normalise(document: &mut Document) {
    share::sort_shares(document);
    // Registries refuse the usual interval.
    document.default_to(("interval", "1h"), ("kind", "domain"));
}

/// Returns a specification's JSON as agents get it.
pub fn for_agents(json: String) -> String {
    if !NOT_FOR_AGENTS.iter().chain(&POLICY_NOT_FOR_AGENTS).any(|field| json.contains(field)) {
        return json;
    }
    let Ok(serde_json::Value::Object(mut fields)) = serde_json::from_str(&json) else {
        return json;
    };
    // To compare bodies, agents must report their hashes ([`MonitorSpec::needs`]).
    let body = serde_json::json!("body");
    let hashes =
        fields.get("agree").and_then(|agree| agree.as_array()?.contains(&body).then_some(()));
    fields.retain(|name, _| !NOT_FOR_AGENTS.contains(&name.as_str()));
    if let Some(serde_json::Value::Object(policy)) = fields.get_mut("policy") {
        policy.retain(|name, _| !POLICY_NOT_FOR_AGENTS.contains(&name.as_str()));
    }
    if hashes.is_some() {
        fields.insert("agree".to_owned(), serde_json::json!([body]));
    }
    serde_json::Value::Object(fields).to_string()
}

/// How observations become a verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Policy {
    #[serde(deserialize_with = "quorum")]
    pub quorum: Quorum,
    /// Failures in a row that make a region `down`.
    pub fail_after: u32,
    /// Successes in a row that make it `up` again.
    pub recover_after: u32,
    /// After this time without a result, a region has no data. The default is three intervals, at
    /// least 90 s.
    pub stale_after: Option<Span>,
    /// Whether regions make extra checks: after a first failure, while failures are scattered, and
    /// while the monitor is down.
    pub confirm: bool,
    pub flap: Flap,
    /// Nobody is notified of an incident that is shorter than this. It still counts for uptime.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notify_after: Option<Span>,
    #[serde(skip_serializing_if = "is_default")]
    pub failure_rate: FailureRate,
}

impl Policy {
    /// `notify_after` in ms, or 0.
    pub fn notify_after_ms(&self) -> i64 {
        self.notify_after.map_or(0, |span| i64::try_from(span.as_millis()).unwrap_or(i64::MAX))
    }
}

/// Reads an empty text as none.
fn optional_line<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let line: Option<String> = trimmed(deserializer)?;
    Ok(line.filter(|line| !line.is_empty()))
}

fn quorum<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Quorum, D::Error> {
    const RULE: &str = "must be `any`, `majority`, `all` or a number of regions, such as 2";
    Quorum::deserialize(deserializer).map_err(|_| D::Error::custom(RULE))
}

/// When an incident that keeps coming back is treated as one incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Flap {
    /// Openings and resolutions within `within` that make the incident flapping: 2 to 32, or 0 for
    /// never.
    pub changes: u32,
    /// 1m to 24h.
    pub within: Span,
    /// How long the monitor must then be healthy before the incident resolves; 1s to 24h.
    pub settle: Span,
}

/// How many of the monitor's regions must fail before it is down.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Quorum {
    Any,
    /// More than half.
    #[default]
    Majority,
    All,
    /// `{ count: 2 }`.
    Count(u32),
}

impl Quorum {
    /// The number of failing regions that is needed, out of `regions`: at least 1. A count is
    /// never lowered, so it may be more than `regions`.
    pub fn votes(self, regions: u32) -> u32 {
        let wanted = match self {
            Self::Any => 1,
            Self::Majority => regions / 2 + 1,
            Self::All => regions,
            Self::Count(count) => count,
        };
        wanted.max(1)
    }
}

impl MonitorSpec {
    /// A monitor of the kind `http` with all defaults.
    pub fn http(name: &str, target: &str) -> Self {
        Self {
            name: name.to_owned(),
            title: None,
            kind: Kind::Http,
            target: target.to_owned(),
            interval: default_interval(),
            timeout: None,
            regions: every_region(),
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

    /// Returns every broken rule. The specification is valid if there is none.
    pub fn check(&self) -> Vec<FieldProblem> {
        check::check(self)
    }

    /// Reads and checks JSON, and reports every error.
    pub fn from_json(json: &[u8]) -> Result<Self, Vec<FieldProblem>> {
        let mut document = Document::parse(json).map_err(|problem| vec![problem])?;
        normalise(&mut document);
        let draft: Draft<Self> = document.draft()?;
        let problems = draft.value.check_with(draft.problems);
        if problems.is_empty() { Ok(draft.value) } else { Err(problems) }
    }

    /// Adds the rules that the specification breaks to the `problems` of reading it. Omits rules
    /// about fields that could not be read.
    pub fn check_with(&self, problems: Vec<FieldProblem>) -> Vec<FieldProblem> {
        let broken = self.check();
        let rests_on_known = |problem: &FieldProblem| !check::rests_on(&problem.field, &problems);
        let broken = broken.into_iter().filter(rests_on_known).collect();
        json::joined(problems, broken)
    }

    /// The timeout, or its default.
    pub fn timeout(&self) -> Span {
        self.timeout.unwrap_or_else(|| DEFAULT_TIMEOUT.min(self.interval))
    }

    /// How long one check may take, with the wait for tokens and the clean-up of a flow.
    pub fn longest_check(&self) -> Duration {
        let cleans_up = self.flow.steps.iter().any(|step| step.cleanup);
        let has_extra = cleans_up || self.oauth2_clients().next().is_some();
        self.timeout().0 + if has_extra { EXTRA_TIME } else { Duration::ZERO }
    }

    /// The credentials of the monitor and of its steps.
    pub fn credentials(&self) -> impl Iterator<Item = &Auth> {
        self.http.auth.iter().chain(self.flow.steps.iter().filter_map(|step| step.auth.as_ref()))
    }

    /// Those of its credentials that need a token server.
    pub fn oauth2_clients(&self) -> impl Iterator<Item = &Oauth2> {
        self.credentials().filter_map(|auth| match auth {
            Auth::Oauth2(client) => Some(client),
            _ => None,
        })
    }

    /// Whether its results have the time to the first byte of the body.
    pub fn measures_first_byte(&self) -> bool {
        self.http.stream || self.expect.first_byte.or(self.warn.first_byte).is_some()
    }

    /// Whether certificates must be valid.
    pub fn verifies(&self) -> bool {
        self.http.verify && self.tls.verify
    }

    /// How old a region's newest result may be before the region has no data.
    pub fn stale_after(&self) -> Span {
        self.policy.stale_after.unwrap_or_else(|| Span(self.interval.0 * 3).max(STALE_AFTER_MIN))
    }

    /// Whether `other` checks the same target in the same way, so that a region can check both.
    pub fn has_target_of(&self, other: &Self) -> bool {
        (self.kind, &self.target) == (other.kind, &other.target)
    }

    /// Whether the monitor runs in all regions.
    pub fn every_region(&self) -> bool {
        self.regions.iter().any(|region| region == "*")
    }
}

const DEFAULT_TIMEOUT: Span = Span::from_secs(10);
const STALE_AFTER_MIN: Span = Span::from_secs(90);

fn default_interval() -> Span {
    Span::from_secs(60)
}

fn every_region() -> Vec<String> {
    vec!["*".to_owned()]
}

fn yes() -> bool {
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
