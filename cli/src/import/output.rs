//! Writes the files and the report of an import.

use super::draft::each_text;
use super::imported::{Imported, unique};
use super::resource;
use crate::print;
use crate::session::yaml;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;

/// Writes a file for each resource into `folder`, or else prints them.
pub(super) fn write(imported: &Imported, folder: Option<&Path>) -> Result<()> {
    for (whose, what) in &imported.left_out {
        report(&format!("not imported: {whose}: {what}"));
    }
    ensure!(!imported.monitors.is_empty(), "found no monitor that can be imported");
    let (mut names, mut variables) = (BTreeSet::new(), BTreeSet::new());
    for (name, mut resource) in resources(imported) {
        each_text(&mut resource, &mut |text| variables.extend(required_variables(text)));
        let text = yaml(&resource);
        match folder {
            Some(folder) => save(folder, &unique(&name, '-', &mut names), &text)?,
            None => print::text(&format!("---\n{text}")),
        }
    }
    for name in variables {
        report(&format!("set the environment variable {name} for `apply`"));
    }
    report(&summary(imported));
    Ok(())
}

/// Each resource, with the name of its file.
fn resources(imported: &Imported) -> impl Iterator<Item = (String, Value)> {
    let monitors = imported.monitors.iter().map(|one| (one.spec.name.clone(), resource::of(one)));
    let pages = imported.pages.iter();
    let pages = pages.map(|page| (format!("status-page-{}", page.name), resource::of_page(page)));
    let channels = imported.channels.iter();
    let channels = channels.map(|one| (format!("channel-{}", one.name), resource::of_channel(one)));
    monitors.chain(pages).chain(channels)
}

fn save(folder: &Path, name: &str, text: &str) -> Result<()> {
    let file = folder.join(format!("{name}.yaml"));
    let differs = std::fs::read(&file).is_ok_and(|old| old != text.as_bytes());
    std::fs::create_dir_all(folder)
        .and_then(|()| std::fs::write(&file, text))
        .with_context(|| format!("writing {}", file.display()))?;
    if differs {
        report(&format!("overwritten: {}", file.display()));
    }
    Ok(())
}

/// The names of the variables in a text that have no default.
fn required_variables(text: &str) -> Vec<String> {
    let begins = text.match_indices("${").filter(|(at, _)| !text[..*at].ends_with('$'));
    let names = begins.filter_map(|(at, _)| Some(text[at + 2..].split_once('}')?.0));
    names.filter(|name| !name.contains(":-")).map(str::to_owned).collect()
}

fn summary(imported: &Imported) -> String {
    let count = |number: usize, one: &str| match number {
        1 => format!("1 {one}"),
        _ => format!("{number} {one}s"),
    };
    let mut converted = count(imported.monitors.len(), "monitor");
    for (number, what) in
        [(imported.pages.len(), "status page"), (imported.channels.len(), "channel")]
    {
        if number > 0 {
            converted += &format!(" and {}", count(number, what));
        }
    }
    format!("{converted} imported, {} not imported", count(imported.left_out.len(), "item"))
}

/// Writes to standard error, so that `apply -f -` can read the resources from standard output.
fn report(line: &str) {
    writeln!(std::io::stderr(), "{}", print::plain(line)).ok();
}
