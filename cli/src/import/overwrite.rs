//! Plans the files of an import that has no state file, and so overwrites its earlier output.

use super::locate::FileIndex;
use super::output::{FAILED_TEST_REASON, FileStatus, OutputFile, PAUSE_COMMENT_PREFIX};
use super::text;
use crate::print::stderr_line;
use hyperverge_import::name::UniqueNames;
use hyperverge_import::{ImportOutput, ImportedMonitor};
use hyperverge_platform::text::read_file;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// Builds the files one at a time, because those of a large list don't all fit in memory.
pub(super) fn plan_files(
    imported: &ImportOutput,
    dir: Option<&Path>,
) -> impl Iterator<Item = OutputFile> {
    let mut used_names: BTreeSet<String> =
        imported.monitors().map(|monitor| monitor.name).collect();
    let mut file_names = UniqueNames::default();
    used_names.iter().for_each(|name| drop(file_names.allocate(name, '-')));

    let index = dir.map(FileIndex::new);
    let monitors = imported.monitors().filter_map(move |monitor| match &index {
        Some(index) => plan_monitor(monitor, index, &mut used_names),
        None => Some(new_file(monitor, FileStatus::New)),
    });
    monitors.chain(imported.pages_and_channels().map(move |(name, fields)| {
        OutputFile::new(file_names.allocate(&name, '-'), fields, FileStatus::New)
    }))
}

fn new_file(monitor: ImportedMonitor, status: FileStatus) -> OutputFile {
    let reasons = monitor.pause_reasons.join("; ");
    OutputFile {
        pause_reason: (!reasons.is_empty()).then(|| format!("it could not convert {reasons}")),
        ..OutputFile::new(monitor.name, monitor.resource, status)
    }
}

/// Keeps the name and location of the monitor's existing file. Returns `None` if overwriting that
/// file would pause an active monitor.
fn plan_monitor(
    mut monitor: ImportedMonitor,
    index: &FileIndex,
    used_names: &mut BTreeSet<String>,
) -> Option<OutputFile> {
    let read = |path: &Path| text::parse_resource(&read_file(path).ok()?);
    let has_same_target = |name: &str| {
        read(&index.path(name)).is_some_and(|old| is_same_target(&old, &monitor.resource))
    };

    // Only the monitor's usual file is overwritten regardless of its target.
    let mut path = index.default_path(&monitor.name);
    if !path.exists() {
        let former_names = monitor.former_names.iter().filter(|name| !used_names.contains(*name));
        let mut names = std::iter::once(&monitor.name).chain(former_names);
        let Some(name) = names.find(|name| has_same_target(name)).cloned() else {
            return Some(new_file(monitor, FileStatus::New));
        };
        path = index.path(&name);
        used_names.insert(name.clone());
        monitor.resource["name"] = name.as_str().into();
        monitor.name = name;
    }

    if monitor.resource["enabled"] == false
        && read(&path).is_some_and(|old| old["enabled"] != false)
    {
        stderr_line(&format!(
            "not written: {}: an import never pauses an active monitor. To accept the paused version, add `enabled: false` to the file and import again",
            path.display()
        ));
        return None;
    }
    if is_paused_by_user(&path) {
        if monitor.resource["enabled"] != false {
            stderr_line(&format!(
                "kept paused: {}: to resume the monitor, remove `enabled: false` from the file",
                path.display()
            ));
        }
        monitor.resource["enabled"] = false.into();
        // With a pause comment, the next import would treat the pause as its own.
        monitor.pause_reasons.clear();
    }
    if monitor.resource["enabled"] != false
        && let Some(reason) = failed_test_reason(&path)
    {
        monitor.resource["enabled"] = false.into();
        let file = new_file(monitor, FileStatus::FailedTestRun);
        return Some(OutputFile { location: Some(path), pause_reason: Some(reason), ..file });
    }
    Some(OutputFile { location: Some(path), ..new_file(monitor, FileStatus::Existing) })
}

/// Returns why `--try` paused the monitor, unless the user has resumed it.
fn failed_test_reason(path: &Path) -> Option<String> {
    let yaml = read_file(path).ok()?;
    let reason = yaml.lines().find_map(|line| line.strip_prefix(PAUSE_COMMENT_PREFIX))?;
    let is_paused = text::parse_resource(&yaml)?["enabled"] == false;
    (is_paused && reason.starts_with(FAILED_TEST_REASON)).then(|| reason.to_owned())
}

fn is_paused_by_user(path: &Path) -> bool {
    let yaml = read_file(path).unwrap_or_default();
    !yaml.contains(PAUSE_COMMENT_PREFIX)
        && text::parse_resource(&yaml).is_some_and(|fields| fields["enabled"] == false)
}

/// Compares targets, allowing for a host that was imported as HTTPS without its type and port.
fn is_same_target(old: &Value, new: &Value) -> bool {
    let (Some(old), Some(new)) = (old["target"].as_str(), new["target"].as_str()) else {
        return false;
    };
    let address = |target: &str| {
        target.split_once("://").map_or(target, |(_, rest)| rest).trim_end_matches('/').to_owned()
    };
    address(new)
        .strip_prefix(&address(old))
        .is_some_and(|port| port.is_empty() || port.starts_with(':'))
}
