//! Generates faults in agents, their hosts and their links. These must never cause an outage alert,
//! whatever the agents report.
//!
//! In the hardest cases, enough agents are faulty to mark a monitor as down, so counting failing
//! regions can't distinguish the fault from an outage. For example:
//!
//! - Two of three regions fail almost simultaneously.
//! - A monitor needs only one or two failing regions to be down.
//! - The fleet has a single region.

use super::kind::FaultGenerator;
use serde_json::{Value, json};

/// Fault kinds that make an agent report failures for healthy targets.
const FALSE_FAILURE_KINDS: [&str; 3] = ["agent_dns", "agent_resolver", "agent_egress"];
/// Maximum delay between the first agent's fault and the second's.
const MAX_STAGGER_MS: i64 = 20_000;

impl FaultGenerator<'_> {
    /// Breaks the process, host or link in one region, leaving the other regions healthy.
    pub(super) fn single_agent(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&[
            "agent_crash",
            "agent_suspend",
            "agent_clock",
            "partition",
            "link_loss",
            "link_delay",
        ]);
        let duration_ms = self.pick_duration_ms();
        let regions = self.pick_regions(1);
        let clock_skew = format!("{}s", self.random.between(5, 3_600));
        let mut fields = json!({ "regions": regions });
        match kind {
            "agent_clock" => fields["by"] = clock_skew.into(),
            "link_loss" => fields["loss"] = 0.3.into(),
            "link_delay" => fields["delay"] = "2s".into(),
            "agent_crash" => fields["reboot"] = self.random.chance(0.5).into(),
            _ => {}
        }

        let mut fault = self.fault(kind, duration_ms, fields);
        if let (Value::Object(fault), "agent_clock") = (&mut fault, kind) {
            fault.remove("for");
        }
        vec![fault]
    }

    /// Makes agents report false failures, but in too few regions to mark a monitor as down. In a
    /// quarter of cases, a network partition also cuts off most other regions.
    pub(super) fn false_failures(mut self, kinds: &[&'static str]) -> Vec<Value> {
        let count = self.fleet.region_count();
        let max_faulty = (count / 2).max(1);
        let faulty_count =
            if self.random.chance(0.3) { self.random.between(1, max_faulty) } else { 1 };
        let kind = self.pick_kind(kinds);
        let duration_ms = self.pick_duration_ms();
        let faulty_regions = self.pick_regions(faulty_count);
        let mut faults = vec![self.fault(kind, duration_ms, json!({ "regions": faulty_regions }))];

        if self.random.chance(0.25) {
            let other_regions =
                self.fleet.region_names.iter().filter(|region| !faulty_regions.contains(region));
            let partitioned_regions: Vec<&String> = other_regions.skip(1).collect();
            if !partitioned_regions.is_empty() {
                faults.push(self.fault(
                    "partition",
                    duration_ms,
                    json!({ "regions": partitioned_regions }),
                ));
            }
        }
        faults
    }

    /// Breaks the agents in enough regions to mark a monitor as down. They fail in quick
    /// succession, with the same or different causes.
    pub(super) fn quorum_of_agents(mut self) -> Vec<Value> {
        let regions = self.pick_regions(self.fleet.faulty_regions);
        let first_start = self.start_ms;
        let mut kind = self.pick_kind(&FALSE_FAILURE_KINDS);
        let mut faults = Vec::new();
        for region in regions {
            let duration_ms = self.pick_duration_ms();
            faults.push(self.fault(kind, duration_ms, json!({ "regions": [region] })));
            self.start_ms = first_start + self.random.between(0, MAX_STAGGER_MS);
            if self.random.chance(0.5) {
                kind = self.pick_kind(&FALSE_FAILURE_KINDS);
            }
        }
        faults
    }

    /// Breaks one or all of the agents in a single-region fleet.
    pub(super) fn single_region(mut self) -> Vec<Value> {
        let kind = self.pick_kind(&FALSE_FAILURE_KINDS);
        let duration_ms = self.pick_duration_ms();
        let regions = self.pick_regions(1);
        let first_agents: Vec<String> =
            regions.iter().map(|region| format!("{region}-1")).collect();
        let selector = if self.random.chance(0.5) {
            json!({ "regions": regions })
        } else {
            json!({ "agents": first_agents })
        };
        vec![self.fault(kind, duration_ms, selector)]
    }
}
