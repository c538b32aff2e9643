//! Measures how soon people hear that a share of the requests fails, and how often they hear a
//! false all-clear.

use crate::command::simulate;
use crate::report::Report;
use crate::scenario::{Scenario, Unreadable, read};
use std::fmt;

/// The shares in percent, each with the goal for its median delay, ms.
const GOALS: [(u32, i64); 4] = [(10, 660_000), (20, 360_000), (33, 240_000), (50, 120_000)];
/// The fault begins after the first and within the second, s. So it meets every part of the interval.
const BEGINS_S: (u64, u64) = (240, 30);

/// The runs of one share.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Row {
    pub percent: u32,
    pub goal_ms: i64,
    pub runs: usize,
    /// Until the first notification, for the runs that have one, sorted.
    pub delays_ms: Vec<i64>,
    /// The seeds with an all-clear during the fault, or more than two alerts.
    pub noisy: Vec<u64>,
    /// The seeds that break an invariant, or lack the all-clear after the fault.
    pub broken: Vec<u64>,
}

impl Row {
    /// `None` if people hear of it in at most half of the runs.
    pub fn median_ms(&self) -> Option<i64> {
        self.delays_ms.get(self.runs / 2).copied()
    }

    pub fn meets_goals(&self) -> bool {
        self.median_ms().is_some_and(|median| median <= self.goal_ms)
            && self.noisy.len() * 10 <= self.runs
            && self.broken.is_empty()
    }

    fn add(&mut self, report: &Report) {
        let Some(fault) = report.truth.first() else { return };
        let is_end = |kind: &str| kind == "resolved";
        let during = || report.pages.iter().filter(|page| page.at_ms < fault.until_ms);
        self.runs += 1;
        self.delays_ms.extend(during().next().map(|page| page.at_ms - fault.from_ms));
        self.delays_ms.sort_unstable();
        if during().count() > 2 || during().any(|page| is_end(&page.kind)) {
            self.noisy.push(report.seed);
        }
        if !report.ok || !report.pages.last().is_some_and(|page| is_end(&page.kind)) {
            self.broken.push(report.seed);
        }
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let minutes = |ms: i64| format!("{:.1} min", ms as f64 / 60_000.0);
        let median = self.median_ms().map_or_else(|| "never".to_owned(), minutes);
        let (Self { percent, runs, noisy, broken, .. }, heard) = (self, self.delays_ms.len());
        let goal = minutes(self.goal_ms);
        write!(
            f,
            "| {percent} % | in {heard} of {runs} runs | {median} | {goal} | {} |",
            noisy.len()
        )?;
        if !self.meets_goals() {
            write!(f, " **missed**; noisy seeds {noisy:?}, broken seeds {broken:?}")?;
        }
        Ok(())
    }
}

/// The head of the table that the rows continue.
pub const HEAD: &str = "| requests that fail | somebody hears of it | median delay | goal | \
    a false all-clear, or more than two alerts |\n|---|---|---|---|---|";

/// Runs each share with the seeds from 1 to `seeds`: three regions, every 30 s, the default policy,
/// and a fault of two hours.
pub fn run(seeds: u64) -> Result<Vec<Row>, Unreadable> {
    let row = |(percent, goal_ms)| {
        let mut row = Row { percent, goal_ms, ..Row::default() };
        for seed in 1..=seeds {
            row.add(&simulate(&scenario(percent, seed)?, seed));
        }
        Ok(row)
    };
    GOALS.into_iter().map(row).collect()
}

fn scenario(percent: u32, seed: u64) -> Result<Scenario, Unreadable> {
    let (at, share) = (BEGINS_S.0 + seed % BEGINS_S.1, f64::from(percent) / 100.0);
    let text = format!(
        r#"
        settle = "20m"
        regions = ["eu-west", "us-east", "ap-south"]
        monitors = [{{ name = "shop", target = "https://shop.example.com/", interval = "30s" }}]
        faults = [{{ kind = "status", at = "{at}s", for = "2h", monitors = ["shop"], share = {share} }}]
        "#
    );
    read(&text, "partial")
}
