//! The `.import-PREFIX.yaml` state file, which records an import's options and the monitors it
//! generated. The file is hidden so that `apply` skips it.

use super::identity::Identity;
use super::output::{File, Standing};
use crate::print;
use crate::session::yaml;
use anyhow::{Context, Result, bail, ensure};
use hyperverge_import::{ImportOutput, disk, name};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use url::Url;

const START: &str = ".import-";
const COMMENT: &str = "# The next `hyperverge import` into this folder reads this file. Commit it, and edit only `choices`.\n";

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    #[serde(skip)]
    path: PathBuf,
    #[serde(skip)]
    pub(super) prefix: String,
    /// The command-line options saved from previous imports.
    choices: Map<String, Value>,
    format: String,
    title: String,
    source: String,
    /// The origins and token URLs that the monitors send credentials to.
    servers: BTreeSet<String>,
    pub(super) monitors: BTreeMap<String, Written>,
}

/// A record of a monitor as the import generated it, before any manual edits.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Written {
    /// The name of the corresponding operation or request in the source document.
    pub(super) from: String,
    /// Hashes of the generated fields, from [`super::merge::fingerprints`].
    pub(super) fields: String,
    /// Whether `--try` paused the monitor because its test run failed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) failed_try: bool,
}

impl State {
    /// Loads the state of the import with the same prefix, falling back to one with the same title
    /// and source.
    pub(super) fn read(folder: &Path, api: &Identity) -> Result<Self> {
        let prefix = name::prefix_from_title(api.prefix.as_ref().unwrap_or(&api.title));
        let mut others = Vec::new();
        for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
            let (path, file) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
            let Some(own) = file.strip_prefix(START).and_then(|it| it.strip_suffix(".yaml")) else {
                continue;
            };
            let read: Self = serde_json::from_value(disk::read_document(&path)?)
                .with_context(|| format!("reading {}", path.display()))?;
            let state = Self { path, prefix: own.to_owned(), ..read };
            if state.prefix == prefix {
                return Ok(state);
            }
            if api.prefix.is_none() && state.source == api.source {
                others.push(state);
            }
        }

        let (same, retitled): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|it| it.title == api.title);
        ensure!(
            same.len() < 2,
            "{} has several imports of this document. Choose one with --prefix",
            folder.display()
        );
        for Self { title, prefix, .. } in retitled.iter().filter(|_| same.is_empty()) {
            print::aside(&format!(
                "warning: the title: if this API was called \"{title}\", add --prefix {prefix} to keep its monitors"
            ));
        }

        let new = || Self {
            path: folder.join(format!("{START}{prefix}.yaml")),
            prefix,
            ..Self::default()
        };
        Ok(same.into_iter().next().unwrap_or_else(new))
    }

    /// Merges `cli_options` into the saved options, and returns the result.
    pub(super) fn choose<T: Serialize + DeserializeOwned>(&mut self, given: &T) -> Result<T> {
        let is_set =
            |value: &Value| ![json!(null), json!(false), json!([]), json!({})].contains(value);
        for (name, value) in
            json!(given).as_object().into_iter().flatten().filter(|(_, it)| is_set(it))
        {
            match (self.choices.get_mut(name), value) {
                (Some(Value::Object(kept)), Value::Object(more)) => kept.extend(more.clone()),
                _ => drop(self.choices.insert(name.clone(), value.clone())),
            }
        }
        T::deserialize(json!(self.choices))
            .with_context(|| format!("reading the choices in {}", self.path.display()))
    }

    /// Records the API's current title and servers. Fails if the document looks like a different
    /// API, or adds a server that isn't in `confirmed`.
    pub(super) fn follow(
        &mut self,
        api: Identity,
        imported: &ImportOutput,
        confirmed: &[String],
    ) -> Result<()> {
        let (servers, path) = (imported.credential_destinations(), self.path.display());
        if !self.monitors.is_empty() {
            ensure!(
                self.format == api.format,
                "{path} belongs to an import of {}. Choose another --prefix",
                self.format
            );

            let known: BTreeSet<&String> =
                self.monitors.iter().flat_map(|(name, it)| [name, &it.from]).collect();
            let shared = imported
                .monitors()
                .filter(|it| known.contains(&it.name) || known.contains(&it.origin))
                .count();
            let (is_retitled, is_moved) =
                (self.title != api.title, self.servers.is_disjoint(&servers));
            let is_unlike = (is_retitled || is_moved || self.source != api.source)
                && 2 * shared <= self.monitors.len();
            if api.prefix.is_none() && (is_unlike || (is_retitled && is_moved)) {
                let (title, prefix) = (&self.title, &self.prefix);
                bail!(
                    "{path} belongs to \"{title}\" from {}. For another API, choose a --prefix of its own. For the same, add --prefix {prefix}",
                    self.source
                );
            }

            let names = |text: &String, server: &str| {
                text.trim() == server
                    || Url::parse(text)
                        .is_ok_and(|url| url.origin().ascii_serialization() == server)
            };
            let new = servers
                .difference(&self.servers)
                .filter(|server| !confirmed.iter().any(|it| names(it, server)));
            let flags: Vec<String> = new.map(|server| format!("--confirm {server}")).collect();
            ensure!(
                flags.is_empty(),
                "nothing was written, because the monitors would send their credentials to a new server or token URL. If that is right, add {}",
                flags.join(" ")
            );
        }

        (self.format, self.title, self.source, self.servers) =
            (api.format.to_owned(), api.title, api.source, servers);
        Ok(())
    }

    pub(super) fn note_trials(&mut self, files: &[File]) {
        for file in files {
            if let Some(written) = self.monitors.get_mut(&file.name) {
                written.failed_try = file.standing == Standing::FailedTry;
            }
        }
    }

    pub(super) fn write(&self) -> Result<()> {
        std::fs::write(&self.path, format!("{COMMENT}{}", yaml(&json!(self))))
            .with_context(|| format!("writing {}", self.path.display()))
    }
}
