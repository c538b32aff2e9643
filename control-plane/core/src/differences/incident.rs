//! Plans incidents for unusual latency: one per region, plus one for monitors that are slow
//! everywhere.
//!
//! These incidents only exist while a notification route matches the `latency` subject. Routes with
//! different labels get separate incidents, so that a team isn't notified about, and doesn't
//! acknowledge, another team's monitors.

use super::finding::{Finding, slowdowns};
use super::{ComparedMonitor, ComparedRegion, group};
use crate::correlation::{Scope, Verdict};
use crate::incident::{
    Change, Closing, Condition, Details, EventKind, Failure, Incident, LatencySubject, Notify,
    Open, follow,
};
use crate::latency::Ending;
use crate::notification::suppression::Suppression;
use crate::notification::{Labels, has_labels};
use crate::recovery::{self, Observation, Proof};
use crate::time::{TimeDelta, Timestamp};
use std::collections::{BTreeMap, BTreeSet};

/// The cause recorded for latency incidents.
pub const CAUSE: &str = "unusual_latency";
/// Maximum time that a notification waits to include the region's other slow monitors.
const GATHER_MS: TimeDelta = TimeDelta::from_mins(2);
/// Maximum number of monitors listed in a summary.
const NAMED: usize = 5;
const REASON: &str = "a route names the subject `latency`";

/// The state needed to plan an organisation's latency incidents.
#[derive(Debug)]
pub struct Input<'a> {
    /// The label selectors of the routes that subscribe to latency incidents.
    pub selectors: &'a BTreeSet<Labels>,
    /// The monitors that have a slowdown.
    pub monitors: &'a [ComparedMonitor],
    pub suppressions: &'a [Suppression],
    /// Open incidents, each with the end time and end reason of its region's latest slowdown.
    pub open: &'a [(Incident, Option<(Timestamp, Ending)>)],
    pub group_wait_ms: TimeDelta,
}

/// A change to one subject's incident.
#[derive(Debug)]
pub struct SubjectChange<'a> {
    pub id: String,
    pub name: &'a str,
    pub change: Change,
    /// When response times returned to the baseline, if this change resolves the incident.
    pub recovered_at: Option<Timestamp>,
}

/// Returns the changes that open, update and resolve latency incidents.
pub fn plan<'a>(input: &Input<'a>, now: Timestamp) -> Vec<SubjectChange<'a>> {
    let (mut reported, lasting) = subjects(input);
    let mut changes = Vec::new();

    for (incident, end) in input.open {
        let id = incident.subject_id.clone();
        let condition = match reported.remove(&id) {
            Some(findings) => failure(&findings).into(),
            None if lasting.contains(&id) => Condition::Unseen,
            None => over(incident, *end, input.selectors, now),
        };
        let Incident { verdict, scope, started_at, opened_at, .. } = *incident;
        let (cause, details) = (incident.cause.clone(), incident.details.clone());
        let open = Open { cause, details, ..Open::new(verdict, scope, started_at, opened_at) };
        let (name, change) = (&incident.subject_name, follow(Some(&open), condition, now));
        let is_over = change.as_ref().is_some_and(|it| it.kind() == EventKind::Resolved);
        let recovered_at = end.filter(|_| is_over).map(|(at, _)| at.max(started_at));
        changes.extend(change.map(|change| SubjectChange { id, name, change, recovered_at }));
    }

    for (id, findings) in reported.into_iter().filter(|(_, all)| all.iter().any(is_slow_now)) {
        let name = findings[0].region.map_or("all regions", |region| &region.name);
        let interval_ms =
            findings.iter().map(|it| it.monitor.interval_ms).max().unwrap_or(TimeDelta::ZERO);
        let wait_ms = input.group_wait_ms.max(interval_ms.min(GATHER_MS) + TimeDelta::from_secs(5));
        let failure = Failure { notify: Notify::IfWorse { wait_ms }, ..failure(&findings) };
        let change = follow(None, failure.into(), now);
        changes.extend(change.map(|change| SubjectChange { id, name, change, recovered_at: None }));
    }
    changes
}

/// Returns the unsuppressed findings keyed by subject ID, and the IDs of all subjects that are
/// still slow.
fn subjects<'a>(input: &Input<'a>) -> (BTreeMap<String, Vec<Finding<'a>>>, BTreeSet<String>) {
    let (mut reported, mut lasting) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
    for monitor in input.monitors {
        let covers = |it: &Suppression| it.matchers.take_monitor(&monitor.name, &monitor.labels);
        let is_suppressed = input.suppressions.iter().any(covers);
        for labels in input.selectors.iter().filter(|it| has_labels(&monitor.labels, it)) {
            let id = |region: Option<&ComparedRegion>| {
                LatencySubject { region_id: region.map(|it| it.id), labels: labels.clone() }.id()
            };
            let slow = monitor.regions.iter().filter(|region| region.slowdown.is_some());
            lasting.extend(slow.map(Some).map(id));

            // Only a check within the baseline counts as a recovery. Failures and missing data
            // don't.
            let is_usual =
                |it: &ComparedRegion| it.slowdown.is_none() && it.is_above_band == Some(false);
            if monitor.is_slow_everywhere()
                || (monitor.regions.len() > 1 && !monitor.regions.iter().any(is_usual))
            {
                lasting.insert(id(None));
            }
            if !is_suppressed {
                for finding in slowdowns(monitor) {
                    reported.entry(id(finding.region)).or_default().push(finding);
                }
            }
        }
    }
    (reported, lasting)
}

/// Returns `true` if the latest checks confirm the slowdown.
///
/// This avoids opening an incident for the last region to recover, or for a single outlier while
/// another region is slow.
fn is_slow_now(finding: &Finding<'_>) -> bool {
    let is_slow = |it: &ComparedRegion| it.slowdown.is_some() && it.is_above_band == Some(true);
    let slow_regions = finding.monitor.regions.iter().filter(|it| is_slow(it));
    finding.region.map_or_else(|| slow_regions.count() > 1, is_slow)
}

fn names(findings: &[Finding<'_>]) -> String {
    let names: BTreeSet<&str> = findings.iter().map(|it| &*it.monitor.name).collect();
    let named = names.iter().copied().take(NAMED).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(NAMED) {
        0 => format!("All slow monitors: {named}"),
        more => format!("All slow monitors: {named} and {more} more"),
    }
}

fn failure(findings: &[Finding<'_>]) -> Failure {
    let largest = group(findings.iter().cloned()).remove(0);
    let (typical, names) = (&largest.typical, names(findings));
    let summary = format!("{} {names}", largest.summary());

    // Response times change with every check, so only update the incident when its region, its
    // monitors or the status of the other regions changes.
    let place = typical.region.map_or("", |region| &region.name);
    let members = [format!("in {place}"), format!("elsewhere {}", typical.elsewhere as u8), names];
    Failure {
        verdict: Verdict::Degraded,
        scope: if typical.region.is_some() { Scope::Local } else { Scope::Global },
        details: Details { members: members.into(), ..Details::default() },
        ..Failure::warning(CAUSE, summary, typical.since, REASON)
    }
}

/// Returns the condition for an incident that no longer has any slow monitors. `end` is the end
/// time and end reason of the region's latest slowdown.
fn over(
    incident: &Incident,
    end: Option<(Timestamp, Ending)>,
    asked: &BTreeSet<Labels>,
    now: Timestamp,
) -> Condition {
    let closing = |news: &str| {
        let summary = format!("the unusual latency in {} {news}", incident.subject_name);
        Closing::new(summary, REASON)
    };

    let recovered_at = end.filter(|(_, ending)| *ending == Ending::Recovered).map(|(at, _)| at);
    match (
        Proof::from_observation(
            recovered_at.map(Observation::NormalLatency),
            incident.started_at,
            now,
        ),
        end,
    ) {
        _ if !asked.contains(&incident.facts(None).labels) => {
            closing("is not reported any more, because no route asks")
                .because(recovery::Ending::RuleOff)
        }
        (proof @ Some(_), _) => closing("is over").if_proven(proof),
        (_, Some((_, Ending::Adopted))) => {
            closing("has lasted so long that it counts as usual").because(recovery::Ending::Usual)
        }
        _ => {
            closing("cannot be followed any more: the monitors fail, were changed, or have no data")
                .because(recovery::Ending::Unobserved)
        }
    }
}
