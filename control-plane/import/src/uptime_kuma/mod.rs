//! Converts an Uptime Kuma backup or database.

mod assertion;
mod connection;
pub(crate) mod database;
mod entry;
mod http;
mod monitor;
mod notification;
#[cfg(test)]
mod tests;

use super::file::document;
use super::imported::{Imported, slug, title};
use super::loose;
use super::resource::{Group, Part, StatusPage};
use anyhow::{Context, Result};
use hyperverge_control_core::status_page::{MAX_COMPONENTS, MAX_TITLE_CHARS};
use notification::Channels;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

pub(crate) const DATABASE: &[u8] = b"SQLite format 3";

/// An Uptime Kuma backup. Entries are deserialised individually, so that an invalid entry doesn't
/// fail the whole import.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Backup {
    /// The monitors, as either an array or an object keyed by ID.
    #[serde(alias = "monitors")]
    monitor_list: Value,
    #[serde(alias = "notifications")]
    notification_list: Vec<Value>,
    /// Status pages, which are only present when importing a database.
    pages: Vec<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Page {
    name: String,
    title: String,
    published: bool,
    host: Option<String>,
    groups: Vec<PageGroup>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PageGroup {
    name: String,
    /// IDs of the monitors in the group.
    monitors: Vec<String>,
}

/// Maps each monitor's Uptime Kuma ID to its original title and its imported name.
type Names = BTreeMap<String, (String, String)>;

pub async fn read(path: &Path) -> Result<Imported> {
    let mut begin = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(DATABASE.len() as u64).read_to_end(&mut begin))
        .with_context(|| format!("reading {}", path.display()))?;
    Ok(convert(&if begin == DATABASE { database::read(path).await? } else { document(path)? }))
}

pub(super) fn convert(file: &Value) -> Imported {
    add(file, Imported::default())
}

pub(super) fn add(file: &Value, mut imported: Imported) -> Imported {
    let read = imported.read("the file", &as_backup(file), |key, _| key == "version");
    let backup: Backup = read.unwrap_or_default();
    let entries = match backup.monitor_list {
        Value::Null => Vec::new(),
        Value::Array(list) => list,
        Value::Object(by_id) => by_id.into_values().collect(),
        other => vec![other],
    };

    let channels = Channels::add(&backup.notification_list, &mut imported);
    let mut names = Names::new();
    let paused = in_paused_groups(&entries);
    for mut entry in entries.into_iter().map(entry::normalised) {
        let (id, title) = (title(&entry, "id", ""), title(&entry, "name", "monitor"));
        let follows_group = paused.contains(&id) && !is_paused(&entry);
        if follows_group {
            entry["active"] = false.into();
        }
        let name = imported.add_entry(&title, &entry, entry::is_neutral, |entry| {
            monitor::convert(entry, &channels)
        });
        if follows_group && name.is_some() {
            imported.leave_out(&title, "its group, which is paused. The monitor is paused");
        }
        names.extend(name.map(|name| (id, (title, name))));
    }

    for entry in &backup.pages {
        let page = imported.read(&title(entry, "name", "status page"), entry, |_, _| false);
        imported.pages.extend(page.map(|page| status_page(page, &names)));
    }
    imported
}

/// Normalises a file to the backup format. Export scripts may write a bare array, an object keyed
/// by ID, or a single monitor.
fn as_backup(file: &Value) -> Value {
    let is_monitor = |entry: &Value| entry["type"].is_string() || entry["url"].is_string();
    match file {
        Value::Object(_) if is_monitor(file) => json!({ "monitorList": [file] }),
        Value::Object(fields) if !fields.values().all(is_monitor) => file.clone(),
        _ => json!({ "monitorList": file }),
    }
}

fn is_paused(entry: &Value) -> bool {
    loose::plain(&entry["active"]) == Some(false)
}

/// Returns the IDs of all descendants of paused groups.
fn in_paused_groups(entries: &[Value]) -> BTreeSet<String> {
    let mut children: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for entry in entries.iter().filter(|entry| !loose::is_empty(&entry["id"])) {
        children.entry(title(entry, "parent", "")).or_default().push(title(entry, "id", ""));
    }
    children.remove("");

    let paused = entries.iter().filter(|entry| is_paused(entry));
    let mut open: Vec<String> = paused.map(|entry| title(entry, "id", "")).collect();
    let mut found = BTreeSet::new();
    while let Some(group) = open.pop() {
        let below = children.remove(&group).unwrap_or_default();
        found.extend(below.iter().cloned());
        open.extend(below);
    }
    found
}

fn status_page(page: Page, names: &Names) -> StatusPage {
    // Component names must be unique within a page. Keep one component beyond the limit, so that
    // `apply` reports that the limit was exceeded.
    let mut taken = crate::name::UniqueNames::default();
    let mut part = |id: &String| {
        let (title, monitor) = names.get(id).filter(|_| taken.count() <= MAX_COMPONENTS)?;
        let title: String = title.chars().take(MAX_TITLE_CHARS).collect();
        Some(Part { name: taken.add(&title, ' '), monitors: vec![monitor.clone()] })
    };
    let group = |PageGroup { name, monitors }| Group {
        name,
        parts: monitors.iter().filter_map(&mut part).collect(),
    };

    StatusPage {
        name: slug(&page.name),
        title: page.title,
        published: page.published,
        host: page.host,
        groups: page.groups.into_iter().map(group).collect(),
    }
}
