//! Writes an import's files and report. The report goes to standard error, so that the resources
//! can be piped to `apply -f -`.

use super::text;
use crate::print::{self, aside};
use crate::session::yaml;
use anyhow::{Context, Result, ensure};
use hyperverge_import::name::UniqueNames;
use hyperverge_import::{ImportOutput, for_each_string};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Prefix of the YAML comment that explains why a monitor is paused.
const PAUSE: &str = "# Paused by the import, because ";

/// A resource file to be written.
#[derive(Debug)]
pub(super) struct File {
    /// The file name, without its extension.
    pub(super) name: String,
    pub(super) fields: Value,
    /// Name and contents of the existing file that this one replaces.
    pub(super) old: Option<(String, String)>,
    pub(super) standing: Standing,
    /// The reason that this import pauses the monitor, if it does.
    pub(super) pause: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    New,
    Existing,
    /// The monitor is paused because its test run failed.
    FailedTry,
}

impl File {
    pub(super) fn new(name: String, fields: Value, standing: Standing) -> Self {
        Self { name, fields, old: None, standing, pause: None }
    }

    pub(super) fn path(folder: &Path, name: &str) -> PathBuf {
        // Replace slashes, because the name may come from a manually edited file.
        folder.join(format!("{}.yaml", name.replace('/', "-")))
    }

    pub(super) fn monitor_name(&self) -> &str {
        self.fields["name"].as_str().unwrap_or(&self.name)
    }

    fn text(&self) -> String {
        let text = self
            .old
            .as_ref()
            .map_or_else(|| yaml(&self.fields), |(_, old)| text::rewritten(old, &self.fields));
        if self.pause.is_none() && self.fields["enabled"] == false {
            return text;
        }
        let pause = self.pause.iter().map(|why| {
            format!("{PAUSE}{}\n", print::plain(why).replace(['\n', '\u{2028}', '\u{2029}'], " "))
        });
        pause
            .chain(
                text.split_inclusive('\n')
                    .filter(|line| !line.starts_with(PAUSE))
                    .map(str::to_owned),
            )
            .collect()
    }
}

/// Prints the skipped items and warnings. Fails if no monitors could be imported.
pub(super) fn report(imported: &ImportOutput) -> Result<()> {
    for (word, lines) in [("not imported", &imported.omissions), ("warning", &imported.warnings)] {
        lines.iter().for_each(|(whose, what)| aside(&format!("{word}: {whose}: {what}")));
    }
    ensure!(imported.has_monitors(), "found no monitor that can be imported");
    Ok(())
}

/// Builds the output files for an import that overwrites any existing files.
pub(super) fn files(imported: &ImportOutput, folder: Option<&Path>) -> Vec<File> {
    let mut names = UniqueNames::default();
    let file = |(name, fields): (String, Value)| {
        let name = names.allocate(&name, '-');
        let exists = folder.is_some_and(|folder| File::path(folder, &name).exists());
        File::new(name, fields, if exists { Standing::Existing } else { Standing::New })
    };
    imported.resources().map(file).collect()
}

/// Writes the files to `dir`, or prints them if `dir` is `None`.
pub(super) fn write(imported: &ImportOutput, files: &[File], folder: Option<&Path>) -> Result<()> {
    let mut variables = BTreeSet::new();
    for file in files {
        for_each_string(&mut file.fields.clone(), &mut |text| variables.extend(required_variables(text)));
    }

    match folder {
        Some(folder) => files.iter().try_for_each(|file| save(folder, file))?,
        None => print::text(
            &files.iter().map(|file| format!("---\n{}", file.text())).collect::<String>(),
        ),
    }

    for name in variables {
        aside(&format!("set the environment variable {name} for `apply`"));
    }
    aside(&imported.summary());
    Ok(())
}

fn save(folder: &Path, file: &File) -> Result<()> {
    let (path, text) = (File::path(folder, &file.name), file.text());
    match std::fs::read(&path) {
        Ok(present) if present == text.as_bytes() => return Ok(()),
        Ok(_) if file.old.is_none() => aside(&format!("overwritten: {}", path.display())),
        _ => {}
    }

    let renamed = file.old.as_ref().filter(|(name, _)| *name != file.name);
    std::fs::create_dir_all(folder)
        .and_then(|()| std::fs::write(&path, text))
        .and_then(|()| {
            renamed.map_or(Ok(()), |(name, _)| std::fs::remove_file(File::path(folder, name)))
        })
        .with_context(|| format!("writing {}", path.display()))
}

/// Returns the names of the variables in `text` that have no default.
fn required_variables(text: &str) -> Vec<String> {
    let begins = text.match_indices("${").filter(|(at, _)| !text[..*at].ends_with('$'));
    let names = begins.filter_map(|(at, _)| Some(text[at + 2..].split_once('}')?.0));
    names.filter(|name| !name.contains(":-")).map(str::to_owned).collect()
}
