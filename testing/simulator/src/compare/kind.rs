//! The kinds of fault in the comparison, whose parameters are drawn from a seed.
//!
//! A kind only defines the fault script. `label.rs` derives from that script whether an alert is
//! required. Agent faults are generated in `agents.rs`.
//!
//! To add a kind, add a variant, list it in [`Kind::ALL`], and give it a name and a script. Also
//! specify a fleet shape if the default doesn't fit.

use super::fleet::{Fleet, FleetShape, PROVIDER_NETWORK};
use crate::random::Random;
use serde_json::{Map, Value, json};

/// A category of generated fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    GlobalFastFailure,
    GlobalHanging,
    Regional,
    Provider,
    SingleAgent,
    AgentDns,
    AgentEgress,
    TwoAgents,
    SmallQuorum,
    SingleRegion,
    Slow,
    Flapping,
    Certificate,
    PartialOutage,
    ControlPlane,
    BriefOutage,
}

impl Kind {
    /// All fault kinds, in the order that cases cycle through them.
    pub const ALL: [Self; 16] = [
        Self::GlobalFastFailure,
        Self::GlobalHanging,
        Self::Regional,
        Self::Provider,
        Self::SingleAgent,
        Self::AgentDns,
        Self::AgentEgress,
        Self::TwoAgents,
        Self::SmallQuorum,
        Self::SingleRegion,
        Self::Slow,
        Self::Flapping,
        Self::Certificate,
        Self::PartialOutage,
        Self::ControlPlane,
        Self::BriefOutage,
    ];

    /// Returns the name shown in result tables.
    pub fn name(self) -> &'static str {
        match self {
            Self::GlobalFastFailure => "global, fails at once",
            Self::GlobalHanging => "global, hangs",
            Self::Regional => "regional",
            Self::Provider => "one provider",
            Self::SingleAgent => "single agent",
            Self::AgentDns => "agent's DNS",
            Self::AgentEgress => "agent's egress",
            Self::TwoAgents => "two agents of three",
            Self::SmallQuorum => "agents, quorum of 1 or 2",
            Self::SingleRegion => "the only region's agent",
            Self::Slow => "slow",
            Self::Flapping => "flapping",
            Self::Certificate => "certificate",
            Self::PartialOutage => "partial",
            Self::ControlPlane => "control plane lost",
            Self::BriefOutage => "blip",
        }
    }

    /// Returns `true` if the fault is in an agent, its host or its network.
    pub fn is_agent_fault(self) -> bool {
        matches!(self, Self::SingleAgent | Self::AgentDns | Self::AgentEgress)
            || self.affects_agent_quorum()
    }

    /// Returns `true` if the fault breaks enough agents for their false failures to mark a monitor
    /// as down.
    pub fn affects_agent_quorum(self) -> bool {
        matches!(self, Self::TwoAgents | Self::SmallQuorum | Self::SingleRegion)
    }

    /// Returns the fleet shape that this kind of fault requires.
    pub(super) fn shape(self, random: &mut Random) -> FleetShape {
        match self {
            Self::TwoAgents => {
                FleetShape { region_range: (3, 3), quorum: json!("majority"), faulty_regions: 2 }
            }
            Self::SmallQuorum if random.chance(0.5) => {
                FleetShape { region_range: (3, 5), quorum: json!("any"), faulty_regions: 1 }
            }
            Self::SmallQuorum => FleetShape {
                region_range: (3, 5),
                quorum: json!({ "count": 2 }),
                faulty_regions: 2,
            },
            Self::SingleRegion => {
                FleetShape { region_range: (1, 1), quorum: json!("majority"), faulty_regions: 1 }
            }
            _ => FleetShape::default(),
        }
    }
}

/// Generates the scenario entries for a fault of `kind` in `fleet`, starting at `start_ms`.
pub(super) fn generate_faults(
    kind: Kind,
    fleet: &Fleet,
    start_ms: i64,
    random: &mut Random,
) -> Vec<Value> {
    let generator = FaultGenerator { fleet, start_ms, random };
    match kind {
        Kind::GlobalFastFailure => generator.global_fast_failure(),
        Kind::GlobalHanging => generator.global_hanging(),
        Kind::Regional => generator.regional(),
        Kind::Provider => generator.provider(),
        Kind::SingleAgent => generator.single_agent(),
        Kind::AgentDns => generator.false_failures(&["agent_dns", "agent_resolver"]),
        Kind::AgentEgress => generator.false_failures(&["agent_egress"]),
        Kind::TwoAgents | Kind::SmallQuorum => generator.quorum_of_agents(),
        Kind::SingleRegion => generator.single_region(),
        Kind::Slow => generator.slow(),
        Kind::Flapping => generator.flapping(),
        Kind::Certificate => generator.certificate(),
        Kind::PartialOutage => generator.partial(),
        Kind::ControlPlane => generator.control_plane(),
        Kind::BriefOutage => generator.blip(),
    }
}

const IMMEDIATE_FAILURE_KINDS: [&str; 4] = ["refuse", "reset", "status", "name"];

/// Generates random faults for a fleet.
pub(super) struct FaultGenerator<'a> {
    pub(super) fleet: &'a Fleet,
    /// When the fault starts, relative to the start of the run.
    pub(super) start_ms: i64,
    pub(super) random: &'a mut Random,
}

impl FaultGenerator<'_> {
    /// Builds a fault entry with the given duration and extra fields.
    pub(super) fn fault(&self, kind: &str, duration_ms: i64, extra_fields: Value) -> Value {
        let mut fault = Map::new();
        fault.insert("kind".to_owned(), kind.into());
        fault.insert("at".to_owned(), format!("{}ms", self.start_ms).into());
        fault.insert("for".to_owned(), format!("{duration_ms}ms").into());
        if let Value::Object(fields) = extra_fields {
            fault.extend(fields);
        }
        Value::Object(fault)
    }

    pub(super) fn pick_kind(&mut self, kinds: &[&'static str]) -> &'static str {
        self.random.choose(kinds).copied().unwrap_or("refuse")
    }

    /// Picks a duration between five seconds and ten minutes, with short, medium and long faults
    /// equally likely.
    pub(super) fn pick_duration_ms(&mut self) -> i64 {
        let (min, max) = [(5_000, 60_000), (60_000, 240_000), (240_000, 600_000)]
            [usize::try_from(self.random.between(0, 2)).unwrap_or(0)];
        self.random.between(min, max)
    }

    fn pick_monitors(&mut self, max_count: i64) -> Vec<String> {
        let count = self.random.between(1, max_count);
        let mut remaining = self.fleet.monitor_names.clone();
        let mut picked = Vec::new();
        for _ in 0..count {
            let Some(name) = self.random.choose(&remaining).cloned() else { break };
            remaining.retain(|other| *other != name);
            picked.push(name);
        }
        picked
    }

    pub(super) fn pick_regions(&mut self, count: i64) -> Vec<String> {
        let mut remaining = self.fleet.region_names.clone();
        let mut picked = Vec::new();
        for _ in 0..count {
            let Some(name) = self.random.choose(&remaining).cloned() else { break };
            remaining.retain(|other| *other != name);
            picked.push(name);
        }
        picked
    }

    fn global_fast_failure(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&IMMEDIATE_FAILURE_KINDS);
        let duration_ms = self.pick_duration_ms();
        let monitors = self.pick_monitors(1);
        vec![self.fault(kind, duration_ms, json!({ "monitors": monitors }))]
    }

    fn global_hanging(mut self) -> Vec<Value> {
        let duration_ms = self.pick_duration_ms();
        let monitors = self.pick_monitors(1);
        vec![self.fault("hang", duration_ms, json!({ "monitors": monitors }))]
    }

    /// Breaks a target in at least one region, but not in all of them.
    fn regional(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&["refuse", "reset", "status", "hang"]);
        let region_count = self.random.between(1, self.fleet.region_count() - 1);
        let duration_ms = self.pick_duration_ms();
        let regions = self.pick_regions(region_count);
        let monitors = self.pick_monitors(1);
        vec![self.fault(kind, duration_ms, json!({ "monitors": monitors, "regions": regions }))]
    }

    /// Breaks the provider network that several targets share.
    fn provider(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&["refuse", "hang", "reset"]);
        let duration_ms = self.pick_duration_ms();
        vec![self.fault(kind, duration_ms, json!({ "networks": [PROVIDER_NETWORK] }))]
    }

    /// Slows a target enough to degrade its checks, fail them or exceed their timeout.
    fn slow(mut self) -> Vec<Value> {
        let (min, max) = [(1_200, 2_400), (1_200, 2_400), (3_500, 4_500), (12_000, 20_000)]
            [usize::try_from(self.random.between(0, 3)).unwrap_or(0)];
        let latency = format!("{}ms", self.random.between(min, max));
        let duration_ms = self.pick_duration_ms();
        let monitors = self.pick_monitors(1);
        vec![self.fault("slow", duration_ms, json!({ "monitors": monitors, "latency": latency }))]
    }

    fn flapping(mut self) -> Vec<Value> {
        let down_duration = format!("{}ms", self.random.between(5_000, 120_000));
        let up_duration = format!("{}ms", self.random.between(5_000, 120_000));
        let duration_ms = self.random.between(240_000, 900_000);
        let monitors = self.pick_monitors(1);
        vec![self.fault(
            "flap",
            duration_ms,
            json!({ "monitors": monitors, "down": down_duration, "up": up_duration }),
        )]
    }

    fn certificate(mut self) -> Vec<Value> {
        let duration_ms = self.pick_duration_ms();
        let monitors = self.pick_monitors(1);
        vec![self.fault("certificate", duration_ms, json!({ "monitors": monitors }))]
    }

    /// Makes a percentage of a target's requests fail.
    fn partial(mut self) -> Vec<Value> {
        let (min, max) =
            [(1, 5), (10, 60), (75, 95)][usize::try_from(self.random.between(0, 2)).unwrap_or(0)];
        let failure_rate =
            f64::from(i32::try_from(self.random.between(min, max)).unwrap_or(1)) / 100.0;
        let duration_ms = self.random.between(300_000, 900_000);
        let kind = self.pick_kind(&["status", "reset"]);
        let monitors = self.pick_monitors(1);
        vec![self.fault(kind, duration_ms, json!({ "monitors": monitors, "share": failure_rate }))]
    }

    /// Pauses or restarts the control plane, or cuts off its database or agent links. In a quarter
    /// of cases, a target also goes down during the fault.
    fn control_plane(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&["control_crash", "control_pause", "database", "partition"]);
        let duration_ms = self.random.between(3_000, 240_000);
        let mut faults = vec![self.fault(kind, duration_ms, json!({}))];
        if self.random.chance(0.25) {
            self.start_ms += self.random.between(0, duration_ms);
            let outage_ms = duration_ms + self.pick_duration_ms();
            let monitors = self.pick_monitors(1);
            faults.push(self.fault("refuse", outage_ms, json!({ "monitors": monitors })));
        }
        faults
    }

    /// Breaks targets very briefly in all regions, or for up to 40 seconds in one region.
    fn blip(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&IMMEDIATE_FAILURE_KINDS);
        let monitors = self.pick_monitors(3);
        if self.random.chance(0.5) {
            let duration_ms = self.random.between(300, 3_000);
            return vec![self.fault(kind, duration_ms, json!({ "monitors": monitors }))];
        }
        let duration_ms = self.random.between(3_000, 40_000);
        let regions = self.pick_regions(1);
        vec![self.fault(kind, duration_ms, json!({ "monitors": monitors, "regions": regions }))]
    }
}
