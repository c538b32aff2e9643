//! Fault definitions, which specify the kind, targets and timing of each injected fault.

use super::to_millis;
use hyperverge_protocol::duration::Span;
use serde::{Deserialize, Serialize};

/// The kind of fault to inject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// The target refuses connections.
    Refuse,
    /// The target never responds, so every check times out.
    Hang,
    /// The target resets the connection during the response.
    Reset,
    /// The target returns HTTP 500.
    #[serde(rename = "status")]
    ServerError,
    /// Every response is delayed by `latency`.
    Slow,
    /// The target's certificate has expired. Only affects monitors that use TLS.
    #[serde(rename = "certificate")]
    ExpiredCertificate,
    /// The target's DNS name no longer exists.
    #[serde(rename = "name")]
    NxDomain,
    /// The target alternates between refusing connections for `down` and being healthy for `up`.
    Flap,
    /// The agents' DNS resolvers return SERVFAIL for every name.
    AgentDns,
    /// The agents' DNS resolvers don't respond, which the agents recognise as a local fault.
    AgentResolver,
    /// All outbound traffic from the agents is blocked, except to the control plane.
    AgentEgress,
    /// The agents crash, and restart when the fault ends. With `reboot`, their hosts restart too.
    AgentCrash,
    /// The agents' hosts are suspended.
    AgentSuspend,
    /// The agents' wall clocks jump by the offset given in `by`.
    AgentClock,
    /// All traffic between the agents and the control plane is dropped.
    Partition,
    /// Messages between the agents and the control plane are delayed by `delay`.
    LinkDelay,
    /// The fraction of the agents' packets given by `loss` is dropped.
    LinkLoss,
    /// One or all replicas crash, and restart when the fault ends.
    ControlCrash,
    /// One or all replicas are paused.
    ControlPause,
    /// The database is unavailable.
    Database,
    /// The database clock jumps by the offset given in `by`.
    ControlClock,
}

/// The part of the system that a fault affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Component {
    Target,
    Agent,
    Link,
    Control,
}

impl FaultKind {
    /// Returns the part of the system that this fault affects.
    pub fn component(self) -> Component {
        match self {
            Self::Refuse | Self::Hang | Self::Reset | Self::ServerError | Self::Slow => {
                Component::Target
            }
            Self::ExpiredCertificate | Self::NxDomain | Self::Flap => Component::Target,
            Self::AgentDns | Self::AgentResolver | Self::AgentEgress => Component::Agent,
            Self::AgentCrash | Self::AgentSuspend | Self::AgentClock => Component::Agent,
            Self::Partition | Self::LinkDelay | Self::LinkLoss => Component::Link,
            Self::ControlCrash | Self::ControlPause | Self::Database | Self::ControlClock => {
                Component::Control
            }
        }
    }

    /// Returns `true` if the fault is a single event with no duration.
    pub fn is_instantaneous(self) -> bool {
        matches!(self, Self::AgentClock | Self::ControlClock)
    }

    /// Returns the name used in scenario files.
    pub fn as_str(self) -> String {
        match serde_json::to_value(self) {
            Ok(serde_json::Value::String(name)) => name,
            _ => String::new(),
        }
    }
}

/// A fault as specified in a scenario file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    pub kind: FaultKind,
    /// Start time of the fault, relative to the start of the run.
    pub at: Span,
    #[serde(rename = "for", default, skip_serializing_if = "Option::is_none")]
    pub duration: Option<Span>,
    /// Names of the affected monitors. A trailing `*` matches any suffix.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub monitors: Vec<String>,
    /// Host names of the affected targets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// IP addresses of the affected targets, or prefixes such as `192.0.2.`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub networks: Vec<String>,
    /// The regions that observe a target fault, or whose agents are affected. Empty means all
    /// regions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub regions: Vec<String>,
    /// Network providers whose regions are affected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub providers: Vec<String>,
    /// Names of the affected agents.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agents: Vec<String>,
    /// Fraction of requests affected. Must be greater than 0 and at most 1.
    #[serde(default = "default_failure_rate", skip_serializing_if = "is_default_failure_rate")]
    #[serde(rename = "share")]
    pub failure_rate: f64,
    /// Extra response time, for `slow` faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Span>,
    /// Length of each failing phase, for `flap` faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub down: Option<Span>,
    /// Length of each healthy phase, for `flap` faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub up: Option<Span>,
    /// Extra message delay, for `link_delay` faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<Span>,
    /// Fraction of packets dropped, for `link_loss` faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<f64>,
    /// The offset for clock faults, such as `30s` or `-30s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "by")]
    pub clock_offset: Option<String>,
    /// One-based number of the affected replica, or `None` for all replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replica: Option<u32>,
    /// Whether an `agent_crash` fault reboots the whole host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reboot: bool,
}

impl Fault {
    /// Creates a fault with no selectors or parameters.
    pub fn new(kind: FaultKind, at: Span) -> Self {
        Self {
            kind,
            at,
            duration: None,
            monitors: Vec::new(),
            hosts: Vec::new(),
            networks: Vec::new(),
            regions: Vec::new(),
            providers: Vec::new(),
            agents: Vec::new(),
            failure_rate: default_failure_rate(),
            latency: None,
            down: None,
            up: None,
            delay: None,
            loss: None,
            clock_offset: None,
            replica: None,
            reboot: false,
        }
    }

    /// Returns the start time in milliseconds.
    pub fn start_ms(&self) -> i64 {
        to_millis(self.at)
    }

    /// Returns the end time in milliseconds.
    pub fn end_ms(&self) -> i64 {
        self.start_ms().saturating_add(self.duration.map_or(0, to_millis))
    }

    /// Returns `true` if the fault is active `at` milliseconds into the run.
    pub fn is_active(&self, at: i64) -> bool {
        (self.start_ms()..self.end_ms()).contains(&at)
    }

    /// Returns the signed offset of a clock fault, in milliseconds.
    pub fn clock_step_ms(&self) -> Option<i64> {
        let text = self.clock_offset.as_deref()?;
        match text.strip_prefix('-') {
            Some(magnitude) => magnitude.parse::<Span>().ok().map(|span| -to_millis(span)),
            None => text.parse::<Span>().ok().map(to_millis),
        }
    }
}

fn default_failure_rate() -> f64 {
    1.0
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands over a reference")]
fn is_default_failure_rate(rate: &f64) -> bool {
    *rate >= 1.0
}
