//! Feeds HyperVerge's check results to the other alerting rules, and counts the results each rule
//! uses.
//!
//! A single-location rule only uses that location's results, and no rule uses late results. Each
//! rule is therefore charged for the checks it evaluated, rather than for all checks that ran.

use super::contenders::ContenderRun;
use super::scoring::rule_alerts;
use crate::control::note::StoredResult;
use crate::rule::{Fleet, Rule, RuleAlert};
use crate::rules::{
    ConsecutiveFailures, HalfOfRegions, ProbeAgreement, Prometheus, ReportingMajority, ResultFilter,
};
use crate::world::World;
use std::cell::Cell;
use std::rc::Rc;

/// Wraps a rule to count the check results that it uses.
#[derive(Debug)]
struct CountingRule {
    rule: Box<dyn Rule>,
    result_filter: ResultFilter,
    results_used: Rc<Cell<u64>>,
}

impl Rule for CountingRule {
    fn name(&self) -> &str {
        self.rule.name()
    }

    fn observe(
        &mut self,
        result: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    ) {
        let used = u64::from(self.result_filter.is_failure(result, fleet, now).is_some());
        self.results_used.set(self.results_used.get() + used);
        self.rule.observe(result, fleet, now, alerts);
    }

    fn tick(&mut self, fleet: &Fleet<'_>, now: i64, alerts: &mut Vec<RuleAlert>) {
        self.rule.tick(fleet, now, alerts);
    }
}

/// The rules attached to a simulation, each as a description of its input and a count of the
/// results it used.
#[derive(Debug)]
pub(super) struct AttachedRules(Vec<(&'static str, Rc<Cell<u64>>)>);

impl AttachedRules {
    /// Attaches all competing rules to `world`.
    pub(super) fn attach(world: &mut World) -> Self {
        let mut counters = Vec::new();
        for (rule, result_filter, input_description) in competing_rules() {
            let results_used = Rc::new(Cell::new(0));
            counters.push((input_description, Rc::clone(&results_used)));
            world.attach_rule(Box::new(CountingRule { rule, result_filter, results_used }));
        }
        Self(counters)
    }

    /// Returns each rule's alerts and check count. Call this after the simulation has finished.
    pub(super) fn outcomes(&self, world: &World) -> Vec<ContenderRun> {
        let mut outcomes = Vec::new();
        for ((index, rule), (input_description, results_used)) in
            world.rules().iter().enumerate().zip(&self.0)
        {
            let name = rule.name().to_owned();
            let alerts = rule_alerts(world, index);
            outcomes.push(ContenderRun {
                name,
                observation_source: Some(input_description),
                alerts,
                probes: results_used.get(),
            });
        }
        outcomes
    }
}

fn competing_rules() -> Vec<(Box<dyn Rule>, ResultFilter, &'static str)> {
    let first_region_input = "all of the first region";
    let latest_input = "the latest of each region";
    let single_region = ResultFilter::FirstRegion;
    let all_regions = ResultFilter::AllRegions;
    vec![
        (Box::new(ConsecutiveFailures::uptime_kuma()), single_region, first_region_input),
        (Box::new(ConsecutiveFailures::gatus()), single_region, first_region_input),
        (Box::new(HalfOfRegions::default()), all_regions, latest_input),
        (Box::new(ProbeAgreement::majority()), all_regions, latest_input),
        (Box::new(ProbeAgreement::unanimous()), all_regions, latest_input),
        (Box::new(ReportingMajority::default()), all_regions, "all of each region"),
        (Box::new(Prometheus::default()), all_regions, "the latest of each agent, every 15 s"),
    ]
}
