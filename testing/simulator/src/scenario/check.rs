//! Validates that a scenario can run: referenced names must exist and numbers must be in range.
//! Valid settings that have no effect are handled in `unused_settings.rs`.

use super::problems::ValidationErrors;
use super::{ExpectedCount, Scenario, faults, to_millis};
use crate::limits::{
    MAX_AGENTS_PER_REGION, MAX_CHANNELS, MAX_DURATION_MS, MAX_FAULTS, MAX_REGIONS, MAX_REPLICAS,
};
use crate::world::topology::build_suppression;
use hyperverge_control_core::ids::SuppressionId;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::monitor::{MonitorSpec, Quorum};
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;

const INVALID_SLUG_MESSAGE: &str = "must be a slug: a-z, 0-9 and -, at most 63";

/// Returns all validation errors in `scenario`.
pub(super) fn check(scenario: &Scenario) -> Vec<FieldProblem> {
    let mut errors = ValidationErrors::default();
    check_top_level(scenario, &mut errors);
    check_control(scenario, &mut errors);
    check_regions(scenario, &mut errors);
    check_monitors(scenario, &mut errors);
    check_changes(scenario, &mut errors);
    check_acknowledgements(scenario, &mut errors);
    check_routes(scenario, &mut errors);
    check_suppressions(scenario, &mut errors);
    check_expect(scenario, &mut errors);
    faults::check(scenario, &mut errors);
    errors.into_vec()
}

fn check_top_level(scenario: &Scenario, errors: &mut ValidationErrors) {
    let valid_duration = (1_000..=MAX_DURATION_MS).contains(&scenario.duration);
    errors.ensure(valid_duration, "duration", "must be from 1s to 7d");
    errors.ensure(scenario.settle_ms <= MAX_DURATION_MS, "settle", "must be at most 7d");
    errors.ensure(!scenario.regions.is_empty(), "regions", "must name at least one");
    errors.ensure(
        scenario.regions.len() <= MAX_REGIONS,
        "regions",
        format!("must be at most {MAX_REGIONS}"),
    );
    errors.ensure(!scenario.monitors.is_empty(), "monitors", "must hold at least one");
    errors.ensure(
        scenario.faults.len() <= MAX_FAULTS,
        "faults",
        format!("must be at most {MAX_FAULTS}"),
    );

    let valid_channel_count = (1..=MAX_CHANNELS).contains(&scenario.channels.len());
    errors.ensure(valid_channel_count, "channels", format!("must be from 1 to {MAX_CHANNELS}"));
    for (index, name) in scenario.channels.iter().enumerate() {
        let path = format!("channels[{index}]");
        errors.ensure(is_slug(name), &path, INVALID_SLUG_MESSAGE);
        errors.ensure(!scenario.channels[..index].contains(name), &path, "must be given once");
    }
}

fn check_control(scenario: &Scenario, errors: &mut ValidationErrors) {
    let valid_replicas = (1..=MAX_REPLICAS).contains(&scenario.control.replicas);
    errors.ensure(valid_replicas, "control.replicas", format!("must be from 1 to {MAX_REPLICAS}"));
    let valid_transaction =
        (1..=10_000).contains(&to_millis(scenario.control.max_transaction_time));
    errors.ensure(valid_transaction, "control.transaction", "must be from 1ms to 10s");
    let valid_wait = to_millis(scenario.control.group_wait) <= 3_600_000;
    errors.ensure(valid_wait, "control.group_wait", "must be at most 1h");

    let control = &scenario.control;
    for (key, is_positive) in [
        ("large_outage_monitors", control.large_outage_monitors > 0),
        ("huge_outage_pairs", control.huge_outage_pairs > 0),
        ("incidents_per_batch", control.incidents_per_batch > 0),
    ] {
        errors.ensure(is_positive, format!("control.{key}"), "must be at least 1");
    }
}

fn check_regions(scenario: &Scenario, errors: &mut ValidationErrors) {
    let mut seen_names = BTreeSet::new();
    for (index, region) in scenario.regions.iter().enumerate() {
        let path = format!("regions[{index}]");
        errors.ensure(is_slug(&region.name), format!("{path}.name"), INVALID_SLUG_MESSAGE);
        errors.ensure(
            seen_names.insert(&region.name),
            format!("{path}.name"),
            "must be given once",
        );
        let valid_agent_count = (1..=MAX_AGENTS_PER_REGION).contains(&region.agents);
        errors.ensure(
            valid_agent_count,
            format!("{path}.agents"),
            format!("must be from 1 to {MAX_AGENTS_PER_REGION}"),
        );
        let valid_loss = (0.0..1.0).contains(&region.loss);
        errors.ensure(valid_loss, format!("{path}.loss"), "must be from 0 to below 1");
        errors.ensure(
            to_millis(region.delay) <= 10_000,
            format!("{path}.delay"),
            "must be at most 10s",
        );
    }
}

fn check_monitors(scenario: &Scenario, errors: &mut ValidationErrors) {
    let mut seen_names = BTreeSet::new();
    let names = KnownNames::new(scenario);
    for monitor in &scenario.monitors {
        let path = monitor.field_path();
        let message = format!("must be given once; `{}` is there already", monitor.name());
        errors.ensure(seen_names.insert(monitor.name()), format!("{path}.name"), message);
        names.check(&monitor.spec, &path, errors);
    }
}

fn check_changes(scenario: &Scenario, errors: &mut ValidationErrors) {
    let names = KnownNames::new(scenario);
    for change in &scenario.changes {
        let path = format!("changes[{}]", change.entry_index);
        let in_range = change.at < scenario.duration;
        errors.ensure(in_range, format!("{path}.at"), "must be before the run ends");
        if let Some(spec) = &change.spec {
            names.check(spec, &format!("{path}.set"), errors);
        }
    }
}

fn check_acknowledgements(scenario: &Scenario, errors: &mut ValidationErrors) {
    let within_limit = scenario.acknowledgements.len() <= MAX_FAULTS;
    errors.ensure(within_limit, "acknowledgements", format!("must be at most {MAX_FAULTS}"));

    let channels: BTreeSet<&str> = scenario.channels.iter().map(String::as_str).collect();
    for (index, acknowledgement) in scenario.acknowledgements.iter().enumerate() {
        let path = format!("acknowledgements[{index}]");
        let in_range = to_millis(acknowledgement.at) < scenario.duration;
        errors.ensure(in_range, format!("{path}.at"), "must be before the run ends");
        let channel = std::iter::once(&acknowledgement.channel);
        errors.ensure_known(channel, &channels, &format!("{path}.channel"));
    }
}

/// The names that a monitor can refer to.
struct KnownNames<'a> {
    regions: BTreeSet<&'a str>,
    monitors: BTreeSet<&'a str>,
    channels: BTreeSet<&'a str>,
}

impl<'a> KnownNames<'a> {
    fn new(scenario: &'a Scenario) -> Self {
        Self {
            regions: scenario.regions.iter().map(|region| region.name.as_str()).collect(),
            monitors: scenario.monitors.iter().map(|monitor| monitor.name()).collect(),
            channels: scenario.channels.iter().map(String::as_str).collect(),
        }
    }

    fn check(&self, spec: &MonitorSpec, path: &str, errors: &mut ValidationErrors) {
        let regions = spec.regions.iter().filter(|name| *name != "*");
        errors.ensure_known(regions, &self.regions, &format!("{path}.regions"));
        errors.ensure_known(spec.notify.iter(), &self.channels, &format!("{path}.notify"));
        let parents = spec.depends_on.iter();
        errors.ensure_known(parents, &self.monitors, &format!("{path}.depends_on"));

        let region_count =
            if spec.runs_in_all_regions() { self.regions.len() } else { spec.regions.len() };
        let valid_quorum = match spec.policy.quorum {
            Quorum::Count(count) => count as usize <= region_count,
            _ => true,
        };
        let message = format!("must count at most the regions there are ({region_count})");
        errors.ensure(valid_quorum, format!("{path}.policy.quorum"), message);
    }
}

/// Validates each route and checks that its channels exist.
fn check_routes(scenario: &Scenario, errors: &mut ValidationErrors) {
    let channels: BTreeSet<&str> = scenario.channels.iter().map(String::as_str).collect();
    for (index, route) in scenario.routes.iter().enumerate() {
        let path = format!("routes[{index}]");
        for problem in route.validate() {
            errors.add(FieldProblem::new(format!("{path}.{}", problem.field), problem.rule));
        }
        let mut earlier_routes = scenario.routes[..index].iter();
        let is_unique = !earlier_routes.any(|other| other.name == route.name);
        errors.ensure(is_unique, format!("{path}.name"), "must be given once");
        for (field, names) in route.channel_lists(Timestamp::MIN) {
            errors.ensure_known(names.iter(), &channels, &format!("{path}.{field}"));
        }
    }
}

/// Validates silences and maintenance windows as the API does, and checks that their monitors
/// exist.
fn check_suppressions(scenario: &Scenario, errors: &mut ValidationErrors) {
    let monitors: BTreeSet<&str> = scenario.monitors.iter().map(|monitor| monitor.name()).collect();
    for (path, entry) in scenario.suppressions() {
        let spans = [("at", entry.at), ("for", entry.duration)];
        let mut in_range = true;
        for (key, span) in spans {
            in_range &= to_millis(span) <= MAX_DURATION_MS;
            errors.ensure(
                to_millis(span) <= MAX_DURATION_MS,
                format!("{path}.{key}"),
                "must be at most 7d",
            );
        }
        if !in_range {
            continue;
        }

        // Validate silences as if they were maintenance windows, because in a scenario file both
        // have a `name` field.
        for problem in build_suppression(SuppressionKind::Maintenance, entry, SuppressionId::nil())
            .validate(Timestamp::UNIX_EPOCH)
        {
            let (field, message) = match problem.field.as_str() {
                "ends_at" => ("for", "must be above 0".to_owned()),
                field => (field, problem.rule),
            };
            errors.add(FieldProblem::new(format!("{path}.{field}"), message));
        }
        let monitor_names = entry.matchers.monitors.iter().filter(|name| *name != "*");
        errors.ensure_known(monitor_names, &monitors, &format!("{path}.matchers.monitors"));
    }
}

fn check_expect(scenario: &Scenario, errors: &mut ValidationErrors) {
    let bounds = scenario.expect.iter().flat_map(|expect| expect.bounds());
    for (name, bound) in bounds {
        let is_ordered = !matches!(bound, Some(ExpectedCount::Between(min, max)) if min > max);
        let message = "must be [least, most], the least first";
        errors.ensure(is_ordered, format!("expect.{name}"), message);
    }
}
