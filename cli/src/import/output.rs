//! Writes the files and the report of an import.

use crate::print;
use crate::session::yaml;
use anyhow::{Context, Result, ensure};
use hyperverge_import::name::UniqueNames;
use hyperverge_import::{Imported, each_text};
use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;

/// Writes a file for each resource into `folder`, or else prints them.
pub(super) fn write(imported: &Imported, folder: Option<&Path>) -> Result<()> {
    for (whose, what) in &imported.left_out {
        report(&format!("not imported: {whose}: {what}"));
    }
    ensure!(imported.has_monitors(), "found no monitor that can be imported");
    let (mut names, mut variables) = (UniqueNames::default(), BTreeSet::new());
    for (name, mut resource) in imported.resources() {
        each_text(&mut resource, &mut |text| variables.extend(required_variables(text)));
        let text = yaml(&resource);
        match folder {
            Some(folder) => save(folder, &names.add(&name, '-'), &text)?,
            None => print::text(&format!("---\n{text}")),
        }
    }
    for name in variables {
        report(&format!("set the environment variable {name} for `apply`"));
    }
    report(&imported.summary());
    Ok(())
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

/// Writes to standard error, so that `apply -f -` can read the resources from standard output.
fn report(line: &str) {
    writeln!(std::io::stderr(), "{}", print::plain(line)).ok();
}
