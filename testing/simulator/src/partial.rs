//! Measures how quickly partial failures trigger an alert, and how often they cause a false
//! recovery notification.

use crate::command::simulate;
use crate::report::Report;
use crate::scenario::{Scenario, ScenarioError, read};
use std::fmt;
use std::ops::RangeInclusive;

/// Pairs of a failure percentage and the goal for its median alert delay, in milliseconds.
const GOALS: [(u32, i64); 4] = [(10, 660_000), (20, 360_000), (33, 240_000), (50, 120_000)];
/// Earliest start of the fault and the width of its start window, in seconds. Varying the start
/// covers every phase of the check interval.
const FAULT_START_SECS: (u64, u64) = (240, 30);

/// The results of all runs with the same failure percentage.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FailureRateStats {
    pub percent: u32,
    pub goal_ms: i64,
    pub runs: usize,
    /// Sorted delays until the first notification. Runs without a notification are omitted.
    pub delays_ms: Vec<i64>,
    /// Seeds that produced a recovery notification or more than two alerts during the fault.
    pub noisy_seeds: Vec<u64>,
    /// Seeds that violated an invariant or sent no recovery notification after the fault.
    pub failed_seeds: Vec<u64>,
}

impl FailureRateStats {
    /// Returns the median alert delay, or `None` unless more than half of the runs sent an alert.
    pub fn median_ms(&self) -> Option<i64> {
        self.delays_ms.get(self.runs / 2).copied()
    }

    pub fn meets_goals(&self) -> bool {
        self.median_ms().is_some_and(|median| median <= self.goal_ms)
            && self.noisy_seeds.len() * 10 <= self.runs
            && self.failed_seeds.is_empty()
    }

    fn add(&mut self, report: &Report) {
        let Some(fault) = report.faults.first() else { return };
        let is_resolution = |kind: &str| kind == "resolved";
        let sent_during_fault =
            || report.notifications.iter().filter(|page| page.at_ms < fault.until_ms);
        self.runs += 1;
        self.delays_ms.extend(sent_during_fault().next().map(|page| page.at_ms - fault.from_ms));
        self.delays_ms.sort_unstable();
        if sent_during_fault().count() > 2
            || sent_during_fault().any(|page| is_resolution(&page.kind))
        {
            self.noisy_seeds.push(report.seed);
        }
        if !report.ok || !report.notifications.last().is_some_and(|page| is_resolution(&page.kind))
        {
            self.failed_seeds.push(report.seed);
        }
    }
}

impl fmt::Display for FailureRateStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let minutes = |ms: i64| format!("{:.1} min", ms as f64 / 60_000.0);
        let median = self.median_ms().map_or_else(|| "never".to_owned(), minutes);
        let Self { percent, runs, noisy_seeds, failed_seeds, .. } = self;
        let alerted_runs = self.delays_ms.len();
        let goal = minutes(self.goal_ms);
        write!(
            f,
            "| {percent} % | in {alerted_runs} of {runs} runs | {median} | {goal} | {} |",
            noisy_seeds.len()
        )?;
        if !self.meets_goals() {
            write!(f, " **missed**; noisy seeds {noisy_seeds:?}, broken seeds {failed_seeds:?}")?;
        }
        Ok(())
    }
}

/// Header of the Markdown results table.
pub const TABLE_HEADER: &str = "| requests that fail | somebody hears of it | median delay | goal | \
    a false all-clear, or more than two alerts |\n|---|---|---|---|---|";

/// Simulates each failure percentage with each of `seeds`.
///
/// Each run uses three regions, a 30-second interval, the default policy and a two-hour fault.
pub fn run(seeds: RangeInclusive<u64>) -> Result<Vec<FailureRateStats>, ScenarioError> {
    let row = |(percent, goal_ms)| {
        let mut row = FailureRateStats { percent, goal_ms, ..FailureRateStats::default() };
        for seed in seeds.clone() {
            row.add(&simulate(&build_scenario(percent, seed)?, seed));
        }
        Ok(row)
    };
    GOALS.into_iter().map(row).collect()
}

fn build_scenario(percent: u32, seed: u64) -> Result<Scenario, ScenarioError> {
    let at = FAULT_START_SECS.0 + seed % FAULT_START_SECS.1;
    let failure_rate = f64::from(percent) / 100.0;
    let text = format!(
        r#"
        settle = "20m"
        regions = ["eu-west", "us-east", "ap-south"]
        monitors = [{{ name = "shop", target = "https://shop.example.com/", interval = "30s" }}]
        faults = [{{ kind = "status", at = "{at}s", for = "2h", monitors = ["shop"], share = {failure_rate} }}]
        "#
    );
    read(&text, "partial")
}
