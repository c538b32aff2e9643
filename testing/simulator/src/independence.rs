//! Runs a scenario with and without its neighbours, and checks that they don't affect the alerts of
//! the other monitors.
//!
//! A *neighbour* is a monitor or channel whose name starts with [`NEIGHBOUR`]. It must share no host
//! or dependency with the other monitors.

use crate::control::note::ChannelMessage;
use crate::report::{Report, build_report};
use crate::scenario::{Fault, Scenario};
use crate::world::topology::MonitorIndex;
use crate::world::{Options, World};
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::duration::Span;
use std::collections::{BTreeMap, BTreeSet};

pub const NEIGHBOUR: &str = "neighbour";

/// Any extra traffic moves results by up to a second, which can decide whether a recheck runs just
/// before or after a fault ends. A difference only counts if none of these link delays causes it
/// without the neighbours.
const OTHER_LINK_DELAYS_MS: [u64; 8] = [1, 40, 80, 150, 250, 350, 500, 700];

/// What a message does for one of its monitors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    Page,
    Escalation,
    Recovery,
}

/// When a channel heard about a monitor, in milliseconds since the start of the run.
#[derive(Debug, Clone, Copy)]
struct Delivery {
    /// When the channel was paged about the problem. This is earlier than `named_at` if the monitor
    /// joined an open alert.
    alerted_at: i64,
    named_at: i64,
}

/// Keyed by the names of the monitor and the channel.
type Deliveries<'a> = BTreeMap<(&'a str, &'a str, Purpose), Vec<Delivery>>;

/// Returns the report of the run with neighbours. Its violations include the differences from the
/// run without them.
pub fn simulate_pair(scenario: &Scenario, seed: u64) -> Report {
    let beside = run(scenario, seed);
    let mut baseline = without_neighbours(scenario);
    let alone = run(&baseline, seed);

    let mut differences = compare(&alone, &beside);
    for delay_ms in OTHER_LINK_DELAYS_MS {
        if differences.is_empty() {
            break;
        }
        baseline.regions.iter_mut().for_each(|region| region.delay = Span::from_millis(delay_ms));
        let remaining = compare(&run(&baseline, seed), &beside);
        differences.retain(|key, _| remaining.contains_key(key));
    }

    let mut report = build_report(&beside);
    let mut violations = Vec::from_iter(differences.into_values());
    violations.extend(find_shared_alerts(&beside));
    violations.append(&mut report.violations);
    violations.extend(alone.reference.violations.iter().map(|text| format!("alone, {text}")));
    Report { ok: report.ok && violations.is_empty(), violations, ..report }
}

fn run(scenario: &Scenario, seed: u64) -> World {
    let mut world = World::new(scenario, Options { seed, alerting_enabled: true });
    world.run();
    world
}

fn is_neighbour(name: &str) -> bool {
    name.starts_with(NEIGHBOUR)
}

fn without_neighbours(scenario: &Scenario) -> Scenario {
    let affects_neighbours = |fault: &Fault| fault.monitors.iter().any(|name| is_neighbour(name));
    let mut alone = scenario.clone();
    alone.monitors.retain(|monitor| !is_neighbour(monitor.name()));
    alone.faults.retain(|fault| !affects_neighbours(fault));
    alone.routes.retain(|route| !is_neighbour(&route.name));
    alone.acknowledgements.retain(|acknowledgement| !is_neighbour(&acknowledgement.channel));
    alone
}

/// Returns a description of each difference, keyed by the message that it concerns.
fn compare(alone: &World, beside: &World) -> BTreeMap<String, String> {
    let expected = list_deliveries(alone);
    let actual = list_deliveries(beside);
    let keys: BTreeSet<_> = expected.keys().chain(actual.keys()).collect();

    let mut differences = BTreeMap::new();
    for key @ (monitor, channel, purpose) in keys {
        let expected = expected.get(key).map_or(&[][..], Vec::as_slice);
        let actual = actual.get(key).map_or(&[][..], Vec::as_slice);
        let subject = format!("{purpose:?} for {monitor} to {channel}");
        if expected.len() != actual.len() {
            let (expected, actual) = (expected.len(), actual.len());
            let text = format!("{subject}: {expected} alone, but {actual} beside the neighbours");
            differences.insert(subject, text);
            continue;
        }

        let group_wait_ms = beside.topology.group_wait_ms;
        let mut pairs = expected.iter().zip(actual);
        let late =
            pairs.find(|(expected, actual)| actual.alerted_at > expected.named_at + group_wait_ms);
        if let Some((expected, actual)) = late {
            let text = format!(
                "{subject}: at {} ms alone, but at {} ms beside the neighbours",
                expected.named_at, actual.alerted_at
            );
            differences.insert(subject, text);
        }
    }
    differences
}

/// Lists the messages about the monitors that aren't neighbours.
fn list_deliveries(world: &World) -> Deliveries<'_> {
    let mut deliveries = Deliveries::new();
    let mut opened_at = BTreeMap::new();
    for (at, message) in &world.messages {
        let notice = &message.notice;
        let alert = (message.incident, message.channel);
        let is_escalation =
            notice.follow_up.as_ref().is_some_and(|follow_up| follow_up.step.is_some());
        let is_mixed = is_shared(world, message);
        if notice.kind == NoticeKind::Opened && !is_mixed {
            opened_at.insert(alert, *at);
        }

        for id in &message.members {
            let Some(monitor) = incident_monitor(world, *id) else { continue };
            let name = world.topology.monitors[monitor].name();
            let is_new = message.newly_announced.contains(id);
            let purpose = match notice.kind {
                _ if is_neighbour(name) => continue,
                NoticeKind::Resolved => Purpose::Recovery,
                // An update to a neighbour's alert pages nobody.
                NoticeKind::Widened if is_mixed => continue,
                _ if is_new || notice.realert.is_new => Purpose::Page,
                _ if is_escalation => Purpose::Escalation,
                _ => continue,
            };
            let alerted_at = match opened_at.get(&alert) {
                Some(opened_at) if is_new && purpose == Purpose::Page => *opened_at,
                _ => *at,
            };
            let key = (name, world.topology.channels[message.channel].as_str(), purpose);
            deliveries.entry(key).or_default().push(Delivery { alerted_at, named_at: *at });
        }
    }
    deliveries
}

/// Reports the first message that is about both a neighbour and another monitor.
fn find_shared_alerts(world: &World) -> Option<String> {
    let (at, message) = world.messages.iter().find(|(_, message)| is_shared(world, message))?;
    let channel = &world.topology.channels[message.channel];
    Some(format!("the message to {channel} at {at} ms mixes a neighbour with another monitor"))
}

fn is_shared(world: &World, message: &ChannelMessage) -> bool {
    let incidents = message.members.iter().chain([&message.incident]);
    let monitors = incidents.filter_map(|id| incident_monitor(world, *id));
    let sides: BTreeSet<bool> =
        monitors.map(|monitor| is_neighbour(world.topology.monitors[monitor].name())).collect();
    sides.len() > 1
}

fn incident_monitor(world: &World, incident: u64) -> Option<MonitorIndex> {
    let (kind, monitor) = world.control.db.incidents.get(&incident)?.subject;
    (kind == SubjectKind::Monitor).then_some(monitor)
}
