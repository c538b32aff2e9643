//! The `.import-PREFIX.yaml` state file, which records an import's options and the monitors it
//! generated. The file is hidden so that `apply` skips it.

use super::credentials;
use super::identity::{ApiIdentity, is_missing_file};
use super::output::{FileStatus, OutputFile};
use crate::print;
use crate::session::to_yaml;
use anyhow::{Context, Result, bail, ensure};
use hyperverge_control_core::secrets::MARKER;
use hyperverge_import::{ImportOutput, disk, name};
use hyperverge_protocol::redaction::fields::names::is_secret;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use url::Url;

const FILE_PREFIX: &str = ".import-";
const ALL_METHODS_OPTION: &str = "all_methods";
const ALLOW_WRITES_OPTION: &str = "allow_writes";
const APPROVED_WRITES_OPTION: &str = "approved_writes";
const VALUES_OPTION: &str = "values";
const HEADER_COMMENT: &str = "# The next `hyperverge import` into this directory reads this file. Commit it, and edit only `choices`.\n";

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ImportState {
    #[serde(skip)]
    path: PathBuf,
    #[serde(skip)]
    pub(super) prefix: String,
    /// The command-line options saved from previous imports.
    #[serde(rename = "choices")]
    saved_options: Map<String, Value>,
    format: String,
    title: String,
    source: String,
    /// The origins and token URLs that the monitors send credentials to.
    servers: BTreeSet<String>,
    pub(super) monitors: BTreeMap<String, GeneratedMonitor>,
}

/// A record of a monitor as the import generated it, before any manual edits.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct GeneratedMonitor {
    /// The name of the corresponding operation or request in the source document.
    #[serde(rename = "from")]
    pub(super) origin: String,
    /// Hashes of the generated fields, from [`super::merge::fingerprints`].
    #[serde(rename = "fields")]
    pub(super) field_hashes: String,
    /// Whether `--try` paused the monitor because its test run failed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[serde(rename = "failed_try")]
    pub(super) failed_test_run: bool,
}

impl ImportState {
    /// Loads the state of the import with the same prefix, falling back to one with the same title
    /// whose document is the same, or is no longer at its previous path.
    pub(super) fn load(dir: &Path, api: &ApiIdentity) -> Result<Self> {
        let prefix = name::prefix_from_title(api.prefix.as_ref().unwrap_or(&api.title));
        let mut states_with_same_source = Vec::new();
        for entry in std::fs::read_dir(dir).into_iter().flatten().flatten() {
            let path = entry.path();
            let file = entry.file_name().to_string_lossy().into_owned();
            let Some(file_prefix) =
                file.strip_prefix(FILE_PREFIX).and_then(|rest| rest.strip_suffix(".yaml"))
            else {
                continue;
            };
            let parsed: Self = serde_json::from_value(disk::read_document(&path)?)
                .with_context(|| format!("could not read {}", path.display()))?;
            let state = Self { path, prefix: file_prefix.to_owned(), ..parsed };
            if state.prefix == prefix {
                return Ok(state);
            }
            let has_moved = state.title == api.title && is_missing_file(dir, &state.source);
            if api.prefix.is_none() && (state.source == api.source || has_moved) {
                states_with_same_source.push(state);
            }
        }

        if states_with_same_source.iter().any(|state| state.source == api.source) {
            states_with_same_source.retain(|state| state.source == api.source);
        }
        let (same_title, different_title): (Vec<_>, Vec<_>) =
            states_with_same_source.into_iter().partition(|state| state.title == api.title);
        ensure!(
            same_title.len() < 2,
            "{} has several imports of this document. Choose one with --prefix",
            dir.display()
        );
        for Self { title, prefix, .. } in different_title.iter().filter(|_| same_title.is_empty()) {
            print::stderr_line(&format!(
                "warning: the API title has changed. If this API used to be called \"{title}\", add --prefix {prefix} to keep its monitors"
            ));
        }

        let new_state = || Self {
            path: dir.join(format!("{FILE_PREFIX}{prefix}.yaml")),
            prefix,
            ..Self::default()
        };
        Ok(same_title.into_iter().next().unwrap_or_else(new_state))
    }

    /// Merges `cli_options` into the saved options, and returns the result.
    pub(super) fn merge_options<T: Serialize + DeserializeOwned>(
        &mut self,
        cli_options: &T,
    ) -> Result<T> {
        if self.saved_options.remove(ALL_METHODS_OPTION) == Some(json!(true)) {
            print::stderr_line(
                "warning: the saved --all-methods no longer enables new monitors. Active monitors stay active",
            );
        }

        let is_set =
            |value: &Value| ![json!(null), json!(false), json!([]), json!({})].contains(value);
        for (name, value) in
            json!(cli_options).as_object().into_iter().flatten().filter(|(_, value)| is_set(value))
        {
            match (self.saved_options.get_mut(name), value) {
                (Some(Value::Object(saved)), Value::Object(additions)) => {
                    saved.extend(additions.clone())
                }
                _ => drop(self.saved_options.insert(name.clone(), value.clone())),
            }
        }

        // Without the credential, the monitors would fall back to the document's example value.
        if let Some(Value::Object(values)) = self.saved_options.get(VALUES_OPTION)
            && let Some((name, _)) = values.iter().find(|(_, value)| **value == MARKER)
        {
            bail!(
                "--value {name} is a credential, so it wasn't saved in {}. Pass it again, or use --value '{name}=${{VARIABLE}}'",
                self.path.display()
            );
        }
        T::deserialize(json!(self.saved_options))
            .with_context(|| format!("could not read `choices` in {}", self.path.display()))
    }

    /// Saves the allowed requests instead of the flags that selected them, because the same flags
    /// could select other writes after the source changes.
    pub(super) fn save_allowed_writes(&mut self, imported: &ImportOutput) {
        for option in [ALL_METHODS_OPTION, ALLOW_WRITES_OPTION, APPROVED_WRITES_OPTION] {
            self.saved_options.remove(option);
        }
        if !imported.approved_writes.is_empty() {
            self.saved_options
                .insert(APPROVED_WRITES_OPTION.to_owned(), json!(imported.approved_writes));
        }
    }

    /// Records the API's current title and servers. Fails if the document looks like a different
    /// API, or adds a server that isn't in `confirmed_urls`.
    pub(super) fn update_identity(
        &mut self,
        api: ApiIdentity,
        imported: &ImportOutput,
        confirmed_urls: &[String],
    ) -> Result<()> {
        let servers = imported.credential_destinations();
        let path = self.path.display();
        if !self.monitors.is_empty() {
            ensure!(
                self.format == api.format,
                "{path} belongs to an import of {}. Choose another --prefix",
                self.format
            );

            let known_names: BTreeSet<&String> =
                self.monitors.iter().flat_map(|(name, monitor)| [name, &monitor.origin]).collect();
            let shared_count = imported
                .monitors()
                .filter(|monitor| {
                    known_names.contains(&monitor.name) || known_names.contains(&monitor.origin)
                })
                .count();
            let title_changed = self.title != api.title;
            let servers_changed = self.servers.is_disjoint(&servers);
            let looks_different = (title_changed || servers_changed || self.source != api.source)
                && 2 * shared_count <= self.monitors.len();
            if api.prefix.is_none() && (looks_different || (title_changed && servers_changed)) {
                let title = &self.title;
                let prefix = &self.prefix;
                bail!(
                    "{path} belongs to \"{title}\" from {}. To import a different API, choose another --prefix. To update this API, add --prefix {prefix}",
                    self.source
                );
            }

            let matches_server = |text: &String, server: &str| {
                text.trim() == server
                    || Url::parse(text)
                        .is_ok_and(|url| url.origin().ascii_serialization() == server)
            };
            let unconfirmed_servers = servers
                .difference(&self.servers)
                .filter(|server| !confirmed_urls.iter().any(|url| matches_server(url, server)));
            let flags: Vec<String> =
                unconfirmed_servers.map(|server| format!("--confirm {server}")).collect();
            ensure!(
                flags.is_empty(),
                "nothing was written, because the monitors would send their credentials to a new server or token URL. If you trust it, add {}",
                flags.join(" ")
            );
        }

        (self.format, self.title, self.source, self.servers) =
            (api.format.to_owned(), api.title, api.source, servers);
        Ok(())
    }

    pub(super) fn record_test_results(&mut self, files: &[OutputFile]) {
        for file in files {
            if let Some(monitor) = self.monitors.get_mut(&file.name) {
                monitor.failed_test_run = file.status == FileStatus::FailedTestRun;
            }
        }
    }

    /// Replaces each credential in `--value` with a marker, because the file is meant for Git.
    fn redact_values(&mut self, imported: &ImportOutput) {
        let Some(Value::Object(values)) = self.saved_options.get_mut(VALUES_OPTION) else { return };
        for (name, value) in values {
            if let Some(text) = value.as_str()
                && !text.is_empty()
                && !text.contains("${")
                && (is_secret(name) || credentials::include_any(imported, &[text]))
            {
                *value = json!(MARKER);
                print::stderr_line(&format!(
                    "not saved: --value {name} is a credential, so the next import needs it again"
                ));
            }
        }
    }

    pub(super) fn write(&mut self, imported: &ImportOutput) -> Result<()> {
        self.redact_values(imported);
        std::fs::write(&self.path, format!("{HEADER_COMMENT}{}", to_yaml(&json!(self))))
            .with_context(|| format!("could not write {}", self.path.display()))
    }
}
