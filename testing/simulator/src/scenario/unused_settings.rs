//! Finds scenario settings that have no effect.
//!
//! A fault that affects nothing, or a route that matches nothing, gives the false impression that
//! something was tested, so it is an error. Faults are resolved with the simulation's own code, so
//! that validation and the run can't disagree.

use super::problems::Problems;
use super::{Fault, FaultKind, File, Monitor, Scenario, Side, ms, rest, rests_from, simulated};
use crate::world::cast::{Cast, MonitorIndex};
use crate::world::truth::{Extent, Truth, is_named};
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::notification::route::{IncidentAttributes, RouteMatcher};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::problem::FieldProblem;

/// Returns an error for each setting in `scenario` that has no effect.
pub(super) fn check(scenario: &Scenario) -> Vec<FieldProblem> {
    let mut problems = Problems::default();
    check_settle(scenario, &mut problems);
    simulated::check(scenario, &mut problems);
    check_routes(scenario, &mut problems);
    check_suppressions(scenario, &mut problems);

    let cast = Cast::of(scenario, scenario.seed);
    let world = (&cast, &Truth::of(scenario, &cast));
    for (index, fault) in scenario.faults.iter().enumerate() {
        let place = format!("faults[{index}]");
        let taken = fault.replica.is_none() || fault.kind.takes("replica");
        let rule = format!("is not for `{}`", fault.kind.as_str());
        problems.unless(taken, format!("{place}.replica"), rule);
        if fault.kind.side() == Side::Target {
            check_target(world, index, fault, &place, &mut problems);
        } else if !reaches_somebody(world, index, fault) {
            let rule = "hits no check: no monitor that these agents watch has a name to look up";
            problems.unless(false, format!("{place}.kind"), rule);
        }
    }
    problems.into_list()
}

/// Returns the scenario's file without ineffective faults and unused `replica` keys. The length of
/// the run is unchanged.
pub(super) fn without(scenario: &Scenario) -> File {
    let cast = Cast::of(scenario, scenario.seed);
    let world = (&cast, &Truth::of(scenario, &cast));
    let mut file = scenario.file.clone();

    let reach = (0..).zip(&scenario.faults).map(|(at, fault)| reaches_somebody(world, at, fault));
    let mut reach: Vec<bool> = reach.collect();
    reach.reverse();
    file.faults.retain(|_| reach.pop().unwrap_or(true));
    for fault in &mut file.faults {
        if !fault.kind.takes("replica") {
            fault.replica = None;
        }
    }

    let end = rests_from(&file);
    if file.duration.is_none() && end < scenario.rests_from() {
        // The last fault now ends earlier, so extend the settle time to keep the run's length.
        file.settle = Some(span(scenario.settle + scenario.rests_from() - end));
    }
    file
}

fn span(ms: i64) -> Span {
    Span::from_millis(ms.unsigned_abs())
}

type Resolved<'a> = (&'a Cast, &'a Truth);

/// Returns the resolved effects of the fault at `index`.
fn extents_of<'a>((_, truth): Resolved<'a>, index: usize) -> impl Iterator<Item = &'a Extent> {
    truth.extents.iter().filter(move |extent| extent.fault == index)
}

/// Returns `true` if removing the fault at `index` would change the run.
fn reaches_somebody(world: Resolved<'_>, index: usize, fault: &Fault) -> bool {
    match fault.kind {
        kind if kind.side() == Side::Target => extents_of(world, index)
            .any(|extent| extent.monitors.iter().any(|it| is_watched(world.0, extent, *it))),
        FaultKind::AgentDns | FaultKind::AgentResolver => extents_of(world, index).any(|extent| {
            let regions = crate::world::truth::regions_of(world.0, &extent.agents);
            let named = world.0.monitors.iter().filter(|it| it.monitor.has_name());
            named.flat_map(|it| &it.seats).any(|region| regions.contains(region))
        }),
        _ => true,
    }
}

/// Returns `true` if the monitor is checked from a region that the fault affects.
fn is_watched(cast: &Cast, extent: &Extent, monitor: MonitorIndex) -> bool {
    cast.monitors[monitor].seats.iter().any(|region| extent.regions.contains(region))
}

fn check_target(
    world: Resolved<'_>,
    index: usize,
    fault: &Fault,
    place: &str,
    problems: &mut Problems,
) {
    let (cast, _) = world;
    let kind = fault.kind.as_str();
    let field = |key: &str| format!("{place}.{key}");

    let begins = |pattern: &str| cast.monitors.iter().any(|it| it.name().starts_with(pattern));
    for pattern in fault.monitors.iter().filter_map(|name| name.strip_suffix('*')) {
        let rule = format!("names `{pattern}*`, which matches no monitor");
        problems.unless(begins(pattern), field("monitors"), rule);
    }
    for network in &fault.networks {
        let mut addresses = cast.monitors.iter().map(|it| &it.monitor.address);
        let rule = format!("names `{network}`, which matches no address");
        let any = addresses.any(|address| address.starts_with(network.as_str()));
        problems.unless(any, field("networks"), rule);
    }

    let named: Vec<MonitorIndex> =
        (0..cast.monitors.len()).filter(|it| is_named(fault, &cast.monitors[*it])).collect();
    let extents: Vec<&Extent> = extents_of(world, index).collect();
    let is_failing = |monitor: &MonitorIndex| extents.iter().any(|it| it.breaks(*monitor));
    let whole = |monitor: &MonitorIndex| {
        fault.monitors.iter().any(|name| *name == *cast.monitors[*monitor].name())
    };
    for monitor in named.iter().filter(|it| whole(it) && !is_failing(it)) {
        let watched = &cast.monitors[*monitor].monitor;
        let rule = format!(
            "names `{}`, which `{kind}` does not affect: {}",
            watched.name(),
            why_not(fault, watched)
        );
        problems.unless(false, field("monitors"), rule);
    }
    if let (Some(first), false) = (named.first(), named.iter().any(&is_failing)) {
        let why = why_not(fault, &cast.monitors[*first].monitor);
        let rule = format!("affects none of the monitors it names: {why}");
        problems.unless(named.iter().any(&whole), field("kind"), rule);
        return;
    }

    let failing: Vec<MonitorIndex> = named.into_iter().filter(is_failing).collect();
    check_where(cast, fault, &extents, &failing, place, problems);
}

/// Checks that the fault's regions overlap with the regions of the monitors that it affects.
fn check_where(
    cast: &Cast,
    fault: &Fault,
    extents: &[&Extent],
    failing: &[MonitorIndex],
    place: &str,
    problems: &mut Problems,
) {
    let watched_from = |region: &String| {
        let mut seats = failing.iter().flat_map(|monitor| &cast.monitors[*monitor].seats);
        seats.any(|seat| cast.regions[*seat].name == *region)
    };
    for region in &fault.regions {
        let rule = format!("names `{region}`, which checks none of the fault's monitors");
        problems.unless(watched_from(region), format!("{place}.regions"), rule);
    }

    let whole = failing
        .iter()
        .filter(|it| fault.monitors.iter().any(|name| *name == *cast.monitors[**it].name()));
    for monitor in whole {
        let seen = extents.iter().any(|extent| is_watched(cast, extent, *monitor));
        let name = cast.monitors[*monitor].name();
        let rule = format!("names `{name}`, which no region of this fault checks");
        problems.unless(seen, format!("{place}.monitors"), rule);
    }

    let anybody = failing.iter().any(|it| extents.iter().any(|at| is_watched(cast, at, *it)));
    problems.unless(
        anybody || failing.is_empty() || fault.providers.is_empty(),
        format!("{place}.providers"),
        "name regions that check none of the fault's monitors",
    );
}

/// Explains why a fault has no effect on a monitor that it selects.
fn why_not(fault: &Fault, monitor: &Monitor) -> String {
    let name = monitor.name();
    match fault.kind {
        FaultKind::Certificate => format!("no TLS is spoken to `{name}`"),
        FaultKind::Name => format!("the target of `{name}` is an address"),
        FaultKind::Slow => format!(
            "`latency` crosses neither the timeout of `{name}` nor its `expect.latency` or `warn.latency`"
        ),
        FaultKind::Status => format!("`{name}` is not of kind http, or takes a 500"),
        _ => format!("`{name}` is of kind icmp"),
    }
}

/// Describes an outage of `monitor`, for testing whether routes and suppressions match it.
fn facts(monitor: &Monitor) -> IncidentAttributes {
    IncidentAttributes {
        subject: SubjectKind::Monitor,
        name: monitor.name().to_owned(),
        labels: monitor.spec.labels.clone(),
        severity: Severity::Critical,
        verdict: Verdict::Down,
        scope: Scope::Global,
    }
}

fn check_routes(scenario: &Scenario, problems: &mut Problems) {
    for (index, route) in scenario.routes.iter().enumerate() {
        let place = format!("routes[{index}].match");
        let wanted = &route.matcher;
        if wanted.labels.is_empty() {
            continue;
        }
        let monitors = wanted.subject.is_empty() || wanted.subject.contains(&SubjectKind::Monitor);
        let rule = "must name `monitor` beside `labels`: agents and regions have none";
        problems.unless(monitors, format!("{place}.subject"), rule);

        let labelled = RouteMatcher { labels: wanted.labels.clone(), ..RouteMatcher::default() };
        let takes = |it: &Monitor| labelled.mismatches(&facts(it)).is_empty();
        let rule = "must be labels of a monitor: none has all of them";
        problems.unless(scenario.monitors.iter().any(takes), format!("{place}.labels"), rule);
    }
}

fn check_suppressions(scenario: &Scenario, problems: &mut Problems) {
    for (place, entry) in scenario.suppressions() {
        let begins = ms(entry.at) < scenario.duration;
        problems.unless(begins, format!("{place}.at"), "must be before the run ends");
        let takes = |it: &Monitor| entry.matchers.matches_incident(&facts(it));
        let rule = "must take a monitor: none matches all that they say";
        problems.unless(scenario.monitors.iter().any(takes), format!("{place}.matchers"), rule);
    }
}

/// Checks that `settle` fits within the run and is long enough for the monitors' policies.
fn check_settle(scenario: &Scenario, problems: &mut Problems) {
    let rests = scenario.duration - scenario.rests_from();
    if let Some(settle) = scenario.file.settle {
        let rule = format!(
            "must be at most what `duration` leaves after the last fault or change ({})",
            span(rests.max(0))
        );
        problems.unless(scenario.settle <= rests, "settle", rule);

        let least = rest::least(scenario);
        let rule = format!("must be at least {}: {}", span(least.time), least.why);
        problems.unless(ms(settle) >= least.time, "settle", rule);
    }
}
