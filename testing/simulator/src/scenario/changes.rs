//! Monitor edits, pauses and deletions that take place during a scenario.

use super::problems::Problems;
use super::read::within;
use super::{Monitor, Scenario, ms};
use crate::limits::{DURATION_MS, FAULTS, MONITORS};
use crate::world::truth::is_name_of;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Monitor fields that a scenario can change. The others determine the target's behaviour, which is
/// fixed at the start.
const CHANGEABLE: [&str; 8] =
    ["depends_on", "enabled", "interval", "labels", "notify", "policy", "regions", "runbook"];

/// A `[[changes]]` entry in a scenario file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChangeEntry {
    /// Time of the change, relative to the start of the run.
    pub at: Span,
    /// Monitor names, or patterns such as `shop*` and `*`.
    pub monitors: Vec<String>,
    /// Fields to overwrite in each matching monitor.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub set: Map<String, Value>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub delete: bool,
}

/// A scheduled change to a single monitor.
#[derive(Debug, Clone, PartialEq)]
pub struct Change {
    /// Time of the change, in milliseconds since the start of the run.
    pub at: i64,
    /// Index of the monitor in the scenario.
    pub monitor: usize,
    /// The new specification, or `None` to delete the monitor.
    pub spec: Option<MonitorSpec>,
    /// Zero-based index of the change's entry in the file.
    pub entry: usize,
}

/// Expands `entries` into changes to individual monitors, in chronological order.
pub(super) fn resolve(
    entries: &[ChangeEntry],
    monitors: &[Monitor],
) -> Result<Vec<Change>, Vec<FieldProblem>> {
    let mut problems = Problems::default();
    let few = entries.len() <= FAULTS;
    problems.unless(few, "changes", format!("must be at most {FAULTS}"));

    let mut present: Vec<Option<MonitorSpec>> =
        monitors.iter().map(|monitor| Some(monitor.spec.clone())).collect();
    let mut in_order: Vec<(usize, &ChangeEntry)> =
        entries.iter().enumerate().take(FAULTS).collect();
    in_order.sort_by_key(|(_, entry)| entry.at);

    let mut changes = Vec::new();
    for (index, entry) in in_order {
        let place = format!("changes[{index}]");
        if !is_well_formed(entry, &place, &mut problems) {
            continue;
        }

        let before = changes.len();
        for (monitor, known) in present.iter_mut().enumerate() {
            let named = |spec: &&mut MonitorSpec| {
                entry.monitors.iter().any(|pattern| is_name_of(pattern, &spec.name))
            };
            let Some(spec) = known.as_mut().filter(named) else { continue };
            let next = match entry.delete {
                true => None,
                false => match edited(spec, &entry.set) {
                    Ok(next) if next == *spec => continue,
                    Ok(next) => Some(next),
                    Err(found) => {
                        let set = format!("{place}.set");
                        found.into_iter().for_each(|it| problems.add(within(&set, it)));
                        break;
                    }
                },
            };
            if changes.len() == MONITORS {
                let rule = format!("must change at most {MONITORS} monitors in all");
                problems.add(FieldProblem::new("changes", rule));
                return Err(problems.into_list());
            }
            changes.push(Change { at: ms(entry.at), monitor, spec: next.clone(), entry: index });
            *known = next;
        }

        let rule = "change nothing: the monitors do not exist then, or already have these values";
        problems.unless(changes.len() > before, format!("{place}.monitors"), rule);
        check_parents(&present, &place, &mut problems);
    }

    let problems = problems.into_list();
    if problems.is_empty() { Ok(changes) } else { Err(problems) }
}

fn is_well_formed(entry: &ChangeEntry, place: &str, problems: &mut Problems) -> bool {
    let before = problems.len();
    let one = entry.delete == entry.set.is_empty();
    problems.unless(one, place, "must have either `set` or `delete = true`");
    let soon = ms(entry.at) <= DURATION_MS;
    problems.unless(soon, format!("{place}.at"), "must be at most 7d");
    for field in entry.set.keys().filter(|field| !CHANGEABLE.contains(&field.as_str())) {
        let rule = format!("cannot change in a scenario; these can: {}", CHANGEABLE.join(", "));
        problems.add(FieldProblem::new(format!("{place}.set.{field}"), rule));
    }
    problems.len() == before
}

/// Rejects changes that delete a monitor that another monitor depends on, as the API does.
fn check_parents(present: &[Option<MonitorSpec>], place: &str, problems: &mut Problems) {
    let there = || present.iter().flatten();
    for child in there() {
        let lost = |parent: &&String| !there().any(|spec| spec.name == **parent);
        for parent in child.depends_on.iter().filter(lost) {
            let rule = format!("leave `{}` without `{parent}`, on which it depends", child.name);
            problems.add(FieldProblem::new(format!("{place}.monitors"), rule));
        }
    }
}

fn edited(spec: &MonitorSpec, set: &Map<String, Value>) -> Result<MonitorSpec, Vec<FieldProblem>> {
    let value = serde_json::to_value(spec).ok();
    let Some(Value::Object(mut fields)) = value else { return Ok(spec.clone()) };
    fields.extend(set.iter().map(|(name, value)| (name.clone(), value.clone())));
    MonitorSpec::from_json(Value::from(fields).to_string().as_bytes())
}

impl Scenario {
    /// Returns the scenario with all changes applied. Deleted monitors are represented as paused.
    pub(super) fn changed(&self) -> Self {
        let mut changed = self.clone();
        for change in &self.changes {
            let spec = &mut changed.monitors[change.monitor].spec;
            match &change.spec {
                Some(next) => spec.clone_from(next),
                None => spec.enabled = false,
            }
        }
        changed
    }
}
