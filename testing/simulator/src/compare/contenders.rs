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

use super::case::{Case, Probing};
use super::judge::{Page, of_product, of_rule};
use super::shown::Watchers;
use crate::rule::Rule;
use crate::rules::{Agreement, Half, InARow, Prometheus, Reporting};
use crate::scenario::{Scenario, Unreadable, ms};
use crate::world::{Options, Retries, World};

/// The alerts that one contender sent in a case, and the probes it used.
#[derive(Debug)]
pub(super) struct Conduct {
    pub(super) name: String,
    /// Describes the observations that the contender was given, if it didn't run its own probes.
    pub(super) saw: Option<&'static str>,
    pub(super) pages: Vec<Page>,
    /// Number of probes that the contender ran or whose results it used.
    pub(super) probes: u64,
}

/// openstatus makes four attempts, with a delay that starts at 500 ms and grows by 50% each time.
const OPENSTATUS: Retries = Retries { attempts: 4, wait: 500, growth: 50 };
/// OneUptime makes three attempts, one second apart.
const ONEUPTIME: Retries = Retries { attempts: 3, wait: 1_000, growth: 0 };

/// Runs the case with HyperVerge. Returns the final world, HyperVerge's result, and the other
/// rules' results on the same observations.
pub(super) fn product(case: &Case) -> (World, Conduct, Vec<Conduct>) {
    let mut world = World::new(&case.scenario, Options { seed: case.scenario.seed, decides: true });
    let watchers = Watchers::of(&mut world);
    world.run();
    let name = "HyperVerge".to_owned();
    let (pages, probes) = (of_product(&world), world.counts.checks);
    let shown = watchers.conducts(&world);
    (world, Conduct { name, saw: None, pages, probes }, shown)
}

fn places() -> Vec<Box<dyn Rule>> {
    vec![Box::new(InARow::uptime_kuma()), Box::new(InARow::gatus())]
}

fn halves() -> Vec<Box<dyn Rule>> {
    vec![Box::new(Half::default())]
}

fn agreements() -> Vec<Box<dyn Rule>> {
    vec![Box::new(Agreement::of_majority()), Box::new(Agreement::of_all())]
}

fn slots() -> Vec<Box<dyn Rule>> {
    vec![Box::new(Reporting::default()), Box::new(Prometheus::default())]
}

/// Runs the other contenders, each with its own probes. `scheduled_fraction` is the fraction of
/// HyperVerge's probes that were scheduled checks.
pub(super) fn others(case: &Case, share: f64) -> Result<Vec<Conduct>, Unreadable> {
    let shorter = |interval: i64| shorter(interval, share);
    let everywhere = case.with_intervals(|monitor| {
        let least = ms(monitor.spec.timeout());
        Probing { interval: shorter(ms(monitor.spec.interval)).max(least), only_from: None }
    })?;

    let regions = case.scenario.regions.len();
    let count = i64::try_from(regions).unwrap_or(1).max(1);
    let first = case.scenario.regions.first().map(|region| region.name.clone());
    let from_one_place = case.with_intervals(|monitor| {
        let least = ms(monitor.spec.timeout());
        let interval = shorter(ms(monitor.spec.interval) / count).max(least);
        Probing { interval, only_from: first.clone() }
    })?;

    let mut conducts = watched(&from_one_place, places(), None);
    conducts.extend(watched(&everywhere, halves(), Some(OPENSTATUS)));
    conducts.extend(watched(&everywhere, agreements(), Some(ONEUPTIME)));
    conducts.extend(watched(&everywhere, slots(), None));
    Ok(conducts)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_precision_loss, reason = "whole ms")]
fn shorter(interval: i64, share: f64) -> i64 {
    (interval as f64 * share).floor() as i64
}

fn watched(
    scenario: &Scenario,
    rules: Vec<Box<dyn Rule>>,
    retries: Option<Retries>,
) -> Vec<Conduct> {
    let mut world = World::new(scenario, Options { seed: scenario.seed, decides: false });
    rules.into_iter().for_each(|rule| world.watch(rule));
    if let Some(retries) = retries {
        world.retry(retries);
    }
    world.run();
    conducts(&world)
}

fn conducts(world: &World) -> Vec<Conduct> {
    let rules = world.rules().iter().map(Box::as_ref).enumerate();
    let conduct = |(index, rule): (usize, &dyn Rule)| Conduct {
        name: rule.name().to_owned(),
        saw: None,
        pages: of_rule(world, index),
        probes: world.counts.checks,
    };
    rules.map(conduct).collect()
}
