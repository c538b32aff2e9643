//! Finds the credentials in an import's files, and protects them.

use super::output::{FileStatus, OutputFile};
use crate::code::kind::Kind;
use crate::code::rules::to_api_document;
use crate::print::stderr_line;
use hyperverge_control_core::notification::{ChannelConfig, redact_channel};
use hyperverge_control_core::secrets::named::{NamedSecret, extract_monitor_secrets};
use hyperverge_control_core::secrets::redact;
use hyperverge_import::for_each_string;
use hyperverge_import::name::with_hash_suffix;
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};
use std::path::Path;

fn parse_monitor(fields: &Value) -> Option<MonitorSpec> {
    let kind = Kind::from_resource(fields).filter(|kind| *kind == Kind::Monitor)?;
    Some(to_api_document(kind, fields).ok()?.draft().ok()?.value)
}

fn parse_channel(fields: &Value) -> Option<ChannelConfig> {
    ChannelConfig::stored(fields["type"].as_str()?.parse().ok()?, fields.get("config")?.clone())
        .ok()
}

/// Returns `true` if a resource contains a literal value that the control plane treats as secret.
pub(super) fn are_present(fields: &Value) -> bool {
    let mut fields = fields.clone();
    for_each_string(&mut fields, &mut |text| *text = variables_as_references(text));
    fields["kind"] == "Secret"
        || parse_monitor(&fields).is_some_and(|spec| redact(&spec) != spec)
        || parse_channel(&fields).is_some_and(|config| redact_channel(&config) != config)
}

/// Replaces each `${NAME}` with a secret reference, which redaction leaves unchanged.
fn variables_as_references(text: &str) -> String {
    let mut parts = text.split("${");
    let mut output = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once('}') {
            Some((_, rest)) if !output.ends_with('$') => output.extend(["{{secret.NAME}}", rest]),
            _ => output.extend(["${", part]),
        }
    }
    output
}

/// Replaces the credentials in `file` with references, and returns a file for each secret.
pub(super) fn extract(file: &mut OutputFile) -> Vec<OutputFile> {
    let name_for = |key: &str| with_hash_suffix(&file.name, &format!("{} {key}", file.name));
    let mut secrets = Vec::new();
    if let Some(mut spec) = parse_monitor(&file.fields) {
        let original = json!(spec);
        secrets = extract_monitor_secrets(&mut spec, name_for);
        copy_changes(&mut file.fields, &original, &json!(spec));
    } else if let Some(mut config) = parse_channel(&file.fields) {
        let original = json!(config);
        secrets = config.extract_secrets(name_for);
        copy_changes(&mut file.fields["config"], &original, &json!(config));
    }

    let to_file = |NamedSecret { name, hosts, value }| {
        let fields = json!({ "kind": "Secret", "name": name, "hosts": hosts, "value": value });
        OutputFile::new(format!("{name}.secret"), fields, FileStatus::New)
    };
    secrets.into_iter().map(to_file).collect()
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

/// Creates the file if necessary, and makes it readable only by its owner. Call this before writing
/// the credentials.
pub(super) fn protect(path: &Path) {
    // Some file systems have no permissions, which must not stop the import.
    let access = match restrict_to_owner(path) {
        Ok(()) => "readable only by you".to_owned(),
        Err(error) => format!("could not restrict its permissions: {error}"),
    };
    stderr_line(&format!("contains credentials: {} ({access})", path.display()));
}

#[cfg(unix)]
fn restrict_to_owner(path: &Path) -> std::io::Result<()> {
    use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
    const OWNER_ONLY: u32 = 0o600;

    let file = std::fs::File::options().create(true).append(true).mode(OWNER_ONLY).open(path)?;
    file.set_permissions(std::fs::Permissions::from_mode(OWNER_ONLY))
}

#[cfg(not(unix))]
fn restrict_to_owner(_path: &Path) -> std::io::Result<()> {
    Err(std::io::ErrorKind::Unsupported.into())
}
