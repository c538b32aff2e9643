//! Incidents about unusual latency: one for a region, and one for monitors that are slow everywhere.
//!
//! They exist only while a route names the subject `latency`. Routes with other labels get their
//! own incidents, so that one team neither hears of nor acknowledges the monitors of another.

use super::finding::{Finding, slowdowns};
use super::{ComparedMonitor, ComparedRegion, group};
use crate::correlation::{Scope, Verdict};
use crate::incident::{Change, EventKind, Incident, Intent, LatencySubject};
use crate::latency::Ending;
use crate::notification::suppression::Suppression;
use crate::notification::{Labels, NoticeKind, has_labels};
use crate::severity::Severity;
use std::collections::{BTreeMap, BTreeSet};

/// The cause of such an incident.
pub const CAUSE: &str = "unusual_latency";
/// How long the notification waits at most for the other monitors of the region, ms.
const GATHER_MS: i64 = 120_000;
/// How many monitors a summary names.
const NAMED: usize = 5;

/// What the planner needs of an organisation.
#[derive(Debug)]
pub struct Input<'a> {
    /// The labels of each route that asks.
    pub selectors: &'a BTreeSet<Labels>,
    /// The monitors that have a slowdown.
    pub monitors: &'a [ComparedMonitor],
    pub suppressions: &'a [Suppression],
    /// Open incidents, each with when and how the newest slowdown of its region ended.
    pub open: &'a [(Incident, Option<(i64, Ending)>)],
    pub group_wait_ms: i64,
}

/// A change of one subject's incident.
#[derive(Debug)]
pub struct SubjectChange<'a> {
    pub id: String,
    pub name: &'a str,
    pub change: Change,
    /// When the checks were as usual again, if the change resolves it.
    pub recovered_at: Option<i64>,
}

/// Opens, updates and resolves the incidents.
pub fn plan<'a>(input: &Input<'a>, now: i64) -> Vec<SubjectChange<'a>> {
    let (mut reported, lasting) = subjects(input);
    let mut changes = Vec::new();
    for (incident, end) in input.open {
        let id = incident.subject_id.clone();
        let change = match reported.remove(&id) {
            Some(findings) => update(incident, &findings),
            None if lasting.contains(&id) => None,
            None => Some(resolve(incident, end.map(|(_, ending)| ending), input.selectors, now)),
        };
        let name = &incident.subject_name;
        let is_over = change.as_ref().is_some_and(|it| it.kind == EventKind::Resolved);
        let recovered_at = end.filter(|_| is_over).map(|(at, _)| at.max(incident.started_at));
        changes.extend(change.map(|change| SubjectChange { id, name, change, recovered_at }));
    }
    for (id, findings) in reported.into_iter().filter(|(_, all)| all.iter().any(is_slow_now)) {
        let name = findings[0].region.map_or("all regions", |region| &region.name);
        let interval_ms = findings.iter().map(|it| it.monitor.interval_ms).max().unwrap_or(0);
        let due_at = now + input.group_wait_ms.max(interval_ms.min(GATHER_MS) + 5_000);
        let intent = Some(Intent { kind: NoticeKind::Opened, due_at, quiet: true });
        let change = Change { intent, ..describe(EventKind::Opened, &findings) };
        changes.push(SubjectChange { id, name, change, recovered_at: None });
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

/// Durations change with every check, so only another place, other monitors or other regions are news.
fn update(incident: &Incident, findings: &[Finding<'_>]) -> Option<Change> {
    let change = describe(EventKind::Changed, findings);
    let [known, present] = [&incident.summary, &change.summary]
        .map(|summary| (summary.split(':').next(), summary.rsplit(", for ").next()));
    let is_news = known != present;
    is_news.then_some(Change { started_at: incident.started_at, ..change })
}

fn names(findings: &[Finding<'_>]) -> String {
    let names: BTreeSet<&str> = findings.iter().map(|it| &*it.monitor.name).collect();
    let named = names.iter().copied().take(NAMED).collect::<Vec<_>>().join(", ");
    match names.len().saturating_sub(NAMED) {
        0 => format!("All slow monitors: {named}"),
        more => format!("All slow monitors: {named} and {more} more"),
    }
}

fn describe(kind: EventKind, findings: &[Finding<'_>]) -> Change {
    let largest = group(findings.iter().cloned()).remove(0);
    let scope = if largest.typical.region.is_some() { Scope::Local } else { Scope::Global };
    change(kind, scope, format!("{} {}", largest.summary(), names(findings)), largest.typical.since)
}

fn resolve(
    incident: &Incident,
    ending: Option<Ending>,
    asked: &BTreeSet<Labels>,
    now: i64,
) -> Change {
    let news = match ending {
        _ if !asked.contains(&incident.facts(None).labels) => {
            "is not reported any more, because no route asks"
        }
        Some(Ending::Recovered) => "is over",
        Some(Ending::Adopted) => "has lasted so long that it counts as usual",
        _ => "cannot be followed any more: the monitors fail, were changed, or have no data",
    };
    let summary = format!("the unusual latency in {} {news}", incident.subject_name);
    let intent = Intent { kind: NoticeKind::Resolved, due_at: now, quiet: true };
    let resolved = change(EventKind::Resolved, incident.scope, summary, incident.started_at);
    Change { intent: Some(intent), ..resolved }
}

fn change(kind: EventKind, scope: Scope, summary: String, started_at: i64) -> Change {
    Change {
        kind,
        verdict: Verdict::Degraded,
        scope,
        severity: Severity::Warning,
        cause: Some(CAUSE.to_owned()),
        summary,
        started_at,
        regions: Vec::new(),
        intent: None,
        reasons: vec!["a route names the subject `latency`".to_owned()],
    }
}
