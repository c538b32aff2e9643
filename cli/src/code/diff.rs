//! Formats the changes made by `apply`, in colour if standard output is a terminal.

use super::read::Resource;
use crate::print;
use hyperverge_api_types::{AppliedChange, ApplyAction, ApplyResult, OpenEnum};
use serde_json::Value;
use std::io::IsTerminal;

/// The diff symbol and ANSI colour code for each action.
const ACTIONS: [(ApplyAction, &str, &str); 4] = [
    (ApplyAction::Created, "+", "32"),
    (ApplyAction::Changed, "~", "33"),
    (ApplyAction::Ended, "-", "31"),
    (ApplyAction::Refused, "!", "31"),
];

/// A line of diff output. A resource's heading line also has a colour and a source location.
#[derive(Default)]
pub(super) struct Line<'a> {
    pub(super) text: String,
    place: &'a str,
    colour: Option<&'static str>,
}

pub(super) fn print(result: &ApplyResult, resources: &[Resource]) {
    let colours = std::io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    for Line { text, place, colour } in lines(result, resources) {
        print::coloured(&text, place, if colours { colour } else { None });
    }
}

/// Formats the diff. If any resource is rejected, nothing is applied, so only the rejected
/// resources are listed.
pub(super) fn lines<'a>(result: &ApplyResult, resources: &'a [Resource]) -> Vec<Line<'a>> {
    let refused = count(result, ApplyAction::Refused);
    let is_listed = |item: &&AppliedChange| refused == 0 || item.action.is(ApplyAction::Refused);
    let plain = |text| Line { text, ..Line::default() };

    let mut lines = Vec::new();
    for item in result.items.iter().filter(is_listed) {
        let (_, sign, colour) =
            ACTIONS.iter().find(|(one, _, _)| item.action.is(*one)).unwrap_or(&ACTIONS[1]);
        let written = item.index.and_then(|index| resources.get(index));
        let place = written.map_or("", |one| &one.place);
        let text = format!("{sign} {} {}", item.kind, item.name);
        lines.push(Line { text, place, colour: Some(colour) });
        lines.extend(details(item, written).iter().map(|text| plain(format!("    {text}"))));
    }

    lines.push(plain(match counted(result) {
        _ if refused > 0 => format!("{refused} refused, so nothing changes."),
        none if none.is_empty() => {
            format!("Nothing would change. {} resources are as described.", result.unchanged)
        }
        counted => format!("{counted}; {} unchanged.", result.unchanged),
    }));
    lines
}

fn details(item: &AppliedChange, written: Option<&Resource>) -> Vec<String> {
    let mut lines = Vec::new();
    for (field, values) in &item.changes {
        let (before, after) = (said(&values[0]), said(&values[1]));
        if item.action.is(ApplyAction::Created) {
            // For a new resource, show only the fields that the file sets.
            let is_written = written.is_some_and(|one| has(&one.fields, field));
            lines.extend(is_written.then(|| format!("{field}: {after}")));
        } else if field != "applied_by" {
            lines.push(format!("{field}: {before} -> {after}"));
        } else if values[0].is_null() {
            lines.insert(0, format!("It was made by hand. The source {after} adopts it."));
        } else {
            lines.insert(0, format!("The source {after} takes it over from the source {before}."));
        }
    }
    lines.extend(item.warnings.iter().map(|warning| format!("Warning: {warning}")));
    lines
}

/// Returns `true` if the resource file sets the given API field, such as `http.method`.
fn has(fields: &Value, field: &str) -> bool {
    let name = if field == "kind" { "type" } else { field };
    name != "name" && fields.pointer(&format!("/{}", name.replace('.', "/"))).is_some()
}

fn count(result: &ApplyResult, action: ApplyAction) -> usize {
    result.items.iter().filter(|item| item.action.is(action)).count()
}

/// Summarises the changes, for example as `2 created, 1 changed`.
pub(super) fn counted(result: &ApplyResult) -> String {
    let counts = ACTIONS.iter().map(|(action, _, _)| (count(result, *action), OpenEnum::Known(action)));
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
