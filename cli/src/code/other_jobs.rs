//! Reads the files that a source's other jobs apply, so that this job neither prunes nor overwrites
//! their resources.

use super::kind::Kind;
use super::read::{self, Resource};
use super::{parse, source};
use hyperverge_api_types::DefinedResource;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// A resource in a file that this command doesn't apply.
pub(super) struct OtherResource {
    kind: Kind,
    resource: Resource,
    has_unset_variables: bool,
    /// The file's directory, relative to the repository's root.
    dir: String,
}

/// Reads the source's `stored_paths`, apart from `inputs`. If one of them has been removed, it may
/// have been split into directories that no job has applied yet, so the whole repository is read.
pub(super) fn load(
    inputs: &[PathBuf],
    stored_paths: &[String],
    has_removed_path: bool,
) -> Vec<OtherResource> {
    let Ok(root) = source::base_dir(inputs).canonicalize() else { return Vec::new() };
    let mut paths = Vec::from_iter(stored_paths.iter().map(|path| root.join(path)));
    if has_removed_path && root.join(".git").exists() {
        paths.push(root.clone());
    }
    let own_files = list_files(inputs);

    let mut resources = Vec::new();
    for file in list_files(&paths).difference(&own_files) {
        let dir = file.parent().and_then(|dir| dir.strip_prefix(&root).ok());
        let dir = dir.filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
        // The other job reports the errors in its files.
        let loaded = read::load_allowing_unset(std::slice::from_ref(file)).unwrap_or_default();
        for (resource, unset_variables) in loaded {
            let Some(kind) = Kind::from_resource(&resource.fields) else { continue };
            let has_unset_variables = !unset_variables.is_empty();
            let dir = dir.display().to_string();
            resources.push(OtherResource { kind, resource, has_unset_variables, dir });
        }
    }
    resources
}

fn list_files(paths: &[PathBuf]) -> BTreeSet<PathBuf> {
    let files = paths.iter().flat_map(|path| read::list_files(path));
    files.filter_map(|file| file.canonicalize().ok()).collect()
}

/// Lists the current and former names that a prune must keep.
pub(super) fn list_names(others: &[OtherResource]) -> Vec<DefinedResource> {
    let mut names = Vec::new();
    for OtherResource { kind, resource: Resource { fields, .. }, dir, .. } in others {
        for name in parse::previous_names(fields).chain(fields["name"].as_str()) {
            let kind = kind.name().to_owned();
            names.push(DefinedResource { kind, name: name.to_owned(), path: dir.clone() });
        }
    }
    names
}

/// Returns the location of each other definition of `resources`, keyed by their indices.
pub(super) fn find_duplicates<'a>(
    resources: &[Resource],
    others: &'a [OtherResource],
) -> BTreeMap<usize, &'a str> {
    let mut by_name = BTreeMap::new();
    for other in others {
        // Maintenance windows can share a name.
        if !other.has_unset_variables && other.kind != Kind::MaintenanceWindow {
            let name = other.resource.fields["name"].as_str();
            by_name.insert((Some(other.kind.name()), name), &other.resource);
        }
    }

    let mut duplicates = BTreeMap::new();
    for (index, Resource { fields, .. }) in resources.iter().enumerate() {
        if let Some(other) = by_name.get(&(fields["kind"].as_str(), fields["name"].as_str()))
            && other.fields != *fields
        {
            duplicates.insert(index, other.location.as_str());
        }
    }
    duplicates
}
