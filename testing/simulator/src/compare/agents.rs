//! Generates faults in agents, their hosts and their links. These must never cause an outage alert,
//! whatever the agents report.
//!
//! In the hardest cases, the faulty agents form a quorum, so counting votes can't distinguish the
//! fault from an outage. Examples are two of three regions failing almost simultaneously, a quorum
//! of one or two, and a fleet with a single region.

use super::kind::Draw;
use serde_json::{Value, json};

/// Fault kinds that make an agent report failures for healthy targets.
const OWN_SIGHT: [&str; 3] = ["agent_dns", "agent_resolver", "agent_egress"];
/// Maximum delay between the first agent's fault and the second's.
const NEARLY_MS: i64 = 20_000;

impl Draw<'_> {
    /// Breaks the process, host or link in one region, leaving the other regions healthy.
    pub(super) fn single_agent(mut self) -> Vec<Value> {
        let kind = self.one(&[
            "agent_crash",
            "agent_suspend",
            "agent_clock",
            "partition",
            "link_loss",
            "link_delay",
        ]);
        let (lasts, regions) = (self.lasts(), self.regions(1));
        let by = format!("{}s", self.random.between(5, 3_600));
        let mut more = json!({ "regions": regions });
        match kind {
            "agent_clock" => more["by"] = by.into(),
            "link_loss" => more["loss"] = 0.3.into(),
            "link_delay" => more["delay"] = "2s".into(),
            "agent_crash" => more["reboot"] = self.random.chance(0.5).into(),
            _ => {}
        }

        let mut fault = self.fault(kind, lasts, more);
        if let (Value::Object(fault), "agent_clock") = (&mut fault, kind) {
            fault.remove("for");
        }
        vec![fault]
    }

    /// Makes the agents in less than a quorum of regions report false failures. In a quarter of
    /// cases, most other regions are partitioned at the same time.
    pub(super) fn own_sight(mut self, kinds: &[&'static str]) -> Vec<Value> {
        let count = self.fleet.count();
        let most = (count / 2).max(1);
        let many = if self.random.chance(0.3) { self.random.between(1, most) } else { 1 };
        let (kind, lasts, blind) = (self.one(kinds), self.lasts(), self.regions(many));
        let mut faults = vec![self.fault(kind, lasts, json!({ "regions": blind }))];

        if self.random.chance(0.25) {
            let others = self.fleet.regions.iter().filter(|region| !blind.contains(region));
            let silent: Vec<&String> = others.skip(1).collect();
            if !silent.is_empty() {
                faults.push(self.fault("partition", lasts, json!({ "regions": silent })));
            }
        }
        faults
    }

    /// Breaks the agents in a quorum of regions in quick succession, with the same or different
    /// causes.
    pub(super) fn quorum_of_agents(mut self) -> Vec<Value> {
        let (regions, begin) = (self.regions(self.fleet.blinded), self.at);
        let mut kind = self.one(&OWN_SIGHT);
        let mut faults = Vec::new();
        for region in regions {
            let lasts = self.lasts();
            faults.push(self.fault(kind, lasts, json!({ "regions": [region] })));
            self.at = begin + self.random.between(0, NEARLY_MS);
            if self.random.chance(0.5) {
                kind = self.one(&OWN_SIGHT);
            }
        }
        faults
    }

    /// Breaks one or all of the agents in a single-region fleet.
    pub(super) fn lone_region(mut self) -> Vec<Value> {
        let (kind, lasts, regions) = (self.one(&OWN_SIGHT), self.lasts(), self.regions(1));
        let first: Vec<String> = regions.iter().map(|region| format!("{region}-1")).collect();
        let whom = if self.random.chance(0.5) {
            json!({ "regions": regions })
        } else {
            json!({ "agents": first })
        };
        vec![self.fault(kind, lasts, whom)]
    }
}
