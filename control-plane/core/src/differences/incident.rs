//! Incidents about unusual latency: one for a region, and one for monitors that are slow everywhere.
//!
//! They exist only while a route names the subject `latency`. Routes with other labels get their
//! own incidents, so that one team neither hears of nor acknowledges the monitors of another.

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

/// The cause of such an incident.
pub const CAUSE: &str = "unusual_latency";
/// How long the notification waits at most for the other monitors of the region, ms.
const GATHER_MS: TimeDelta = TimeDelta::from_mins(2);
/// How many monitors a summary names.
const NAMED: usize = 5;
const REASON: &str = "a route names the subject `latency`";

/// What the planner needs of an organisation.
#[derive(Debug)]
pub struct Input<'a> {
    /// The labels of each route that asks.
    pub selectors: &'a BTreeSet<Labels>,
    /// The monitors that have a slowdown.
    pub monitors: &'a [ComparedMonitor],
    pub suppressions: &'a [Suppression],
    /// Open incidents, each with when and how the newest slowdown of its region ended.
    pub open: &'a [(Incident, Option<(Timestamp, Ending)>)],
    pub group_wait_ms: TimeDelta,
}

/// A change of one subject's incident.
#[derive(Debug)]
pub struct SubjectChange<'a> {
    pub id: String,
    pub name: &'a str,
    pub change: Change,
    /// When the checks were as usual again, if the change resolves it.
    pub recovered_at: Option<Timestamp>,
}

/// Opens, updates and resolves the incidents.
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

/// The findings that nothing suppresses by subject, and all subjects that are still slow.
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
            // Failures and missing data are no recovery.
            let is_usual =
                |it: &ComparedRegion| it.slowdown.is_none() && it.is_above_band == Some(false);
            if monitor.is_slow_everywhere()
                || (monitor.regions.len() > 1 && !monitor.regions.iter().any(is_usual))
            {
                lasting.insert(id(None));
            }
            for finding in slowdowns(monitor).into_iter().filter(|_| !is_suppressed) {
                reported.entry(id(finding.region)).or_default().push(finding);
            }
        }
    }
    (reported, lasting)
}

/// The last region that recovers must not get an incident. Nor must an outlier beside a slow region.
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
    // Durations change with every check, so only another place, other monitors or other regions are news.
    let place = typical.region.map_or("", |region| &region.name);
    let members = [format!("in {place}"), format!("elsewhere {}", typical.elsewhere as u8), names];
    Failure {
        verdict: Verdict::Degraded,
        scope: if typical.region.is_some() { Scope::Local } else { Scope::Global },
        details: Details { members: members.into(), ..Details::default() },
        ..Failure::warning(CAUSE, summary, typical.since, REASON)
    }
}

/// `end`: when and how the newest slowdown of its region ended.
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
