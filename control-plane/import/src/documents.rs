//! Locates a tool's configuration within directories, Helm values and Kubernetes manifests.

use super::file;
use super::imported::Imported;
use super::upload::Budget;
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// Maximum number of directory entries scanned by an import.
const ENTRIES: usize = 20_000;
/// Maximum nesting depth when searching documents that are embedded in strings.
const TEXT_DEPTH: usize = 2;

/// A parsed YAML document and the path of its file.
#[derive(Default)]
pub(super) struct Document {
    pub(super) path: PathBuf,
    pub(super) value: Value,
    pub(super) origin: Origin,
}

/// Where a document was loaded from. Any files that it references are only looked up in the same
/// place.
#[derive(Clone)]
pub(super) enum Origin {
    Disk,
    Upload { documents: Rc<[(PathBuf, Value)]>, budget: Budget },
}

impl Default for Origin {
    fn default() -> Self {
        Self::Upload { documents: Rc::default(), budget: Budget::default() }
    }
}

impl Origin {
    fn parse(&self, text: &str) -> Result<Vec<Value>, String> {
        match self {
            Self::Disk => file::parse(text, file::NODES),
            Self::Upload { budget, .. } => budget.parse(text, file::parse),
        }
    }

    pub(super) fn document(&self, path: &Path, value: Value) -> Document {
        Document { path: path.to_owned(), value, origin: self.clone() }
    }
}

/// Reads the given files, and all YAML files under the given directories.
///
/// An unreadable file is an error if it was listed explicitly. Otherwise it is reported and
/// skipped.
pub(super) fn read(paths: &[PathBuf], imported: &mut Imported) -> Result<Vec<Document>> {
    let mut documents = Vec::new();
    for given in paths {
        for path in if given.is_dir() { below(given)? } else { vec![given.clone()] } {
            match file::documents(&path) {
                Ok(values) => documents
                    .extend(values.into_iter().map(|value| Origin::Disk.document(&path, value))),
                Err(error) if path == *given => return Err(error),
                Err(error) => imported.leave_out("a file", format!("{error:#}")),
            }
        }
    }
    Ok(documents)
}

/// Recursively lists the YAML files under `dir`.
///
/// Hidden entries are skipped, because a mounted ConfigMap duplicates each file under `..data`.
fn below(folder: &Path) -> Result<Vec<PathBuf>> {
    let (mut open, mut files, mut seen) = (vec![folder.to_owned()], Vec::new(), 0);
    while let Some(next) = open.pop() {
        let reading = || format!("reading {}", next.display());
        for entry in std::fs::read_dir(&next).with_context(reading)? {
            let entry = entry.with_context(reading)?;
            seen += 1;
            ensure!(seen <= ENTRIES, "{} has more than {ENTRIES} files", folder.display());

            let path = entry.path();
            if entry.file_name().to_string_lossy().starts_with('.') {
                continue;
            }
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                open.push(path);
            } else if path.extension().is_some_and(|end| end == "yaml" || end == "yml") {
                files.push(path);
            }
        }
    }

    files.sort();
    Ok(files)
}

/// Describes how to recognise a tool's configuration within a document.
pub(super) struct Search {
    /// Strings that contain any of these keys are parsed as embedded YAML or JSON.
    pub(super) keys: &'static [&'static str],
    pub(super) is_wanted: fn(&Value) -> bool,
}

impl Search {
    /// Returns the outermost matching values at any depth, including values embedded in strings
    /// such as ConfigMap data.
    pub(super) fn run(&self, document: &Document, imported: &mut Imported) -> Vec<Value> {
        let (mut open, mut found) = (vec![(document.value.clone(), 0)], Vec::new());
        while let Some((value, depth)) = open.pop() {
            let inner = match value {
                wanted if (self.is_wanted)(&wanted) => {
                    found.push(wanted);
                    continue;
                }
                Value::Array(items) => items,
                Value::Object(fields) => fields.into_values().collect(),
                Value::String(text) if depth < TEXT_DEPTH && self.may_hold(&text) => {
                    match document.origin.parse(&text) {
                        Ok(inner) => open.extend(inner.into_iter().rev().map(|it| (it, depth + 1))),
                        Err(why) => {
                            let name = document.path.display().to_string();
                            imported.leave_out(&name, format!("a text that is not YAML: {why}"));
                        }
                    }
                    continue;
                }
                _ => continue,
            };
            open.extend(inner.into_iter().rev().map(|value| (value, depth)));
        }
        found
    }

    fn may_hold(&self, text: &str) -> bool {
        let has_key =
            |key: &str| text.contains(&format!("{key}:")) || text.contains(&format!("\"{key}\""));
        self.keys.iter().any(|key| has_key(key))
    }
}

/// Returns the elements of an array, or an empty slice for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Deep-merges `source` into `target`. Objects are merged, arrays are concatenated, and other
/// values are overwritten.
pub(super) fn merge(into: &mut Value, more: Value) {
    match (into, more) {
        (_, Value::Null) => {}
        (Value::Array(items), Value::Array(more)) => items.extend(more),
        (Value::Object(fields), Value::Object(more)) => {
            for (key, value) in more {
                merge(fields.entry(key).or_insert(Value::Null), value);
            }
        }
        (into, more) => *into = more,
    }
}
