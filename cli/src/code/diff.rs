//! Prints what would change, in colour if standard output is a terminal.

use super::read::Resource;
use crate::print;
use hyperverge_api_types::{AppliedChange, ApplyAction, ApplyResult, Word};
use serde_json::Value;
use std::io::IsTerminal;

/// What happens to a resource, with its sign and its ANSI colour.
const ACTIONS: [(ApplyAction, &str, &str); 4] = [
    (ApplyAction::Created, "+", "32"),
    (ApplyAction::Changed, "~", "33"),
    (ApplyAction::Ended, "-", "31"),
    (ApplyAction::Refused, "!", "31"),
];

pub(super) fn print(result: &ApplyResult, resources: &[Resource]) {
    let colours = std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    for AppliedChange { index, kind, name, action, changes, warnings, .. } in &result.items {
        let (_, sign, colour) =
            ACTIONS.iter().find(|(one, _, _)| action.is(*one)).unwrap_or(&ACTIONS[1]);
        let written = index.and_then(|index| resources.get(index));
        let place = written.map_or("", |one| &one.place);
        print::coloured(&format!("{sign} {kind} {name}"), place, colours.then_some(*colour));
        for (field, values) in changes {
            let (before, after) = (said(&values[0]), said(&values[1]));
            if !action.is(ApplyAction::Created) {
                print::line(&format!("    {field}: {before} -> {after}"));
            } else if written.is_some_and(|one| has(&one.fields, field)) {
                // For a new resource, show only the fields that the file sets.
                print::line(&format!("    {field}: {after}"));
            }
        }
        for warning in warnings {
            print::line(&format!("    Warning: {warning}"));
        }
    }
    print::line(&match counted(result) {
        none if none.is_empty() => {
            format!("Nothing would change. {} resources are as described.", result.unchanged)
        }
        counted => format!("{counted}; {} unchanged.", result.unchanged),
    });
}

/// Whether a file sets a field such as `http.method` of the API.
fn has(fields: &Value, field: &str) -> bool {
    let name = if field == "kind" { "type" } else { field };
    name != "name" && fields.pointer(&format!("/{}", name.replace('.', "/"))).is_some()
}

/// `2 created, 1 changed`.
pub(super) fn counted(result: &ApplyResult) -> String {
    let count = |action| result.items.iter().filter(|item| item.action.is(action)).count();
    let counts = ACTIONS.iter().map(|(action, _, _)| (count(*action), Word::Known(action)));
    counts
        .filter(|(count, _)| *count > 0)
        .map(|(count, action)| format!("{count} {action}"))
        .collect::<Vec<_>>()
        .join(", ")
}

fn said(value: &Value) -> String {
    match value {
        Value::Null => "none".to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
