//! Finds the credentials in an import's files, and protects them.

use crate::code::kind::Kind;
use crate::code::rules::to_api_document;
use crate::print::stderr_line;
use hyperverge_control_core::notification::{ChannelConfig, redact_channel};
use hyperverge_control_core::secrets::named::{is_reference, monitor_credentials};
use hyperverge_control_core::secrets::redact;
use hyperverge_import::{ImportOutput, for_each_string};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// Minimum length of a partial match with a credential. A shorter match may be a coincidence.
const MIN_PARTIAL_MATCH_BYTES: usize = 6;

pub(super) fn parse_monitor(fields: &Value) -> Option<MonitorSpec> {
    let kind = Kind::from_resource(fields).filter(|kind| *kind == Kind::Monitor)?;
    Some(to_api_document(kind, fields).ok()?.draft().ok()?.value)
}

pub(super) fn parse_channel(fields: &Value) -> Option<ChannelConfig> {
    ChannelConfig::stored(fields["type"].as_str()?.parse().ok()?, fields.get("config")?.clone())
        .ok()
}

/// Returns `true` if a resource contains a literal value that the control plane treats as secret, or
/// an API key in one of `key_names`.
pub(super) fn are_present(fields: &Value, key_names: &BTreeSet<String>) -> bool {
    let fields = without_variables(fields.clone());
    let has_credentials = |spec: MonitorSpec| {
        redact(&spec) != spec || !monitor_credentials(spec, key_names).is_empty()
    };
    fields["value"].as_str().is_some_and(|value| !is_reference(value))
        || parse_monitor(&fields).is_some_and(has_credentials)
        || parse_channel(&fields).is_some_and(|config| redact_channel(&config) != config)
}

/// Returns `true` if `text` contains one of the source's credentials, for example in a URL's path.
pub(super) fn appear_in(text: &str, imported: &ImportOutput) -> bool {
    let mut values = imported.credential_values.iter();
    values.any(|value| value.len() >= MIN_PARTIAL_MATCH_BYTES && text.contains(value))
}

/// Returns `true` if the imported monitors use any of `values` as a credential.
pub(super) fn include_any(imported: &ImportOutput, values: &[&str]) -> bool {
    let contains = |text: &str, part: &str| {
        text == part || (part.len() >= MIN_PARTIAL_MATCH_BYTES && text.contains(part))
    };
    let mut credentials = imported
        .monitors()
        .filter_map(|monitor| parse_monitor(&without_variables(monitor.resource)))
        .flat_map(|spec| monitor_credentials(spec, &imported.key_names));
    // A query decodes `+` as a space.
    let values: Vec<String> = values.iter().map(|value| value.replace('+', " ")).collect();
    !values.is_empty()
        && credentials.any(|credential| {
            let credential = credential.replace('+', " ");
            values.iter().any(|value| contains(&credential, value) || contains(value, &credential))
        })
}

fn without_variables(mut fields: Value) -> Value {
    for_each_string(&mut fields, &mut |text| *text = variables_as_references(text));
    fields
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
