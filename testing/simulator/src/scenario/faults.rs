//! Validates faults: keys must apply to the fault's kind, names must exist and numbers must be in
//! range.

use super::problems::ValidationErrors;
use super::{Component, Fault, FaultKind, Scenario, to_millis};
use crate::limits::MAX_DURATION_MS;
use hyperverge_protocol::duration::Span;
use std::collections::BTreeSet;

/// Maximum extra response time, in milliseconds. This is far longer than any timeout.
const MAX_LATENCY_MS: i64 = 3_600_000;
/// Maximum link delay, in milliseconds. Longer delays would break connections.
const MAX_LINK_DELAY_MS: i64 = 10_000;
/// Maximum clock step, in milliseconds. A run must be long enough for the clock to catch up.
pub(super) const MAX_CLOCK_STEP_MS: i64 = 86_400_000;

/// Validates all of the scenario's faults.
pub(super) fn check(scenario: &Scenario, errors: &mut ValidationErrors) {
    let names = KnownNames::new(scenario);
    for (index, fault) in scenario.faults.iter().enumerate() {
        let path = format!("faults[{index}]");
        check_keys(fault, &path, errors);
        check_times(scenario, fault, &path, errors);
        check_numbers(scenario, fault, &path, errors);
        check_names(fault, &names, &path, errors);
    }
}

/// Checks that the fault has all keys that its kind requires, and none that it doesn't support.
fn check_keys(fault: &Fault, path: &str, errors: &mut ValidationErrors) {
    let kind = fault.kind.as_str();
    for (key, is_set) in fault.optional_keys() {
        // Tolerate `replica` on all control plane faults, because the scenario generator may set
        // it.
        let is_tolerated = key == "replica" && fault.kind.component() == Component::Control;
        let message = match (key, fault.kind.component()) {
            ("agents", Component::Target) => format!("is not for `{kind}`; name regions"),
            (
                "monitors" | "hosts" | "networks",
                Component::Agent | Component::Link | Component::Control,
            ) => {
                format!("is not for `{kind}`, which is no fault of a target")
            }
            _ => format!("is not for `{kind}`"),
        };
        let is_allowed = !is_set || fault.kind.supports_key(key) || is_tolerated;
        errors.ensure(is_allowed, format!("{path}.{key}"), message);

        let is_satisfied = is_set || !fault.kind.requires_key(key);
        let message = match key {
            "for" => "must say how long it lasts".to_owned(),
            _ => format!("must be given for `{kind}`"),
        };
        errors.ensure(is_satisfied, format!("{path}.{key}"), message);
    }

    let has_targets = !fault.monitors.is_empty() || !fault.hosts.is_empty();
    errors.ensure(
        fault.kind.component() != Component::Target || has_targets || !fault.networks.is_empty(),
        format!("{path}.monitors"),
        "must name monitors (\"*\" for all), or hosts or networks beside it",
    );
}

fn check_times(scenario: &Scenario, fault: &Fault, path: &str, errors: &mut ValidationErrors) {
    let valid_duration = fault.duration.is_none_or(|span| to_millis(span) > 0);
    errors.ensure(valid_duration, format!("{path}.for"), "must be above 0");
    errors.ensure(fault.end_ms() <= scenario.duration, path, "must end before the run does");
}

fn check_numbers(scenario: &Scenario, fault: &Fault, path: &str, errors: &mut ValidationErrors) {
    let field = |name: &str| format!("{path}.{name}");
    let valid_rate = fault.failure_rate > 0.0 && fault.failure_rate <= 1.0;
    errors.ensure(valid_rate, field("share"), "must be above 0 and at most 1");
    let valid_loss = fault.loss.is_none_or(|valid_loss| valid_loss > 0.0 && valid_loss < 1.0);
    errors.ensure(valid_loss, field("loss"), "must be above 0 and below 1");

    let in_range =
        |span: Option<Span>, max: i64| span.is_none_or(|span| (1..=max).contains(&to_millis(span)));
    let spans = [
        ("latency", in_range(fault.latency, MAX_LATENCY_MS), "must be above 0 and at most 1h"),
        ("delay", in_range(fault.delay, MAX_LINK_DELAY_MS), "must be above 0 and at most 10s"),
        ("down", in_range(fault.down, MAX_DURATION_MS), "must be above 0 and at most 7d"),
        ("up", in_range(fault.up, MAX_DURATION_MS), "must be above 0 and at most 7d"),
    ];
    for (name, is_valid, message) in spans {
        errors.ensure(is_valid, field(name), message);
    }

    let valid_step =
        fault.clock_step_ms().is_some_and(|step| step != 0 && step.abs() <= MAX_CLOCK_STEP_MS);
    errors.ensure(
        fault.clock_offset.is_none() || valid_step,
        field("by"),
        "must be a duration of at most 1d and not 0, with a - in front to go back: 30s, -30s",
    );
    let valid_replica =
        fault.replica.is_none_or(|replica| (1..=scenario.control.replicas).contains(&replica));
    errors.ensure(valid_replica, field("replica"), "must be one of control.replicas, from 1");
}

/// The names that a fault can refer to.
struct KnownNames<'a> {
    monitors: BTreeSet<&'a str>,
    hosts: BTreeSet<&'a str>,
    regions: BTreeSet<&'a str>,
    providers: BTreeSet<&'a str>,
    agents: Vec<String>,
}

impl<'a> KnownNames<'a> {
    fn new(scenario: &'a Scenario) -> Self {
        let regions = &scenario.regions;
        Self {
            monitors: scenario.monitors.iter().map(|monitor| monitor.name()).collect(),
            hosts: scenario.monitors.iter().map(|monitor| monitor.host.as_str()).collect(),
            regions: regions.iter().map(|region| region.name.as_str()).collect(),
            providers: regions.iter().filter_map(|region| region.provider.as_deref()).collect(),
            agents: regions
                .iter()
                .flat_map(|region| (1..=region.agents).map(|n| format!("{}-{n}", region.name)))
                .collect(),
        }
    }
}

fn check_names(fault: &Fault, names: &KnownNames<'_>, path: &str, errors: &mut ValidationErrors) {
    let field = |name: &str| format!("{path}.{name}");
    let exact_names = fault.monitors.iter().filter(|name| !name.ends_with('*'));
    errors.ensure_known(exact_names, &names.monitors, &field("monitors"));
    errors.ensure_known(fault.hosts.iter(), &names.hosts, &field("hosts"));
    errors.ensure_known(fault.regions.iter(), &names.regions, &field("regions"));
    errors.ensure_known(fault.providers.iter(), &names.providers, &field("providers"));
    let agents: BTreeSet<&str> = names.agents.iter().map(String::as_str).collect();
    errors.ensure_known(fault.agents.iter(), &agents, &field("agents"));
}

impl FaultKind {
    /// Returns `true` if faults of this kind support `key`.
    pub(super) fn supports_key(self, key: &str) -> bool {
        match key {
            "monitors" | "hosts" | "networks" | "share" => self.component() == Component::Target,
            "regions" | "providers" => self.component() != Component::Control,
            "agents" => matches!(self.component(), Component::Agent | Component::Link),
            "for" => !self.is_instantaneous(),
            "by" => self.is_instantaneous(),
            "latency" => self == Self::Slow,
            "down" | "up" => self == Self::Flap,
            "delay" => self == Self::LinkDelay,
            "loss" => self == Self::LinkLoss,
            "reboot" => self == Self::AgentCrash,
            "replica" => matches!(self, Self::ControlCrash | Self::ControlPause),
            _ => false,
        }
    }

    /// Returns `true` if faults of this kind require `key`.
    fn requires_key(self, key: &str) -> bool {
        matches!(key, "for" | "by" | "latency" | "down" | "up" | "delay" | "loss")
            && self.supports_key(key)
    }
}

impl Fault {
    /// Returns each kind-specific key and whether it is set.
    pub(super) fn optional_keys(&self) -> [(&'static str, bool); 16] {
        [
            ("for", self.duration.is_some()),
            ("monitors", !self.monitors.is_empty()),
            ("hosts", !self.hosts.is_empty()),
            ("networks", !self.networks.is_empty()),
            ("regions", !self.regions.is_empty()),
            ("providers", !self.providers.is_empty()),
            ("agents", !self.agents.is_empty()),
            ("share", self.failure_rate < 1.0),
            ("latency", self.latency.is_some()),
            ("down", self.down.is_some()),
            ("up", self.up.is_some()),
            ("delay", self.delay.is_some()),
            ("loss", self.loss.is_some()),
            ("by", self.clock_offset.is_some()),
            ("reboot", self.reboot),
            ("replica", self.replica.is_some()),
        ]
    }
}
