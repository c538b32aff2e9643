//! Compares HyperVerge's alerting with other systems' rules on labelled faults.
//!
//! Each [`case`] injects one [`kind`] of fault into a `fleet` generated from a seed. Its [`label`],
//! derived from the script alone, states whether an alert is required. All `contenders` run the
//! case with the same probe budget, and [`scoring`] compares their alerts with the label. The seed
//! advances every [`CAMPAIGN_SIZE`] faults, so that random variation is visible.
//!
//! `testing/simulator/RULES.md` contains the results table and explains its columns.

pub mod case;
pub mod kind;
pub mod label;
pub mod scoring;
pub mod summary;
pub mod timeliness;

mod agents;
mod contenders;
mod fleet;
mod goals;
mod shown;
mod table;
mod table_goals;
#[cfg(test)]
mod tests;

use crate::scenario::ScenarioError;
use case::Case;
use contenders::{ContenderRun, run_competitors, run_hyperverge};
use label::Label;
use scoring::score;
use serde::Serialize;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use summary::{RuleScore, RuleSummary};

pub use goals::MissedGoal;
pub use table::render_tables;

/// Number of faults generated from each seed, divided equally among the fault kinds.
pub const CAMPAIGN_SIZE: u64 = 640;

/// The results of comparing the alerting systems over one or more seeds.
#[derive(Debug, Clone, Serialize)]
pub struct Comparison {
    /// The first seed that was run.
    pub seed: u64,
    /// Number of seeds used, including a final seed for which only some faults were run.
    pub seeds: u64,
    pub faults: u64,
    #[serde(rename = "burst_probes")]
    pub confirmation_probes: u64,
    /// Results for each alerting system when it runs its own probes, with HyperVerge first.
    #[serde(rename = "standings")]
    pub rule_summaries: Vec<RuleSummary>,
    /// Results for the other alerting systems when they are given HyperVerge's check results,
    /// including confirmation checks.
    #[serde(rename = "shown")]
    pub shared_probe_summaries: Vec<RuleSummary>,
    /// The cases in which HyperVerge missed a goal.
    #[serde(rename = "misses")]
    pub missed_goals: Vec<MissedGoal>,
}

impl Comparison {
    /// Returns `true` if HyperVerge missed a required alert, or if faulty agents caused a false
    /// alert. False alerts are excused when enough agents were faulty to look like a real outage.
    pub fn has_missed_goal(&self) -> bool {
        let hyperverge = self.rule_summaries.first();
        hyperverge.is_some_and(|rule_summary| {
            rule_summary.total.detected < rule_summary.total.alert_required
                || rule_summary.agent_fault_alerts > 0
        })
    }
}

/// A generated fault scenario, with each alerting system's score for it.
#[derive(Debug)]
struct ScoredCase {
    case: Case,
    label: Label,
    confirmation_probes: u64,
    scores: Vec<RuleScore>,
    shared_probe_scores: Vec<RuleScore>,
}

/// Selects which alerting systems take part in the comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContenderSet {
    All,
    /// Only HyperVerge, which is faster than running all contenders.
    HyperVergeOnly,
}

/// Generates `faults` fault scenarios, starting from `seed`, and scores them in parallel.
pub fn run(seed: u64, faults: u64, contenders: ContenderSet) -> Result<Comparison, ScenarioError> {
    let next_case = AtomicU64::new(0);
    let results = Mutex::new(Vec::new());
    let cores = std::thread::available_parallelism().map_or(1, usize::from);

    std::thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                loop {
                    let number = next_case.fetch_add(1, Ordering::Relaxed);
                    if number >= faults {
                        return;
                    }
                    let scored_case =
                        Case::generate(seed, number).and_then(|case| score_case(case, contenders));
                    match results.lock() {
                        Ok(mut guard) => guard.push((number, scored_case)),
                        Err(poisoned) => poisoned.into_inner().push((number, scored_case)),
                    }
                }
            });
        }
    });

    let mut results = match results.into_inner() {
        Ok(results) => results,
        Err(poisoned) => poisoned.into_inner(),
    };
    results.sort_by_key(|(number, _)| *number);
    let cases: Result<Vec<ScoredCase>, ScenarioError> =
        results.into_iter().map(|(_, result)| result).collect();
    Ok(summarise(seed, &cases?))
}

fn score_case(case: Case, contenders: ContenderSet) -> Result<ScoredCase, ScenarioError> {
    let (world, hyperverge, shared_probe_runs) = run_hyperverge(&case);
    let label = label::from_world(&world);
    let counts = world.counts;
    let scheduled_checks = counts.checks.saturating_sub(counts.confirmation_checks);
    let scheduled_fraction = summary::ratio(scheduled_checks, counts.checks).unwrap_or(1.0);

    let score_run = |contender: ContenderRun| RuleScore {
        name: contender.name,
        input_description: contender.observation_source,
        score: score(&contender.alerts, &label),
        probes: contender.probes,
    };
    let competitor_runs = match contenders {
        ContenderSet::All => run_competitors(&case, scheduled_fraction)?,
        ContenderSet::HyperVergeOnly => Vec::new(),
    };
    let scores = std::iter::once(hyperverge).chain(competitor_runs).map(score_run).collect();
    let shared_probe_scores = shared_probe_runs.into_iter().map(score_run).collect();
    Ok(ScoredCase {
        scores,
        shared_probe_scores,
        confirmation_probes: counts.confirmation_checks,
        label,
        case,
    })
}

fn summarise(seed: u64, cases: &[ScoredCase]) -> Comparison {
    Comparison {
        seed,
        seeds: (cases.len() as u64).div_ceil(CAMPAIGN_SIZE),
        faults: cases.len() as u64,
        confirmation_probes: cases.iter().map(|case| case.confirmation_probes).sum(),
        rule_summaries: summarise_rules(cases, |case| &case.scores),
        shared_probe_summaries: summarise_rules(cases, |case| &case.shared_probe_scores),
        missed_goals: cases
            .iter()
            .flat_map(|scored| {
                goals::missed_goals(scored.case.number, &scored.case, &scored.label, &scored.scores)
            })
            .collect(),
    }
}

fn summarise_rules(
    cases: &[ScoredCase],
    select_scores: impl Fn(&ScoredCase) -> &Vec<RuleScore>,
) -> Vec<RuleSummary> {
    let empty_summaries =
        cases.first().map(|case| select_scores(case).iter().map(RuleSummary::new));
    let mut summaries: Vec<RuleSummary> = empty_summaries.into_iter().flatten().collect();

    let complete_campaigns = cases.len() as u64 / CAMPAIGN_SIZE;
    for (result, number) in cases.iter().zip(0..) {
        let campaign =
            Some(number / CAMPAIGN_SIZE).filter(|campaign| *campaign < complete_campaigns);
        let campaign = campaign.and_then(|campaign| usize::try_from(campaign).ok());
        for (rule_summary, rule_score) in summaries.iter_mut().zip(select_scores(result)) {
            rule_summary.add(result.case.kind, &result.label, rule_score, campaign);
        }
    }
    summaries.iter_mut().for_each(RuleSummary::finish);
    summaries
}
