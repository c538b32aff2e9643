//! Shrinks a failing scenario to a minimal reproduction.

use crate::command::simulate;
use crate::scenario::{File, Scenario, read};

/// Maximum number of simulations to run while shrinking a scenario.
const RUNS: usize = 60;

/// Returns the smallest scenario found that violates the same invariant.
pub fn shrink(scenario: &Scenario, seed: u64) -> Scenario {
    let Some(broken) = breaks(scenario, seed) else { return scenario.clone() };
    let mut smallest = scenario.clone();
    let mut runs = 0;
    loop {
        let smaller = candidates(&smallest.file).into_iter().find_map(|file| {
            runs += 1;
            let text = toml::to_string(&file).ok()?;
            let scenario = read(&text, &smallest.name).ok()?;
            (runs <= RUNS && breaks(&scenario, seed).as_ref() == Some(&broken)).then_some(scenario)
        });
        match smaller {
            Some(smaller) if runs <= RUNS => smallest = smaller,
            _ => return smallest,
        }
    }
}

/// Returns the scenario's first violation, with numbers and generated names removed.
fn breaks(scenario: &Scenario, seed: u64) -> Option<String> {
    let first = simulate(scenario, seed).violations.into_iter().next()?;
    let words = first.split_whitespace();
    let plain = |word: &&str| !word.contains(|c: char| c.is_ascii_digit());
    Some(words.filter(plain).collect::<Vec<_>>().join(" "))
}

/// Returns every variant of `file` with one fault, change or monitor removed, or with a single
/// replica.
fn candidates(file: &File) -> Vec<File> {
    let mut smaller = Vec::new();
    for index in 0..file.faults.len() {
        let mut file = file.clone();
        file.faults.remove(index);
        smaller.push(file);
    }
    for index in 0..file.changes.len() {
        let mut file = file.clone();
        file.changes.remove(index);
        smaller.push(file);
    }
    for index in 0..file.monitors.len() {
        let mut file = file.clone();
        file.monitors.remove(index);
        smaller.push(file);
    }
    if file.control.replicas > 1 {
        let mut file = file.clone();
        file.control.replicas = 1;
        smaller.push(file);
    }
    smaller
}
