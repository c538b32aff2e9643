//! Reads a configuration file, and finds the settings that a variable or flag overrides.
//!
//! Images, charts and hosting platforms set variables that the file's author may not know about.

use crate::text;
use hyperverge_protocol::settings::{Override, merge_layers};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::path::Path;
use toml::{Table, Value};

/// Reads a TOML file, treating no-break spaces outside strings as ordinary spaces.
pub fn read(path: impl AsRef<Path>) -> std::io::Result<String> {
    Ok(text::normalise_unquoted_spaces(&text::read_file(path)?))
}

/// Returns the values that a file sets, by `key` or `section.key`. Invalid TOML sets nothing.
pub fn values(text: &str) -> BTreeMap<String, Value> {
    let mut values = BTreeMap::new();
    for (name, value) in text.parse::<Table>().unwrap_or_default() {
        if let Value::Table(section) = value {
            values.extend(section.into_iter().map(|(key, value)| (format!("{name}.{key}"), value)));
        } else {
            values.insert(name, value);
        }
    }
    values
}

/// Returns a warning for each setting in the file to which another source gives a different value.
/// The warnings omit the values, because some are secret.
pub fn override_warnings<T>(file_name: &str, text: &str, overrides: &[Override]) -> Vec<String>
where
    T: Serialize + DeserializeOwned + Default + PartialEq,
{
    let load = |layer: &[Override]| merge_layers::<T>(file_name, Some(text), layer).settings;
    values(text)
        .into_keys()
        .filter_map(|key| overrides.iter().rfind(|entry| entry.key == key))
        .filter(|entry| entry.source_name != file_name)
        .filter(|&entry| load(std::slice::from_ref(entry)) != load(&[]))
        .map(|Override { key, source_name, .. }| {
            format!("{file_name}: {key} is ignored, because {source_name} overrides it")
        })
        .collect()
}
