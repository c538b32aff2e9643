//! Resolves the file patterns referenced by a Prometheus configuration.

use crate::documents::{Document, Origin};
use crate::file;
use crate::imported::Imported;
use std::path::{Path, PathBuf};

/// Reads the files that match a `pattern` referenced by `configuration`. If none match, records an
/// omission for `entry_name`.
pub(super) fn read(
    pattern: &str,
    configuration: &Document,
    whose: &str,
    imported: &mut Imported,
) -> Vec<Document> {
    let Document { path, origin, .. } = configuration;
    let Origin::Upload { documents, budget } = origin else {
        return read_disk(pattern, path, whose, imported);
    };

    // Uploads have no directories, so match on file names only. A pattern like `*.yml` would then
    // also match configuration files, so restrict it to documents that are lists.
    let wanted = file_name(Path::new(pattern));
    let named = documents.iter().filter(|(other, value)| {
        let is_part = value.is_array() || !wanted.starts_with('*');
        other != path && is_part && fits(&wanted, &file_name(other)) && budget.take(value)
    });
    let found: Vec<_> = named.map(|(path, value)| origin.document(path, value.clone())).collect();
    if found.is_empty() {
        imported.leave_out(whose, format!("the file `{pattern}`: upload it too"));
    }
    found
}

fn read_disk(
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
        documents.extend(each.map(|value| Origin::Disk.document(&path, value)));
    }
    documents
}

/// Finds the files that match `pattern`.
///
/// Patterns often use paths inside a container, so this tries successively shorter path suffixes
/// relative to the configuration file.
fn find(pattern: &Path, configuration: &Path) -> Vec<PathBuf> {
    let folder = Path::new(".").join(configuration.parent().unwrap_or(Path::new("")));
    let parts: Vec<_> = pattern.iter().collect();
    let ends = (0..parts.len()).map(|at| (at, parts[at..].iter().collect::<PathBuf>()));
    // Don't shorten a pattern to a bare wildcard like `*.yml`, which would match other jobs' files.
    let ends = ends.filter(|(at, end)| *at == 0 || !end.to_string_lossy().starts_with('*'));
    let mut found = ends.map(|(_, end)| matching(&folder.join(end)));
    found.find(|paths| !paths.is_empty()).unwrap_or_default()
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Returns `true` if a file name matches `pattern`. As in Prometheus, the pattern may contain a
/// single `*`.
fn fits(pattern: &str, name: &str) -> bool {
    pattern.split_once('*').map_or(pattern == name, |(begin, end)| {
        name.strip_prefix(begin).is_some_and(|rest| rest.ends_with(end))
    })
}

fn matching(pattern: &Path) -> Vec<PathBuf> {
    let name = file_name(pattern);
    if !name.contains('*') {
        return Vec::from_iter(pattern.is_file().then(|| pattern.to_owned()));
    }
    let entries = pattern.parent().and_then(|folder| folder.read_dir().ok()).into_iter().flatten();
    let paths =
        entries.flatten().map(|entry| entry.path()).filter(|path| fits(&name, &file_name(path)));
    let mut paths: Vec<_> = paths.filter(|path| path.is_file()).collect();
    paths.sort();
    paths
}
