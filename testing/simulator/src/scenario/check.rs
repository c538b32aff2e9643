//! Validates that a scenario can run: referenced names must exist and numbers must be in range.
//! Valid settings that have no effect are handled in `unused_settings.rs`.

use super::problems::Problems;
use super::{Bound, Scenario, faults, ms};
use crate::limits::{AGENTS, CHANNELS, DURATION_MS, FAULTS, REGIONS, REPLICAS};
use crate::world::cast::suppression;
use hyperverge_control_core::ids::SuppressionId;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;

const SLUG_RULE: &str = "must be a slug: a-z, 0-9 and -, at most 63";

/// Returns all validation errors in `scenario`.
pub(super) fn check(scenario: &Scenario) -> Vec<FieldProblem> {
    let mut problems = Problems::default();
    check_whole(scenario, &mut problems);
    check_control(scenario, &mut problems);
    check_regions(scenario, &mut problems);
    check_monitors(scenario, &mut problems);
    check_changes(scenario, &mut problems);
    check_routes(scenario, &mut problems);
    check_suppressions(scenario, &mut problems);
    check_expect(scenario, &mut problems);
    faults::check(scenario, &mut problems);
    problems.into_list()
}

fn check_whole(scenario: &Scenario, problems: &mut Problems) {
    let within = (1_000..=DURATION_MS).contains(&scenario.duration);
    problems.unless(within, "duration", "must be from 1s to 7d");
    problems.unless(scenario.settle <= DURATION_MS, "settle", "must be at most 7d");
    problems.unless(!scenario.regions.is_empty(), "regions", "must name at least one");
    problems.unless(
        scenario.regions.len() <= REGIONS,
        "regions",
        format!("must be at most {REGIONS}"),
    );
    problems.unless(!scenario.monitors.is_empty(), "monitors", "must hold at least one");
    problems.unless(scenario.faults.len() <= FAULTS, "faults", format!("must be at most {FAULTS}"));

    let channels = (1..=CHANNELS).contains(&scenario.channels.len());
    problems.unless(channels, "channels", format!("must be from 1 to {CHANNELS}"));
    for (index, name) in scenario.channels.iter().enumerate() {
        let place = format!("channels[{index}]");
        problems.unless(is_slug(name), &place, SLUG_RULE);
        problems.unless(!scenario.channels[..index].contains(name), &place, "must be given once");
    }
}

fn check_control(scenario: &Scenario, problems: &mut Problems) {
    let replicas = (1..=REPLICAS).contains(&scenario.control.replicas);
    problems.unless(replicas, "control.replicas", format!("must be from 1 to {REPLICAS}"));
    let transaction = (1..=10_000).contains(&ms(scenario.control.transaction));
    problems.unless(transaction, "control.transaction", "must be from 1ms to 10s");
    let wait = ms(scenario.control.group_wait) <= 3_600_000;
    problems.unless(wait, "control.group_wait", "must be at most 1h");
}

fn check_regions(scenario: &Scenario, problems: &mut Problems) {
    let mut seen = BTreeSet::new();
    for (index, region) in scenario.regions.iter().enumerate() {
        let place = format!("regions[{index}]");
        problems.unless(is_slug(&region.name), format!("{place}.name"), SLUG_RULE);
        problems.unless(seen.insert(&region.name), format!("{place}.name"), "must be given once");
        let agents = (1..=AGENTS).contains(&region.agents);
        problems.unless(agents, format!("{place}.agents"), format!("must be from 1 to {AGENTS}"));
        let loss = (0.0..1.0).contains(&region.loss);
        problems.unless(loss, format!("{place}.loss"), "must be from 0 to below 1");
        problems.unless(
            ms(region.delay) <= 10_000,
            format!("{place}.delay"),
            "must be at most 10s",
        );
    }
}

fn check_monitors(scenario: &Scenario, problems: &mut Problems) {
    let mut seen = BTreeSet::new();
    let names = Names::of(scenario);
    for monitor in &scenario.monitors {
        let place = monitor.place();
        let rule = format!("must be given once; `{}` is there already", monitor.name());
        problems.unless(seen.insert(monitor.name()), format!("{place}.name"), rule);
        names.check(&monitor.spec, &place, problems);
    }
}

fn check_changes(scenario: &Scenario, problems: &mut Problems) {
    let names = Names::of(scenario);
    for change in &scenario.changes {
        let place = format!("changes[{}]", change.entry);
        let soon = change.at < scenario.duration;
        problems.unless(soon, format!("{place}.at"), "must be before the run ends");
        if let Some(spec) = &change.spec {
            names.check(spec, &format!("{place}.set"), problems);
        }
    }
}

/// The names that a monitor can refer to.
struct Names<'a> {
    regions: BTreeSet<&'a str>,
    monitors: BTreeSet<&'a str>,
    channels: BTreeSet<&'a str>,
}

impl<'a> Names<'a> {
    fn of(scenario: &'a Scenario) -> Self {
        Self {
            regions: scenario.regions.iter().map(|it| it.name.as_str()).collect(),
            monitors: scenario.monitors.iter().map(|it| it.name()).collect(),
            channels: scenario.channels.iter().map(String::as_str).collect(),
        }
    }

    fn check(&self, spec: &MonitorSpec, place: &str, problems: &mut Problems) {
        let regions = spec.regions.iter().filter(|name| *name != "*");
        problems.unless_known(regions, &self.regions, &format!("{place}.regions"));
        problems.unless_known(spec.notify.iter(), &self.channels, &format!("{place}.notify"));
        let parents = spec.depends_on.iter();
        problems.unless_known(parents, &self.monitors, &format!("{place}.depends_on"));

        let seats = if spec.runs_in_all_regions() { self.regions.len() } else { spec.regions.len() };
        let fits = match spec.policy.quorum {
            Quorum::Count(count) => count as usize <= seats,
            _ => true,
        };
        let rule = format!("must count at most the regions there are ({seats})");
        problems.unless(fits, format!("{place}.policy.quorum"), rule);
    }
}

/// Validates each route and checks that its channels exist.
fn check_routes(scenario: &Scenario, problems: &mut Problems) {
    let channels: BTreeSet<&str> = scenario.channels.iter().map(String::as_str).collect();
    for (index, route) in scenario.routes.iter().enumerate() {
        let place = format!("routes[{index}]");
        for own in route.validate() {
            problems.add(FieldProblem::new(format!("{place}.{}", own.field), own.rule));
        }
        let mut before = scenario.routes[..index].iter();
        let once = !before.any(|other| other.name == route.name);
        problems.unless(once, format!("{place}.name"), "must be given once");
        problems.unless_known(route.channels.iter(), &channels, &format!("{place}.channels"));
    }
}

/// Validates silences and maintenance windows as the API does, and checks that their monitors
/// exist.
fn check_suppressions(scenario: &Scenario, problems: &mut Problems) {
    let monitors: BTreeSet<&str> = scenario.monitors.iter().map(|it| it.name()).collect();
    for (place, entry) in scenario.suppressions() {
        let long = [("at", entry.at), ("for", entry.lasts)];
        let mut in_range = true;
        for (key, span) in long {
            in_range &= ms(span) <= DURATION_MS;
            problems.unless(
                ms(span) <= DURATION_MS,
                format!("{place}.{key}"),
                "must be at most 7d",
            );
        }
        if !in_range {
            continue;
        }

        // Validate both kinds as maintenance windows, because scenarios use the `name` field for
        // both.
        for own in suppression(SuppressionKind::Maintenance, entry, SuppressionId::nil())
            .validate(Timestamp::UNIX_EPOCH)
        {
            let (field, rule) = match own.field.as_str() {
                "ends_at" => ("for", "must be above 0".to_owned()),
                field => (field, own.rule),
            };
            problems.add(FieldProblem::new(format!("{place}.{field}"), rule));
        }
        let named = entry.matchers.monitors.iter().filter(|name| *name != "*");
        problems.unless_known(named, &monitors, &format!("{place}.matchers.monitors"));
    }
}

fn check_expect(scenario: &Scenario, problems: &mut Problems) {
    let bounds = scenario.expect.iter().flat_map(|expect| expect.bounds());
    for (what, bound) in bounds {
        let possible = !matches!(bound, Some(Bound::Between(least, most)) if least > most);
        let rule = "must be [least, most], the least first";
        problems.unless(possible, format!("expect.{what}"), rule);
    }
}
