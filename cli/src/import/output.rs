//! Writes an import's files.

use super::named_secrets::SecretExtractor;
use super::{DestinationArgs, credentials, text};
use crate::code::overwrite;
use crate::print::{self, stderr_line};
use crate::session::to_yaml;
use anyhow::{Context, Result};
use hyperverge_import::variables::variable_name;
use hyperverge_import::{ImportOutput, for_each_string};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Prefix of the YAML comment that explains why a monitor is paused.
pub(super) const PAUSE_COMMENT_PREFIX: &str = "# Paused by the import, because ";

/// A resource file to be written.
#[derive(Debug)]
pub(super) struct OutputFile {
    /// The file name, without its extension.
    pub(super) name: String,
    pub(super) fields: Value,
    /// Name and contents of the existing file that this one replaces.
    pub(super) previous_file: Option<(String, String)>,
    /// The path to write, if the existing file must stay where it is.
    pub(super) location: Option<PathBuf>,
    pub(super) status: FileStatus,
    /// The reason that this import pauses the monitor, if it does.
    pub(super) pause_reason: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileStatus {
    New,
    Existing,
    /// The monitor is paused because its test run failed.
    FailedTestRun,
}

impl OutputFile {
    pub(super) fn new(name: String, fields: Value, status: FileStatus) -> Self {
        Self { name, fields, previous_file: None, location: None, status, pause_reason: None }
    }

    pub(super) fn path(dir: &Path, name: &str) -> PathBuf {
        // Replace slashes, because the name may come from a manually edited file.
        dir.join(format!("{}.yaml", name.replace('/', "-")))
    }

    pub(super) fn monitor_name(&self) -> &str {
        self.fields["name"].as_str().unwrap_or(&self.name)
    }

    fn render(&self) -> String {
        let text = self
            .previous_file
            .as_ref()
            .map_or_else(|| to_yaml(&self.fields), |(_, old)| text::rewrite(old, &self.fields));
        if self.pause_reason.is_none() && self.fields["enabled"] == false {
            return text;
        }
        let pause_comment = self.pause_reason.iter().map(|reason| {
            format!(
                "{PAUSE_COMMENT_PREFIX}{}\n",
                print::sanitise(reason).replace(['\n', '\u{2028}', '\u{2029}'], " ")
            )
        });
        pause_comment
            .chain(
                text.split_inclusive('\n')
                    .filter(|line| !line.starts_with(PAUSE_COMMENT_PREFIX))
                    .map(str::to_owned),
            )
            .collect()
    }
}

/// Starts the pause reason of a monitor that `--try` paused.
pub(super) const FAILED_TEST_REASON: &str = "its first check failed";
/// Ends the pause reason of a monitor whose entry has left the source.
pub(super) const REMOVED_REASON: &str = "is no longer imported";

/// Writes the files to the output directory, or prints them if there is none.
pub(super) fn write(
    imported: &ImportOutput,
    files: impl IntoIterator<Item = OutputFile>,
    destination: &DestinationArgs,
) -> Result<()> {
    let DestinationArgs { output_dir, named_secrets, .. } = destination;
    let mut extractor = SecretExtractor::new(destination, &imported.key_names);
    let mut variables = BTreeSet::new();
    let mut paused_count = 0;
    let mut any_has_credentials = false;
    let files = files.into_iter().flat_map(|mut file| {
        let secrets = extractor.extract(&mut file);
        secrets.into_iter().chain([file])
    });
    for mut file in files {
        let is_removed =
            file.pause_reason.as_ref().is_some_and(|reason| reason.ends_with(REMOVED_REASON));
        paused_count += usize::from(
            file.fields["kind"] == "Monitor" && file.fields["enabled"] == false && !is_removed,
        );
        let mut has_credentials = credentials::are_present(&file.fields, &imported.key_names);
        for_each_string(&mut file.fields, &mut |text| {
            variables.extend(required_variables(text));
            has_credentials |= credentials::appear_in(text, imported);
        });
        any_has_credentials |= has_credentials;
        if let Some(dir) = output_dir {
            save(dir, &file, has_credentials)?;
        } else {
            print::raw(&format!("---\n{}", print::sanitise_multiline(&file.render())));
            if has_credentials {
                stderr_line(&format!("contains credentials: {}", file.name));
            }
        }
    }

    if any_has_credentials {
        stderr_line(if *named_secrets {
            "Don't commit credentials. Apply the files as an admin, then remove `value` from each secret."
        } else {
            "Don't commit credentials. To replace them with named secrets, import again with --named-secrets."
        });
    }
    for name in variables {
        stderr_line(&format!(
            "set the environment variable {name} before running `hyperverge apply`"
        ));
    }
    let next_step = match output_dir {
        Some(dir) => format!("run `hyperverge apply -f {}`", dir.display()),
        None => "pipe this output to `hyperverge apply -f - --yes`".to_owned(),
    };
    stderr_line(&format!("Nothing is saved in HyperVerge until you {next_step}."));
    stderr_line(&imported.summary(paused_count));
    Ok(())
}

fn save(dir: &Path, file: &OutputFile, has_credentials: bool) -> Result<()> {
    let path = file.location.clone().unwrap_or_else(|| OutputFile::path(dir, &file.name));
    let text = file.render();
    let error_context = || format!("could not write {}", path.display());
    if file.previous_file.is_none() {
        overwrite::check(&path, &text)?;
    }
    std::fs::create_dir_all(dir).with_context(error_context)?;
    if has_credentials {
        credentials::protect(&path);
    }
    if std::fs::read(&path).is_ok_and(|existing| existing == text.as_bytes()) {
        return Ok(());
    }

    let renamed_file = file
        .previous_file
        .as_ref()
        .filter(|(name, _)| *name != file.name && file.location.is_none());
    std::fs::write(&path, text)
        .and_then(|()| {
            renamed_file
                .map_or(Ok(()), |(name, _)| std::fs::remove_file(OutputFile::path(dir, name)))
        })
        .with_context(error_context)
}

/// Returns the names of the variables in `text` that have no default.
fn required_variables(text: &str) -> Vec<String> {
    let starts = text.match_indices("${").filter(|(index, _)| !text[..*index].ends_with('$'));
    let names = starts.filter_map(|(index, _)| Some(text[index + 2..].split_once('}')?.0));
    names.filter(|name| !name.contains(":-")).map(|name| variable_name(name).to_owned()).collect()
}
