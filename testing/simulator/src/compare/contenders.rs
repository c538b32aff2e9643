//! The alerting systems under comparison, and the probes that each one runs.
//!
//! All contenders face the same fault in the same fleet. Each gets at least as many probes as
//! HyperVerge used, including its confirmation checks:
//!
//! | Mode | Probes |
//! |---|---|
//! | HyperVerge | Scheduled checks, plus confirmation checks after a failure |
//! | Scheduled | No confirmation checks, but the interval is shortened by the fraction of HyperVerge's probes that were confirmations |
//! | With retries | Scheduled checks, with failures retried immediately in the way that system does |
//! | Single location | The first region only, at the combined rate of all regions, but with an interval of at least the timeout |
//!
//! `shown.rs` evaluates the same rules on HyperVerge's own observations, including confirmation
//! checks.
//!
//! To add a contender, implement its rule in `crate::rules`, then list it under the appropriate
//! mode here and in `shown.rs`.

use super::case::{Case, ProbeConfig};
use super::scoring::{SentAlert, hyperverge_alerts, rule_alerts};
use super::shown::AttachedRules;
use crate::rule::Rule;
use crate::rules::{
    ConsecutiveFailures, HalfOfRegions, ProbeAgreement, Prometheus, ReportingMajority,
};
use crate::scenario::{Scenario, ScenarioError, to_millis};
use crate::world::{Options, RetryPolicy, World};

/// The alerts that one alerting system sent during a scenario, and the number of probes it used.
#[derive(Debug)]
pub(super) struct ContenderRun {
    pub(super) name: String,
    /// Describes which of HyperVerge's check results the alerting system was given, or `None` if it
    /// ran its own probes.
    pub(super) observation_source: Option<&'static str>,
    pub(super) alerts: Vec<SentAlert>,
    /// Number of probes that the alerting system ran or whose results it used.
    pub(super) probes: u64,
}

/// openstatus makes four attempts, with a delay that starts at 500 ms and grows by 50% each time.
const OPENSTATUS_RETRIES: RetryPolicy =
    RetryPolicy { max_attempts: 4, initial_delay_ms: 500, backoff_percent: 50 };
/// OneUptime makes three attempts, one second apart.
const ONEUPTIME_RETRIES: RetryPolicy =
    RetryPolicy { max_attempts: 3, initial_delay_ms: 1_000, backoff_percent: 0 };

/// Runs the case with HyperVerge. Returns the final world, HyperVerge's result, and the other
/// rules' results on the same observations.
pub(super) fn run_hyperverge(case: &Case) -> (World, ContenderRun, Vec<ContenderRun>) {
    let mut world =
        World::new(&case.scenario, Options { seed: case.scenario.seed, alerting_enabled: true });
    let attached_rules = AttachedRules::attach(&mut world);
    world.run();
    let name = "HyperVerge".to_owned();
    let alerts = hyperverge_alerts(&world);
    let probes = world.counts.checks;
    let shared_probe_runs = attached_rules.outcomes(&world);
    (world, ContenderRun { name, observation_source: None, alerts, probes }, shared_probe_runs)
}

fn single_location_rules() -> Vec<Box<dyn Rule>> {
    vec![Box::new(ConsecutiveFailures::uptime_kuma()), Box::new(ConsecutiveFailures::gatus())]
}

fn openstatus_rules() -> Vec<Box<dyn Rule>> {
    vec![Box::new(HalfOfRegions::default())]
}

fn oneuptime_rules() -> Vec<Box<dyn Rule>> {
    vec![Box::new(ProbeAgreement::majority()), Box::new(ProbeAgreement::unanimous())]
}

fn scheduled_rules() -> Vec<Box<dyn Rule>> {
    vec![Box::new(ReportingMajority::default()), Box::new(Prometheus::default())]
}

/// Runs the other contenders, each with its own probes. `scheduled_fraction` is the fraction of
/// HyperVerge's probes that were scheduled checks.
pub(super) fn run_competitors(
    case: &Case,
    scheduled_fraction: f64,
) -> Result<Vec<ContenderRun>, ScenarioError> {
    let scale = |interval: i64| scale_interval(interval, scheduled_fraction);
    let all_regions = case.with_intervals(|monitor| {
        let min_interval = to_millis(monitor.spec.timeout());
        ProbeConfig {
            interval_ms: scale(to_millis(monitor.spec.interval)).max(min_interval),
            single_region: None,
        }
    })?;

    let regions = case.scenario.regions.len();
    let count = i64::try_from(regions).unwrap_or(1).max(1);
    let first_region = case.scenario.regions.first().map(|region| region.name.clone());
    let single_location = case.with_intervals(|monitor| {
        let min_interval = to_millis(monitor.spec.timeout());
        let interval_ms = scale(to_millis(monitor.spec.interval) / count).max(min_interval);
        ProbeConfig { interval_ms, single_region: first_region.clone() }
    })?;

    let mut runs = run_rules(&single_location, single_location_rules(), None);
    runs.extend(run_rules(&all_regions, openstatus_rules(), Some(OPENSTATUS_RETRIES)));
    runs.extend(run_rules(&all_regions, oneuptime_rules(), Some(ONEUPTIME_RETRIES)));
    runs.extend(run_rules(&all_regions, scheduled_rules(), None));
    Ok(runs)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_precision_loss, reason = "whole ms")]
fn scale_interval(interval: i64, factor: f64) -> i64 {
    (interval as f64 * factor).floor() as i64
}

fn run_rules(
    scenario: &Scenario,
    rules: Vec<Box<dyn Rule>>,
    retries: Option<RetryPolicy>,
) -> Vec<ContenderRun> {
    let mut world = World::new(scenario, Options { seed: scenario.seed, alerting_enabled: false });
    rules.into_iter().for_each(|rule| world.attach_rule(rule));
    if let Some(retries) = retries {
        world.set_retry_policy(retries);
    }
    world.run();
    collect_runs(&world)
}

fn collect_runs(world: &World) -> Vec<ContenderRun> {
    let rules = world.rules().iter().map(Box::as_ref).enumerate();
    let to_run = |(index, rule): (usize, &dyn Rule)| ContenderRun {
        name: rule.name().to_owned(),
        observation_source: None,
        alerts: rule_alerts(world, index),
        probes: world.counts.checks,
    };
    rules.map(to_run).collect()
}
