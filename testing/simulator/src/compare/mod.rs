//! Compares HyperVerge's alerting with other systems' rules on labelled faults.
//!
//! Each [`case`] injects one [`kind`] of fault into a `fleet` generated from a seed. Its [`label`],
//! derived from the script alone, states whether an alert is required. All `contenders` run the
//! case with the same probe budget, and [`scoring`] compares their alerts with the label. The seed
//! advances every [`CAMPAIGN_SIZE`] faults, so that random variation is visible.
//!
//! `testing/simulator/RULES.md` contains the results table and explains its columns.

pub mod case;
pub mod judge;
pub mod kind;
pub mod label;
pub mod punctual;
pub mod summary;

mod agents;
mod contenders;
mod fleet;
mod goals;
mod shown;
mod table;
mod table_goals;
#[cfg(test)]
mod tests;

use crate::scenario::Unreadable;
use case::Case;
use contenders::{Conduct, others, product};
use judge::score;
use label::Label;
use serde::Serialize;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use summary::{Scored, Standing};

pub use goals::Miss;
pub use table::table;

/// Number of faults generated from each seed, divided equally among the fault kinds.
pub const CAMPAIGN: u64 = 640;

/// The results of one or more comparison campaigns.
#[derive(Debug, Clone, Serialize)]
pub struct Comparison {
    /// The seed of the first campaign.
    pub seed: u64,
    /// Number of campaigns started, including a final partial one.
    pub seeds: u64,
    pub faults: u64,
    #[serde(rename = "burst_probes")]
    pub confirmation_probes: u64,
    /// Results for each contender when it runs its own probes, with HyperVerge first.
    pub standings: Vec<Standing>,
    /// Results for the other contenders when given HyperVerge's observations, including
    /// confirmation checks.
    pub shown: Vec<Standing>,
    /// The cases in which HyperVerge missed a goal.
    pub misses: Vec<Miss>,
}

impl Comparison {
    /// Returns `true` if HyperVerge missed a required alert, or alerted on an agent fault that
    /// affected less than a quorum.
    pub fn misses_a_goal(&self) -> bool {
        let own = self.standings.first();
        own.is_some_and(|own| own.total.paged < own.total.due || own.agents_pages > 0)
    }
}

/// One case and every contender's score for it.
#[derive(Debug)]
struct Judged {
    case: Case,
    label: Label,
    confirmation_probes: u64,
    scores: Vec<Scored>,
    shown: Vec<Scored>,
}

/// Selects which contenders run the cases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    Everybody,
    /// Only HyperVerge, which is faster than running all contenders.
    Product,
}

/// Runs `faults` cases in parallel, starting with the campaign for `seed`.
pub fn run(seed: u64, faults: u64, field: Field) -> Result<Comparison, Unreadable> {
    let next = AtomicU64::new(0);
    let all = Mutex::new(Vec::new());
    let cores = std::thread::available_parallelism().map_or(1, usize::from);

    std::thread::scope(|scope| {
        for _ in 0..cores {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= faults {
                        return;
                    }
                    let judged =
                        Case::made_up(seed, number).and_then(|case| judge_case(case, field));
                    match all.lock() {
                        Ok(mut all) => all.push((number, judged)),
                        Err(poisoned) => poisoned.into_inner().push((number, judged)),
                    }
                }
            });
        }
    });

    let mut all = match all.into_inner() {
        Ok(all) => all,
        Err(poisoned) => poisoned.into_inner(),
    };
    all.sort_by_key(|(number, _)| *number);
    let judged: Result<Vec<Judged>, Unreadable> = all.into_iter().map(|(_, it)| it).collect();
    Ok(summarise(seed, &judged?))
}

fn judge_case(case: Case, field: Field) -> Result<Judged, Unreadable> {
    let (world, own, shown) = product(&case);
    let label = label::of(&world);
    let counts = world.counts;
    let slots = counts.checks.saturating_sub(counts.confirmation_checks);
    let share = summary::share(slots, counts.checks).unwrap_or(1.0);

    let judge = |it: Conduct| Scored {
        name: it.name,
        saw: it.saw,
        score: score(&it.pages, &label),
        probes: it.probes,
    };
    let others = match field {
        Field::Everybody => others(&case, share)?,
        Field::Product => Vec::new(),
    };
    let scores = std::iter::once(own).chain(others).map(judge).collect();
    let shown = shown.into_iter().map(judge).collect();
    Ok(Judged { scores, shown, confirmation_probes: counts.confirmation_checks, label, case })
}

fn summarise(seed: u64, all: &[Judged]) -> Comparison {
    Comparison {
        seed,
        seeds: (all.len() as u64).div_ceil(CAMPAIGN),
        faults: all.len() as u64,
        confirmation_probes: all.iter().map(|judged| judged.confirmation_probes).sum(),
        standings: standings(all, |judged| &judged.scores),
        shown: standings(all, |judged| &judged.shown),
        misses: all
            .iter()
            .flat_map(|it| goals::misses(it.case.number, &it.case, &it.label, &it.scores))
            .collect(),
    }
}

fn standings(all: &[Judged], of: impl Fn(&Judged) -> &Vec<Scored>) -> Vec<Standing> {
    let first = all.first().map(|judged| of(judged).iter().map(Standing::new));
    let mut standings: Vec<Standing> = first.into_iter().flatten().collect();

    let whole = all.len() as u64 / CAMPAIGN;
    for (judged, number) in all.iter().zip(0..) {
        let campaign = Some(number / CAMPAIGN).filter(|campaign| *campaign < whole);
        let campaign = campaign.and_then(|campaign| usize::try_from(campaign).ok());
        for (standing, scored) in standings.iter_mut().zip(of(judged)) {
            standing.add(judged.case.kind, &judged.label, scored, campaign);
        }
    }
    standings.iter_mut().for_each(Standing::finish);
    standings
}
