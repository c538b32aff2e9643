//! Generates comparison cases from a seed, each with one fault in one fleet.

use super::CAMPAIGN_SIZE;
use super::fleet::Fleet;
use super::kind::{Kind, generate_faults};
use crate::random::{Random, Stream};
use crate::scenario::{Scenario, ScenarioError, ScenarioFile, read};
use serde_json::json;

/// Fault-free time at the start of a case, during which all monitors are assigned and become
/// healthy.
const WARM_UP_MS: i64 = 180_000;
/// Maximum random delay between the end of the warm-up and the fault.
const MAX_START_JITTER_MS: i64 = 60_000;
/// Multiplier used to derive per-case seeds, so that consecutive base seeds don't generate the same
/// cases.
const SEED_STRIDE: u64 = 1_000_003;

/// A generated fault scenario on which the alerting systems are scored.
#[derive(Debug, Clone)]
pub struct Case {
    /// Zero-based index of the case.
    pub number: u64,
    pub kind: Kind,
    pub scenario: Scenario,
}

impl Case {
    /// Generates the case with index `number`. The seed starts at `seed` and increases by one every
    /// [`CAMPAIGN_SIZE`] cases.
    pub fn generate(seed: u64, number: u64) -> Result<Self, ScenarioError> {
        let seed = seed.wrapping_add(number / CAMPAIGN_SIZE);
        let index = number % CAMPAIGN_SIZE;
        let case_seed = seed.wrapping_mul(SEED_STRIDE).wrapping_add(index);
        let mut random = Random::new(case_seed, Stream::Scenarios);
        let kind_index = usize::try_from(index).unwrap_or(0) % Kind::ALL.len();
        let kind = Kind::ALL[kind_index];
        let fleet = Fleet::generate(&kind.shape(&mut random), &mut random);
        let start_ms = WARM_UP_MS + random.between(0, MAX_START_JITTER_MS);
        let faults = generate_faults(kind, &fleet, start_ms, &mut random);

        let file = json!({
            "name": format!("campaign-{seed}-{index}"),
            "description": kind.name(),
            // Clear the top bit, because integers in scenario files are signed.
            "seed": case_seed & i64::MAX.cast_unsigned(),
            "settle": "12m",
            "regions": fleet.region_entries,
            "monitors": fleet.monitor_entries,
            "control": { "replicas": fleet.replicas },
            "faults": faults,
        });
        let text =
            toml::to_string(&file).map_err(|error| ScenarioError::Syntax(error.to_string()))?;
        Ok(Self { number, kind, scenario: read(&text, "made-up")? })
    }

    /// Returns a copy of the scenario, with each monitor's interval and regions set by `configure`.
    pub(super) fn with_intervals(
        &self,
        configure: impl Fn(&crate::scenario::Monitor) -> ProbeConfig,
    ) -> Result<Scenario, ScenarioError> {
        let mut file: ScenarioFile = self.scenario.file.clone();
        for (entry, monitor) in file.monitors.iter_mut().zip(&self.scenario.monitors) {
            let config = configure(monitor);
            entry.insert("interval".into(), format!("{}ms", config.interval_ms).into());
            if let Some(region) = config.single_region {
                entry.insert("regions".into(), json!([region]));
                // Remove the policy that sets how many regions must fail. A single region can't
                // meet a threshold of two, and systems that probe from one location have no such
                // setting.
                entry.remove("policy");
            }
        }

        let text =
            toml::to_string(&file).map_err(|error| ScenarioError::Syntax(error.to_string()))?;
        read(&text, &self.scenario.name)
    }
}

/// The schedule on which another system probes a monitor.
#[derive(Debug, Clone)]
pub(super) struct ProbeConfig {
    pub(super) interval_ms: i64,
    /// The only region to probe from, or `None` for all regions.
    pub(super) single_region: Option<String>,
}
