//! Finds the files that a Prometheus configuration names.

use crate::import::documents::Document;
use crate::import::file;
use crate::import::imported::Imported;
use std::path::{Path, PathBuf};

/// Reads the files of a pattern in `configuration`. Reports for `whose` if there is none.
pub(super) fn read(
    pattern: &str,
    configuration: &Path,
    whose: &str,
    imported: &mut Imported,
) -> Vec<Document> {
    let paths = find(Path::new(pattern), configuration);
    if paths.is_empty() {
        let why = format!("the file `{pattern}`: put it beside {}", configuration.display());
        imported.leave_out(whose, why);
    }
    let mut documents = Vec::new();
    for path in paths {
        let values =
            file::documents(&path).map_err(|why| imported.leave_out(whose, format!("{why:#}")));
        let each = values.unwrap_or_default().into_iter();
        documents.extend(each.map(|value| Document { path: path.clone(), value }));
    }
    documents
}

/// A path is often that in a container. So its ever shorter ends are tried beside the configuration.
fn find(pattern: &Path, configuration: &Path) -> Vec<PathBuf> {
    let folder = Path::new(".").join(configuration.parent().unwrap_or(Path::new("")));
    let parts: Vec<_> = pattern.iter().collect();
    let ends = (0..parts.len()).map(|at| (at, parts[at..].iter().collect::<PathBuf>()));
    // `*.yml` alone would match files of other jobs.
    let ends = ends.filter(|(at, end)| *at == 0 || !end.to_string_lossy().starts_with('*'));
    let mut found = ends.map(|(_, end)| matching(&folder.join(end)));
    found.find(|paths| !paths.is_empty()).unwrap_or_default()
}

/// As in Prometheus, the last part of the path may have one `*`.
fn matching(pattern: &Path) -> Vec<PathBuf> {
    let name = pattern.file_name().unwrap_or_default().to_string_lossy();
    let Some((begin, end)) = name.split_once('*') else {
        return Vec::from_iter(pattern.is_file().then(|| pattern.to_owned()));
    };
    let entries = pattern.parent().and_then(|folder| folder.read_dir().ok()).into_iter().flatten();
    let fits = |entry: &std::fs::DirEntry| {
        let name = entry.file_name();
        name.to_string_lossy().strip_prefix(begin).is_some_and(|rest| rest.ends_with(end))
    };
    let paths = entries.flatten().filter(fits).map(|entry| entry.path());
    let mut paths: Vec<_> = paths.filter(|path| path.is_file()).collect();
    paths.sort();
    paths
}
