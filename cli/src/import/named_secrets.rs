//! Implements `--named-secrets`, which moves an import's credentials to secret files.
//!
//! An existing secret is never overwritten, because it may have been rotated since it was imported.

use super::DestinationArgs;
use super::credentials::{self, parse_channel, parse_monitor};
use super::output::{FileStatus, OutputFile};
use crate::code::kind::Kind;
use crate::code::read::{Definition, find_definitions};
use crate::print::stderr_line;
use hyperverge_control_core::secrets::named::{NamedSecret, extract_monitor_secrets};
use hyperverge_import::for_each_string;
use hyperverge_import::name::{slugify, truncate_slug, with_hash_suffix};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum length of the first part of a secret's name, which leaves room for the field's name.
const MAX_OWNER_LEN: usize = 32;

pub(super) struct SecretExtractor<'a> {
    is_requested: bool,
    key_names: &'a BTreeSet<String>,
    /// The secrets in the output directory, by name.
    existing: BTreeMap<String, Definition>,
    /// The name of the secret for each credential that this import has extracted.
    extracted: BTreeMap<Credential, String>,
}

/// Identifies a credential that several requests of one API may share.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Credential {
    owner: String,
    /// The secret's name without its hash, which distinguishes a username from an equal password.
    stem: String,
    hosts: Vec<String>,
    value: String,
}

impl<'a> SecretExtractor<'a> {
    pub(super) fn new(destination: &DestinationArgs, key_names: &'a BTreeSet<String>) -> Self {
        let secrets =
            destination.output_dir.iter().flat_map(|dir| find_definitions(dir, Kind::Secret));
        Self {
            is_requested: destination.named_secrets,
            key_names,
            existing: secrets.map(|secret| (secret.name.clone(), secret)).collect(),
            extracted: BTreeMap::new(),
        }
    }

    /// Replaces the credentials in `file` with references, and returns a file for each new secret.
    /// An overwritten resource keeps its secrets even without `--named-secrets`.
    pub(super) fn extract(&mut self, file: &mut OutputFile) -> Vec<OutputFile> {
        if !self.is_requested && (self.existing.is_empty() || file.previous_file.is_some()) {
            return Vec::new();
        }

        let owner = file.fields["labels"]["api"].as_str().unwrap_or(&file.name).to_owned();
        let mut fields = file.fields.clone();
        let secrets =
            self.replace_credentials(&mut fields, |path| secret_name(&owner, &file.name, path));
        if !self.is_requested
            && !secrets.iter().any(|secret| self.existing.contains_key(&secret.name))
        {
            return Vec::new();
        }

        let mut files = Vec::new();
        for NamedSecret { name, hosts, value } in secrets {
            let secret = json!({ "kind": "Secret", "name": name, "hosts": hosts, "value": value });
            let stem = name.trim_end_matches(|c| c != '-').to_owned();
            let credential = Credential { owner: owner.clone(), stem, hosts, value };
            let shared_name =
                self.extracted.entry(credential).or_insert_with(|| name.clone()).clone();
            if let Some(existing) = self.existing.get(&name) {
                self.report_existing(existing, &secret);
            } else if shared_name == name {
                files.push(OutputFile::new(format!("{name}.secret"), secret, FileStatus::New));
            } else {
                for_each_string(&mut fields, &mut |text| *text = text.replace(&name, &shared_name));
            }
        }
        file.fields = fields;
        files
    }

    fn replace_credentials(
        &self,
        fields: &mut Value,
        name_for: impl Fn(&str) -> String,
    ) -> Vec<NamedSecret> {
        let mut secrets = Vec::new();
        if let Some(mut spec) = parse_monitor(fields) {
            let original = json!(spec);
            secrets = extract_monitor_secrets(&mut spec, self.key_names, name_for);
            copy_changes(fields, &original, &json!(spec));
        } else if let Some(mut config) = parse_channel(fields) {
            let original = json!(config);
            secrets = config.extract_secrets(name_for);
            copy_changes(&mut fields["config"], &original, &json!(config));
        }
        secrets
    }

    fn report_existing(&self, Definition { name, path, fields }: &Definition, imported: &Value) {
        if credentials::are_present(fields, self.key_names) {
            credentials::protect(path);
        }
        if ["value", "hosts"].iter().any(|field| fields[field] != imported[field]) {
            stderr_line(&format!(
                "kept secret: {name}: if the credential or its host changed in the source, update {}",
                path.display()
            ));
        }
    }
}

/// Returns a name such as `shop-password-0a1b2c`, which is the same in every import.
fn secret_name(owner: &str, file_name: &str, path: &str) -> String {
    let field = slugify(path.rsplit('.').next().unwrap_or(path));
    let stem = format!("{}-{field}", truncate_slug(&slugify(owner), MAX_OWNER_LEN));
    with_hash_suffix(&stem, &format!("{file_name} {path}"))
}

/// Updates the values in `target` that differ between `old` and `new`, without adding defaults.
fn copy_changes(target: &mut Value, old: &Value, new: &Value) {
    match target {
        _ if old == new => {}
        Value::Object(fields) => {
            for (name, field) in fields {
                copy_changes(field, &old[name], &new[name]);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                copy_changes(item, &old[index], &new[index]);
            }
        }
        _ => target.clone_from(new),
    }
}
