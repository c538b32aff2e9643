//! Generates comparison cases from a seed, each with one fault in one fleet.

use super::CAMPAIGN;
use super::fleet::Fleet;
use super::kind::{Kind, script};
use crate::random::{Random, Stream};
use crate::scenario::{File, Scenario, Unreadable, read};
use serde_json::json;

/// Fault-free time at the start of a case, during which all monitors are assigned and become
/// healthy.
const CALM_MS: i64 = 180_000;
/// Maximum random delay between the end of the warm-up and the fault.
const SPREAD_MS: i64 = 60_000;
/// Distance between the case seeds of consecutive campaigns.
const SEEDS: u64 = 1_000_003;

/// A generated fault scenario on which the contenders are scored.
#[derive(Debug, Clone)]
pub struct Case {
    /// Zero-based index of the case.
    pub number: u64,
    pub kind: Kind,
    pub scenario: Scenario,
}

impl Case {
    /// Generates case `number` of the campaign for `seed`. Numbers from [`CAMPAIGN_SIZE`] upwards
    /// continue with the following seeds.
    pub fn made_up(seed: u64, number: u64) -> Result<Self, Unreadable> {
        let (seed, within) = (seed.wrapping_add(number / CAMPAIGN), number % CAMPAIGN);
        let own = seed.wrapping_mul(SEEDS).wrapping_add(within);
        let mut random = Random::new(own, Stream::Scenarios);
        let turn = usize::try_from(within).unwrap_or(0) % Kind::ALL.len();
        let kind = Kind::ALL[turn];
        let fleet = Fleet::made_up(&kind.shape(&mut random), &mut random);
        let at = CALM_MS + random.between(0, SPREAD_MS);
        let faults = script(kind, &fleet, at, &mut random);

        let file = json!({
            "name": format!("campaign-{seed}-{within}"),
            "description": kind.name(),
            // Clear the top bit, because integers in scenario files are signed.
            "seed": own & i64::MAX.cast_unsigned(),
            "settle": "12m",
            "regions": fleet.region_entries,
            "monitors": fleet.monitor_entries,
            "control": { "replicas": fleet.replicas },
            "faults": faults,
        });
        let text = toml::to_string(&file).map_err(|error| Unreadable::Syntax(error.to_string()))?;
        Ok(Self { number, kind, scenario: read(&text, "made-up")? })
    }

    /// Returns a copy of the scenario, with each monitor's interval and regions set by `configure`.
    pub(super) fn with_intervals(
        &self,
        change: impl Fn(&crate::scenario::Monitor) -> Probing,
    ) -> Result<Scenario, Unreadable> {
        let mut file: File = self.scenario.file.clone();
        for (entry, monitor) in file.monitors.iter_mut().zip(&self.scenario.monitors) {
            let probing = change(monitor);
            entry.insert("interval".into(), format!("{}ms", probing.interval).into());
            if let Some(region) = probing.only_from {
                entry.insert("regions".into(), json!([region]));
                // Remove the quorum policy, since a single region can't supply two votes and
                // single-location systems have no quorum.
                entry.remove("policy");
            }
        }

        let text = toml::to_string(&file).map_err(|error| Unreadable::Syntax(error.to_string()))?;
        read(&text, &self.scenario.name)
    }
}

/// The schedule on which another system probes a monitor.
#[derive(Debug, Clone)]
pub(super) struct Probing {
    pub(super) interval: i64,
    /// The only region to probe from, or `None` for all regions.
    pub(super) only_from: Option<String>,
}
