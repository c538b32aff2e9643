//! Shrinks a failing scenario to a minimal reproduction.

use crate::campaign::Mode;
use crate::scenario::{Scenario, ScenarioFile, read};

/// Maximum number of simulations to run while shrinking a scenario.
const MAX_RUNS: usize = 60;

/// Returns the smallest scenario found that violates the same invariant.
pub fn shrink(mode: Mode, scenario: &Scenario, seed: u64) -> Scenario {
    let Some(violation) = violation_signature(mode, scenario, seed) else {
        return scenario.clone();
    };
    let mut smallest = scenario.clone();
    let mut runs = 0;
    loop {
        let smaller_scenario = candidates(&smallest.file).into_iter().find_map(|file| {
            runs += 1;
            let text = toml::to_string(&file).ok()?;
            let scenario = read(&text, &smallest.name).ok()?;
            (runs <= MAX_RUNS
                && violation_signature(mode, &scenario, seed).as_ref() == Some(&violation))
            .then_some(scenario)
        });
        match smaller_scenario {
            Some(smaller) if runs <= MAX_RUNS => smallest = smaller,
            _ => return smallest,
        }
    }
}

/// Returns the scenario's first violation, with numbers and generated names removed.
fn violation_signature(mode: Mode, scenario: &Scenario, seed: u64) -> Option<String> {
    let first_violation = mode.simulate(scenario, seed).violations.into_iter().next()?;
    let words = first_violation.split_whitespace();
    let has_no_digits = |word: &&str| !word.contains(|c: char| c.is_ascii_digit());
    Some(words.filter(has_no_digits).collect::<Vec<_>>().join(" "))
}

/// Returns every variant of `file` with one fault, change, acknowledgement or monitor removed, or
/// with a single replica.
fn candidates(file: &ScenarioFile) -> Vec<ScenarioFile> {
    let mut variants = Vec::new();
    for index in 0..file.faults.len() {
        let mut file = file.clone();
        file.faults.remove(index);
        variants.push(file);
    }
    for index in 0..file.changes.len() {
        let mut file = file.clone();
        file.changes.remove(index);
        variants.push(file);
    }
    for index in 0..file.acknowledgements.len() {
        let mut file = file.clone();
        file.acknowledgements.remove(index);
        variants.push(file);
    }
    for index in 0..file.monitors.len() {
        let mut file = file.clone();
        file.monitors.remove(index);
        variants.push(file);
    }
    if file.control.replicas > 1 {
        let mut file = file.clone();
        file.control.replicas = 1;
        variants.push(file);
    }
    variants
}
