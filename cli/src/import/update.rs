//! Compares an import with the previous import's files, and reports added, changed, renamed and
//! removed monitors.

use super::merge::{fingerprints, merge};
use super::output::{File, Standing};
use super::state::{State, Written};
use super::text;
use crate::print::aside;
use hyperverge_import::{ImportOutput, ImportedMonitor};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Returns the files to write, and records their monitors in `state`.
pub(super) fn files(folder: &Path, state: &mut State, imported: &ImportOutput) -> Vec<File> {
    let mut earlier = std::mem::take(&mut state.monitors);
    // If the user deleted all the files, start again from scratch.
    if !earlier.keys().any(|name| File::path(folder, name).exists()) {
        earlier.clear();
    }

    let (monitors, is_repeated) = (imported.monitors().collect::<Vec<_>>(), !earlier.is_empty());
    let names: BTreeSet<String> = monitors.iter().map(|one| one.name.clone()).collect();
    let lost = earlier.iter().filter(|(name, _)| !names.contains(*name));
    let origins: BTreeSet<String> = monitors.iter().map(|one| one.origin.clone()).collect();
    // Detect renamed monitors by their origin or, failing that, by their request.
    let key = |it: &Written| {
        if origins.contains(&it.from) { it.from.clone() } else { request(&it.fields) }
    };
    let mut former: BTreeMap<String, String> =
        lost.map(|(name, it)| (key(it), name.clone())).collect();

    let mut files = Vec::new();
    for monitor in monitors {
        let fields = fingerprints(&monitor.resource);
        let known = earlier.remove_entry(&monitor.name).or_else(|| {
            let name =
                former.remove(&monitor.origin).or_else(|| former.remove(&request(&fields)))?;
            earlier.remove_entry(&name)
        });
        let failed_try = known.as_ref().is_some_and(|(_, it)| it.failed_try);
        let written = Written { from: monitor.origin.clone(), fields, failed_try };
        let name = monitor.name.clone();
        match updated(folder, monitor, known.as_ref(), is_repeated) {
            Some(file) => {
                files.push(file);
                state.monitors.insert(name, written);
            }
            None => state.monitors.extend(known),
        }
    }

    for (name, mut written) in earlier {
        files.extend(paused(folder, &name, &mut written));
        if File::path(folder, &name).exists() {
            state.monitors.insert(name, written);
        }
    }

    if !is_repeated {
        report_strangers(folder, state);
    }
    files
}

/// Returns the subset of [`fingerprints`] that identifies a monitor's request.
fn request(fields: &str) -> String {
    let is_request = |it: &&str| {
        ["target=", "http.method=", "http.body=", "http.graphql.", "flow.steps="]
            .iter()
            .any(|name| it.starts_with(name))
    };
    fields.split(' ').filter(is_request).collect()
}

/// Merges an imported monitor into its file. Returns `None` if the file must be left untouched or
/// stay deleted.
fn updated(
    folder: &Path,
    monitor: ImportedMonitor,
    known: Option<&(String, Written)>,
    is_repeated: bool,
) -> Option<File> {
    let ImportedMonitor { name, origin, resource } = monitor;
    let old_name = known.map_or(&name, |(name, _)| name).clone();
    let path = File::path(folder, &old_name);
    let old = match (std::fs::read(&path), known) {
        (Ok(old), _) => String::from_utf8_lossy(&old).into_owned(),
        (Err(_), Some(_)) => {
            aside(&format!(
                "not written: {name}: its file was deleted or moved, so it does not follow the source. To get it back, remove it from `monitors` in the folder's .import file"
            ));
            return None;
        }
        (Err(_), None) => {
            if is_repeated {
                aside(&format!("added: {name}: {origin}"));
            }
            return Some(File::new(name, resource, Standing::New));
        }
    };

    let Some(present) = text::resource(&old) else {
        aside(&format!("not written: {}: it must be valid YAML with one resource", path.display()));
        return None;
    };
    if known.is_none() && present["labels"]["api"] != resource["labels"]["api"] {
        aside(&format!(
            "not written: {name}: {} belongs to something else. Choose another --prefix, or rename that file and its monitor",
            path.display()
        ));
        return None;
    }

    let mut merged = merge(known.map(|(_, it)| it.fields.as_str()), &present, &resource);
    if merged.fields["name"] != present["name"] {
        merged.fields["renamed_from"] = present["name"].clone();
        merged.changed.retain(|field| field != "name");
        aside(&format!("renamed: {old_name} to {name}"));
        if let Some(first) = present["renamed_from"].as_str() {
            aside(&format!(
                "warning: {name}: if the stored monitor is still called {first}, write `renamed_from: {first}` to keep its history"
            ));
        }
    }

    if !merged.changed.is_empty() {
        let word = if known.is_some() { "changed" } else { "overwritten" };
        aside(&format!("{word}: {name}: {}", merged.changed.join(", ")));
    }
    if !merged.conflicts.is_empty() {
        aside(&format!(
            "kept your edit: {name}: the source has changed {} too",
            merged.conflicts.join(", ")
        ));
    }
    if let Some(target) = resource["target"].as_str()
        && merged.conflicts.iter().any(|field| field == "target")
    {
        aside(&format!("warning: {name}: its edited target stays, but the source has {target}"));
    }

    let is_paused = merged.fields["enabled"] == false;
    let standing = if is_paused && known.is_some_and(|(_, it)| it.failed_try) {
        Standing::FailedTry
    } else {
        Standing::Existing
    };
    Some(File { old: Some((old_name, old)), ..File::new(name, merged.fields, standing) })
}

/// Pauses a monitor that the import no longer generates. This preserves its history, and doesn't
/// require `apply --prune`.
fn paused(folder: &Path, name: &str, written: &mut Written) -> Option<File> {
    let old = std::fs::read_to_string(File::path(folder, name)).ok()?;
    let mut fields = text::resource(&old).filter(|fields| fields["enabled"] != false)?;
    fields["enabled"] = json!(false);
    // Record the pause as generated rather than as a manual edit, so that it is undone if the
    // operation reappears.
    written.fields += &format!(" {}", fingerprints(&json!({ "enabled": false })));
    aside(&format!(
        "removed: {name}: {} is not imported any more. It is paused; delete its file",
        written.from
    ));
    let pause = Some(format!("{} is not imported any more", written.from));
    Some(File {
        old: Some((name.to_owned(), old)),
        pause,
        ..File::new(name.to_owned(), fields, Standing::Existing)
    })
}

/// Warns about untracked files that an import by an older version may have left behind.
fn report_strangers(folder: &Path, state: &State) {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    for path in paths.collect::<BTreeSet<_>>() {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        if !stem.starts_with(&state.prefix) || state.monitors.contains_key(&*stem) {
            continue;
        }
        let fields = std::fs::read_to_string(&path).ok().and_then(|text| text::resource(&text));
        if fields.is_some_and(|it| {
            it["labels"]["api"] == state.prefix.as_str() && it["enabled"] != false
        }) {
            aside(&format!(
                "warning: {}: it is not part of this import. Delete it if its operation is gone",
                path.display()
            ));
        }
    }
}
