//! Feeds HyperVerge's check results to the other alerting rules, and counts the results each rule
//! uses.
//!
//! A single-location rule only uses that location's results, and no rule uses late results. Each
//! rule is therefore charged for the checks it evaluated, rather than for all checks that ran.

use super::contenders::Conduct;
use super::judge::of_rule;
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RulePage};
use crate::rules::{Agreement, CheckReport, Half, InARow, Prometheus, Reporting};
use crate::world::World;
use std::cell::Cell;
use std::rc::Rc;

/// Wraps a rule to count the check results that it uses.
#[derive(Debug)]
struct Shown {
    rule: Box<dyn Rule>,
    sight: CheckReport,
    used: Rc<Cell<u64>>,
}

impl Rule for Shown {
    fn name(&self) -> &str {
        self.rule.name()
    }

    fn observe(
        &mut self,
        seen: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        pages: &mut Vec<RulePage>,
    ) {
        let used = u64::from(self.sight.failed(seen, fleet, now).is_some());
        self.used.set(self.used.get() + used);
        self.rule.observe(seen, fleet, now, pages);
    }

    fn tick(&mut self, fleet: &Fleet<'_>, now: i64, pages: &mut Vec<RulePage>) {
        self.rule.tick(fleet, now, pages);
    }
}

/// The rules attached to a simulation, each as a description of its input and a count of the
/// results it used.
#[derive(Debug)]
pub(super) struct Watchers(Vec<(&'static str, Rc<Cell<u64>>)>);

impl Watchers {
    /// Attaches all competing rules to `world`.
    pub(super) fn of(world: &mut World) -> Self {
        let mut watchers = Vec::new();
        for (rule, sight, saw) in everybody() {
            let used = Rc::new(Cell::new(0));
            watchers.push((saw, Rc::clone(&used)));
            world.watch(Box::new(Shown { rule, sight, used }));
        }
        Self(watchers)
    }

    /// Returns each rule's alerts and check count. Call this after the simulation has finished.
    pub(super) fn conducts(&self, world: &World) -> Vec<Conduct> {
        let mut conducts = Vec::new();
        for ((index, rule), (saw, used)) in world.rules().iter().enumerate().zip(&self.0) {
            let (name, pages) = (rule.name().to_owned(), of_rule(world, index));
            conducts.push(Conduct { name, saw: Some(saw), pages, probes: used.get() });
        }
        conducts
    }
}

fn everybody() -> Vec<(Box<dyn Rule>, CheckReport, &'static str)> {
    let one_place = "all of the first region";
    let newest = "the latest of each region";
    let (one, all) = (CheckReport::OnePlace, CheckReport::Everywhere);
    vec![
        (Box::new(InARow::uptime_kuma()), one, one_place),
        (Box::new(InARow::gatus()), one, one_place),
        (Box::new(Half::default()), all, newest),
        (Box::new(Agreement::of_majority()), all, newest),
        (Box::new(Agreement::of_all()), all, newest),
        (Box::new(Reporting::default()), all, "all of each region"),
        (Box::new(Prometheus::default()), all, "the latest of each agent, every 15 s"),
    ]
}
