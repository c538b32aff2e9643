//! Selects which operations to import as monitors.

use super::Options;
use super::document::{Operation, items};
use crate::effects;

/// Returns the selection flags that match no operation, formatted as on the command line.
pub(super) fn unused(options: &Options, all: &[Operation<'_>]) -> Vec<String> {
    let of = |flag: &str, texts: &[String], test: fn(&Operation<'_>, &str) -> bool| {
        let unused = texts.iter().filter(|text| !all.iter().any(|one| test(one, text)));
        unused.map(|text| format!("--{flag} {text}")).collect::<Vec<_>>()
    };
    [
        of("tag", &options.tags, has_tag),
        of("path", &options.paths, is_below),
        of("operation", &options.operations, is_named),
        of("exclude", &options.exclude, matches),
    ]
    .concat()
}

pub(super) fn is_chosen(options: &Options, operation: &Operation<'_>) -> bool {
    let Options { tags, paths, operations, exclude, .. } = options;
    let is_included = chooses_all(options)
        || tags.iter().any(|tag| has_tag(operation, tag))
        || paths.iter().any(|path| is_below(operation, path))
        || operations.iter().any(|id| is_named(operation, id));
    is_included && !exclude.iter().any(|text| matches(operation, text))
}

/// Returns an error if a GET operation is deprecated or appears unsafe to repeat, unless it was
/// selected explicitly with `--operation`.
pub(super) fn judge(options: &Options, operation: &Operation<'_>) -> Result<(), String> {
    let titles = [operation.id(), operation.fields["summary"].as_str()];
    let verb = effects::in_path(operation.path)
        .or_else(|| titles.into_iter().flatten().find_map(effects::in_title));
    let why = match verb {
        _ if options.operations.iter().any(|id| is_named(operation, id)) => return Ok(()),
        Some(verb) => format!("it seems to {verb} something, and each check would repeat that"),
        None if effects::issues_credentials(operation.path) => {
            "it seems to issue credentials, and each check would get new ones".to_owned()
        }
        None if operation.fields["deprecated"] == true => "it is deprecated".to_owned(),
        None => return Ok(()),
    };

    let name = operation.id().unwrap_or(operation.path);
    let others = if chooses_all(options) { "--path / " } else { "" };
    Err(format!("{why}. To import it too, add `{others}--operation {name}`"))
}

fn chooses_all(options: &Options) -> bool {
    options.tags.is_empty() && options.paths.is_empty() && options.operations.is_empty()
}

fn matches(operation: &Operation<'_>, text: &str) -> bool {
    has_tag(operation, text)
        || is_named(operation, text)
        || (text.starts_with('/') && is_below(operation, text))
}

fn has_tag(operation: &Operation<'_>, tag: &str) -> bool {
    let mut tags = items(&operation.fields["tags"]).filter_map(|one| one.as_str());
    tags.any(|one| one.trim().to_lowercase() == tag.trim().to_lowercase())
}

fn is_named(operation: &Operation<'_>, text: &str) -> bool {
    let names = [operation.id().unwrap_or(operation.path), operation.path, &operation.title()];
    names.iter().any(|name| name.eq_ignore_ascii_case(text.trim()))
}

fn is_below(operation: &Operation<'_>, path: &str) -> bool {
    let mut own = operation.path.split('/').filter(|part| !part.is_empty());
    let mut wanted = path.trim().split('/').filter(|part| !part.is_empty());
    wanted.all(|part| {
        own.next().is_some_and(|own| match part.strip_suffix('*') {
            Some(start) => own.starts_with(start.trim_end_matches('*')),
            None => own == part,
        })
    })
}
