//! The scenario file format, as documented in `testing/simulator/README.md`.
//!
//! [`read()`](read::read) parses a file into a [`Scenario`], or returns all validation errors at
//! once, each with its field and rule. For handwritten files, [`read_strict()`](read::read_strict)
//! also rejects settings that have no effect, because they are probably mistakes.
//!
//! To add a kind of fault, add a variant to [`FaultKind`] and its keys to `faults.rs`. Implement it
//! in `world/truth.rs` (target faults) or `world/faults.rs` (infrastructure faults), and add an
//! example to `testing/simulator/scenarios`.

mod changes;
mod check;
mod expect;
mod fault;
mod faults;
mod problems;
mod read;
mod settle_time;
mod simulated;
mod unused_settings;

use hyperverge_control_core::notification::route::Route;
use hyperverge_control_core::notification::suppression::Matchers;
use hyperverge_control_core::overload::OverloadLimits;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::net::IpAddr;

pub use changes::{Change, ChangeEntry};
pub use expect::{Expectations, ExpectedCount};
pub use fault::{Component, Fault, FaultKind};
pub use read::{ScenarioError, read, read_strict};

/// The contents of a scenario file, before validation.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScenarioFile {
    /// Display name of the scenario. Defaults to the file name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    #[serde(default = "default_seed")]
    pub seed: u64,
    /// Length of the run. By default, the run lasts until the end of the last fault plus the
    /// recovery period (`settle`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration: Option<Span>,
    /// Time after the last fault by which the system must have fully recovered. Defaults to 15
    /// minutes, or longer if the monitors' policies require it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settle: Option<Span>,
    /// The regions, each given as a name or as a table of settings.
    pub regions: Vec<RegionEntry>,
    /// Monitors in the format of `POST /monitors`, plus a few simulator-specific keys.
    pub monitors: Vec<Map<String, Value>>,
    /// Channels that monitors and routes can refer to. The first is the organisation's default.
    #[serde(default = "default_channels")]
    pub channels: Vec<String>,
    #[serde(default)]
    pub control: ControlConfig,
    /// Routes in the format of `POST /routes`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routes: Vec<Route>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silences: Vec<SuppressionEntry>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub maintenance_windows: Vec<SuppressionEntry>,
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// Changes made to monitors during the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ChangeEntry>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub acknowledgements: Vec<Acknowledgement>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expect: Option<Expectations>,
}

/// A silence or a maintenance window.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SuppressionEntry {
    /// The reason for the suppression.
    #[serde(default = "default_name")]
    pub name: String,
    pub matchers: Matchers,
    pub at: Span,
    #[serde(rename = "for")]
    pub duration: Span,
}

/// A recipient acknowledges every alert that their channel holds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Acknowledgement {
    pub at: Span,
    pub channel: String,
    /// Whether an editor acknowledges each alert's whole group, rather than using its link.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub whole_group: bool,
    /// Whether the recipient silences each alert's incident for the rest of the run instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub silence: bool,
}

/// A region, given as a name or as a table of settings.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(untagged, expecting = "must be a name, or a table with a name")]
pub enum RegionEntry {
    Name(String),
    Full(Map<String, Value>),
}

/// The configuration of a region and its agents.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Region {
    pub name: String,
    /// Number of agents. Agents are named after their region, for example `eu-west-1`.
    #[serde(default = "default_agent_count")]
    pub agents: u32,
    /// The region's network provider, which faults can use to select regions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider: Option<String>,
    /// One-way latency between the region's agents and the control plane.
    #[serde(default = "default_delay")]
    pub delay: Span,
    /// Packet loss rate between the agents and the control plane, in the range `0.0..1.0`.
    #[serde(default)]
    pub loss: f64,
    /// If set, the region's agents send fallback alerts about all monitors after this delay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback_after: Option<Span>,
}

/// Settings for the simulated control plane.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ControlConfig {
    /// Number of replicas sharing the database, from 1 to 5.
    pub replicas: u32,
    /// How long a new incident's notification is delayed so that related incidents can be grouped
    /// with it.
    pub group_wait: Span,
    /// Maximum duration of a transaction. Each takes a random time between 1 ms and this value.
    #[serde(rename = "transaction")]
    pub max_transaction_time: Span,
    /// Number of monitors evaluated together that makes an outage large.
    pub large_outage_monitors: usize,
    /// Number of failing monitor-region pairs above which a large outage is huge.
    pub huge_outage_pairs: i64,
    /// Maximum number of incidents per deferred transaction when a notification plan is split.
    pub incidents_per_batch: usize,
}

impl Default for ControlConfig {
    fn default() -> Self {
        Self {
            replicas: 1,
            group_wait: Span::from_secs(5),
            max_transaction_time: Span::from_millis(10),
            large_outage_monitors: OverloadLimits::DEFAULT.large_outage_monitors,
            huge_outage_pairs: OverloadLimits::DEFAULT.huge_outage_pairs,
            incidents_per_batch: OverloadLimits::DEFAULT.incidents_per_batch,
        }
    }
}

/// A monitor and the properties of its simulated target.
#[derive(Debug, Clone, PartialEq)]
pub struct Monitor {
    pub spec: MonitorSpec,
    /// The host part of the target.
    pub host: String,
    /// The IP address that the host resolves to.
    pub address: String,
    /// Identifies the target's TLS certificate, which several monitors can share.
    pub certificate: String,
    /// Zero-based index of the monitor's entry in the file.
    pub entry_index: usize,
}

impl Monitor {
    /// Returns the monitor's name.
    pub fn name(&self) -> &str {
        &self.spec.name
    }

    /// Returns the path of the monitor's entry, for use in error messages.
    fn field_path(&self) -> String {
        format!("monitors[{}]", self.entry_index)
    }

    /// Returns `true` if checks perform a TLS handshake.
    pub fn uses_tls(&self) -> bool {
        self.spec.kind == Kind::Tls || self.spec.target.starts_with("https://")
    }

    /// Returns `true` if the host is a DNS name rather than an IP address.
    pub fn needs_dns_lookup(&self) -> bool {
        self.host.parse::<IpAddr>().is_err()
    }
}

/// A validated scenario, ready to run.
#[derive(Debug, Clone)]
pub struct Scenario {
    pub name: String,
    pub description: String,
    pub seed: u64,
    /// Length of the run, in milliseconds.
    pub duration: i64,
    /// Time allowed for the system to recover after the last fault, in milliseconds.
    pub settle_ms: i64,
    pub regions: Vec<Region>,
    pub monitors: Vec<Monitor>,
    pub channels: Vec<String>,
    pub control: ControlConfig,
    pub routes: Vec<Route>,
    pub silences: Vec<SuppressionEntry>,
    pub maintenance_windows: Vec<SuppressionEntry>,
    pub faults: Vec<Fault>,
    /// Monitor changes in chronological order.
    pub changes: Vec<Change>,
    pub acknowledgements: Vec<Acknowledgement>,
    pub expect: Option<Expectations>,
    /// The file that the scenario was parsed from.
    pub file: ScenarioFile,
}

impl Scenario {
    /// Serialises the scenario as TOML. Generated settings that have no effect are omitted, so that
    /// the output passes strict validation.
    pub fn to_toml(&self) -> String {
        toml::to_string(&unused_settings::strip_unused(self)).unwrap_or_default()
    }

    /// Returns all silences and maintenance windows with their field paths.
    fn suppressions(&self) -> impl Iterator<Item = (String, &SuppressionEntry)> {
        let silences = self.silences.iter().enumerate();
        let windows = self.maintenance_windows.iter().enumerate();
        let silences = silences.map(|(index, entry)| (format!("silences[{index}]"), entry));
        silences
            .chain(windows.map(|(index, entry)| (format!("maintenance_windows[{index}]"), entry)))
    }

    /// Returns the time, in milliseconds, by which all faults have ended and all changes have been
    /// made.
    pub fn last_disruption_at(&self) -> i64 {
        last_disruption_at(&self.file)
    }
}

fn last_disruption_at(file: &ScenarioFile) -> i64 {
    let faults = file.faults.iter().map(Fault::end_ms);
    faults.chain(file.changes.iter().map(|change| to_millis(change.at))).max().unwrap_or(0)
}

/// Converts a span to whole milliseconds.
pub fn to_millis(span: Span) -> i64 {
    i64::try_from(span.as_millis()).unwrap_or(i64::MAX)
}

fn default_name() -> String {
    "unnamed".to_owned()
}

fn default_seed() -> u64 {
    1
}

fn default_agent_count() -> u32 {
    1
}

fn default_delay() -> Span {
    Span::from_millis(20)
}

fn default_channels() -> Vec<String> {
    vec!["default".to_owned()]
}
