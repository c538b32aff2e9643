//! Monitor edits, pauses and deletions that take place during a scenario.

use super::problems::ValidationErrors;
use super::read::with_path_prefix;
use super::{Monitor, Scenario, to_millis};
use crate::limits::{MAX_DURATION_MS, MAX_FAULTS, MAX_MONITORS};
use crate::world::truth::matches_pattern;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Monitor fields that a scenario can change. The others determine the target's behaviour, which is
/// fixed at the start.
const MUTABLE_FIELDS: [&str; 8] =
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
    pub entry_index: usize,
}

/// Expands `entries` into changes to individual monitors, in chronological order.
pub(super) fn resolve(
    entries: &[ChangeEntry],
    monitors: &[Monitor],
) -> Result<Vec<Change>, Vec<FieldProblem>> {
    let mut errors = ValidationErrors::default();
    let within_limit = entries.len() <= MAX_FAULTS;
    errors.ensure(within_limit, "changes", format!("must be at most {MAX_FAULTS}"));

    let mut specs: Vec<Option<MonitorSpec>> =
        monitors.iter().map(|monitor| Some(monitor.spec.clone())).collect();
    let mut sorted_entries: Vec<(usize, &ChangeEntry)> =
        entries.iter().enumerate().take(MAX_FAULTS).collect();
    sorted_entries.sort_by_key(|(_, entry)| entry.at);

    let mut changes = Vec::new();
    for (index, entry) in sorted_entries {
        let path = format!("changes[{index}]");
        if !is_well_formed(entry, &path, &mut errors) {
            continue;
        }

        let previous_len = changes.len();
        for (monitor, current_spec) in specs.iter_mut().enumerate() {
            let is_selected = |spec: &&mut MonitorSpec| {
                entry.monitors.iter().any(|pattern| matches_pattern(pattern, &spec.name))
            };
            let Some(spec) = current_spec.as_mut().filter(is_selected) else { continue };
            let new_spec = if entry.delete {
                None
            } else {
                match apply_overrides(spec, &entry.set) {
                    Ok(next) if next == *spec => continue,
                    Ok(next) => Some(next),
                    Err(spec_errors) => {
                        let set_path = format!("{path}.set");
                        spec_errors
                            .into_iter()
                            .for_each(|error| errors.add(with_path_prefix(&set_path, error)));
                        break;
                    }
                }
            };
            if changes.len() == MAX_MONITORS {
                let message = format!("must change at most {MAX_MONITORS} monitors in all");
                errors.add(FieldProblem::new("changes", message));
                return Err(errors.into_vec());
            }
            changes.push(Change {
                at: to_millis(entry.at),
                monitor,
                spec: new_spec.clone(),
                entry_index: index,
            });
            *current_spec = new_spec;
        }

        let message =
            "change nothing: the monitors do not exist then, or already have these values";
        errors.ensure(changes.len() > previous_len, format!("{path}.monitors"), message);
        check_parents(&specs, &path, &mut errors);
    }

    let errors = errors.into_vec();
    if errors.is_empty() { Ok(changes) } else { Err(errors) }
}

fn is_well_formed(entry: &ChangeEntry, path: &str, errors: &mut ValidationErrors) -> bool {
    let previous_len = errors.len();
    let has_one_action = entry.delete == entry.set.is_empty();
    errors.ensure(has_one_action, path, "must have either `set` or `delete = true`");
    let in_range = to_millis(entry.at) <= MAX_DURATION_MS;
    errors.ensure(in_range, format!("{path}.at"), "must be at most 7d");
    for field in entry.set.keys().filter(|field| !MUTABLE_FIELDS.contains(&field.as_str())) {
        let message =
            format!("cannot change in a scenario; these can: {}", MUTABLE_FIELDS.join(", "));
        errors.add(FieldProblem::new(format!("{path}.set.{field}"), message));
    }
    errors.len() == previous_len
}

/// Rejects changes that delete a monitor that another monitor depends on, as the API does.
fn check_parents(specs: &[Option<MonitorSpec>], path: &str, errors: &mut ValidationErrors) {
    let remaining_specs = || specs.iter().flatten();
    for child in remaining_specs() {
        let is_missing = |parent: &&String| !remaining_specs().any(|spec| spec.name == **parent);
        for parent in child.depends_on.iter().filter(is_missing) {
            let message = format!("leave `{}` without `{parent}`, on which it depends", child.name);
            errors.add(FieldProblem::new(format!("{path}.monitors"), message));
        }
    }
}

fn apply_overrides(
    spec: &MonitorSpec,
    overrides: &Map<String, Value>,
) -> Result<MonitorSpec, Vec<FieldProblem>> {
    let value = serde_json::to_value(spec).ok();
    let Some(Value::Object(mut fields)) = value else { return Ok(spec.clone()) };
    fields.extend(overrides.iter().map(|(name, value)| (name.clone(), value.clone())));
    MonitorSpec::from_json(Value::from(fields).to_string().as_bytes())
}

impl Scenario {
    /// Returns the scenario with all changes applied. Deleted monitors are represented as paused.
    pub(super) fn with_changes_applied(&self) -> Self {
        let mut scenario = self.clone();
        for change in &self.changes {
            let spec = &mut scenario.monitors[change.monitor].spec;
            match &change.spec {
                Some(new_spec) => spec.clone_from(new_spec),
                None => spec.enabled = false,
            }
        }
        scenario
    }
}
