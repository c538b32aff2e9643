//! Named secrets, referenced as `{{secret.NAME}}` in monitors and channels.
//!
//! The control plane substitutes the values, so agents of any version receive an ordinary
//! specification. Errors never quote substituted text, because an editor may use a secret but not
//! read it.

mod extract;
mod hosts;
mod monitor;
mod slots;
#[cfg(test)]
mod tests;

pub use extract::{extract_monitor_secrets, monitor_credentials};
pub use hosts::{MAX_HOSTS, normalise_hosts};
pub use monitor::{
    admin_required_error, monitor_references, substitute_monitor_secrets, validate_monitor,
};

use super::MARKER;
use encoding_rs::UTF_8;
use hyperverge_protocol::limits::MAX_NAME_BYTES;
use hyperverge_protocol::placeholders::{secret_name, split_template, url_encode};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

/// Maximum size of a secret value. For comparison, an 8,192-bit RSA private key is 6.4 KB.
pub const MAX_VALUE_BYTES: usize = 16 * 1024;
/// Maximum number of secrets that one monitor or channel may use.
pub const MAX_SECRETS_PER_RESOURCE: usize = 64;
/// Maximum total size of the values substituted into one monitor or channel, counting repeated
/// references.
pub const MAX_SUBSTITUTED_BYTES: usize = 512 * 1024;
pub const INVALID_NAME_MESSAGE: &str = "must be 1 to 63 letters, digits, `_`, `-` and `.`";
/// Substituted for real secret values while the rest of a specification is validated.
pub(crate) const DUMMY_VALUE: &str = "value-of-a-secret";

/// A secret's value and the hosts that are allowed to receive it.
#[derive(Clone, PartialEq, Eq)]
pub struct NamedSecret {
    pub name: String,
    pub hosts: Vec<String>,
    pub value: String,
}

impl std::fmt::Debug for NamedSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NamedSecret").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Secrets keyed by lowercase name.
pub type NamedSecrets = BTreeMap<String, NamedSecret>;

impl NamedSecret {
    /// Returns an error for `field` if this secret may not be sent to `destination`, which is a URL
    /// or `host:port`.
    pub(crate) fn check_destination(&self, field: &str, destination: &str) -> Option<FieldProblem> {
        let name = &self.name;
        let hosts = self.hosts.join(", ");
        let message = format!("would send the secret {name} outside its allowed hosts: {hosts}");
        (!hosts::is_allowed(&self.hosts, destination)).then(|| FieldProblem::new(field, message))
    }
}

pub fn is_valid_name(name: &str) -> bool {
    (1..=MAX_NAME_BYTES).contains(&name.len())
        && name.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
}

/// Validates a secret value, and strips the trailing newline that files and `echo` add.
pub fn normalise_value(value: &str) -> Result<String, SecretValueError> {
    let (value, _) = UTF_8.decode_with_bom_removal(value.as_bytes());
    let value = value.trim_end_matches(['\r', '\n']);
    if value.trim().is_empty() || value.len() > MAX_VALUE_BYTES {
        return Err(SecretValueError::InvalidLength);
    }
    // Reject sequences that an agent would interpret as its own placeholders.
    if value.contains("{{") || value.contains(MARKER) {
        return Err(SecretValueError::ContainsPlaceholder);
    }
    Ok(value.to_owned())
}

/// Splits `text` at its secret references.
///
/// Each item is a literal segment and the reference that follows it, given as its source text and
/// lowercase name. Other placeholders are treated as literal text.
fn split_references(text: &str) -> impl Iterator<Item = (&str, Option<(&str, String)>)> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let remaining = rest.take()?;
        // Match each `}}` with the closest preceding `{{`, so that the reference in
        // `{"a":{{secret.A}}}` is found.
        let mut search_start = 0;
        while let Some(end) =
            remaining[search_start..].find("}}").map(|offset| search_start + offset + 2)
        {
            let start =
                remaining[search_start..end].rfind("{{").map(|offset| search_start + offset);
            let name = start.and_then(|start| split_template(&remaining[start..end]).next()?.1);
            if let Some((start, name)) = start.zip(name.and_then(secret_name)) {
                rest = Some(&remaining[end..]);
                return Some((
                    &remaining[..start],
                    Some((&remaining[start..end], name.to_ascii_lowercase())),
                ));
            }
            search_start = end;
        }
        Some((remaining, None))
    })
}

/// Returns the lowercase names of the secrets that `text` references.
pub fn referenced_names(text: &str) -> impl Iterator<Item = String> {
    split_references(text).filter_map(|(_, reference)| Some(reference?.1))
}

/// Returns `true` if `text` consists of exactly one secret reference.
pub fn is_reference(text: &str) -> bool {
    matches!(split_references(text).next(), Some(("", Some((source, _)))) if source == text)
}

/// Measures how much substitution would add to a monitor or channel, so that the limit is enforced
/// before allocating.
#[derive(Debug, Default)]
pub(crate) struct SubstitutionSize {
    bytes: usize,
    /// The first field at which the size limit was exceeded.
    overflow_field: Option<String>,
}

impl SubstitutionSize {
    pub(crate) fn add(&mut self, field: &str, text: &str, secrets: &NamedSecrets) {
        let value_len = |name: String| secrets.get(&name).map_or(0, |secret| secret.value.len());
        self.bytes += referenced_names(text).map(value_len).sum::<usize>();
        if self.bytes > MAX_SUBSTITUTED_BYTES {
            self.overflow_field.get_or_insert_with(|| field.to_owned());
        }
    }

    pub(crate) fn check(self) -> Result<(), Vec<FieldProblem>> {
        let message = format!(
            "has too many secret references: their values must total at most \
                 {MAX_SUBSTITUTED_BYTES} bytes"
        );
        self.overflow_field.map_or(Ok(()), |field| Err(vec![FieldProblem::new(field, message)]))
    }
}

/// Replaces each secret reference for which `lookup` returns a value.
pub(crate) fn substitute(text: &str, lookup: impl Fn(&str) -> Option<String>) -> String {
    let render_segment = |(text, reference): (&str, Option<(&str, String)>)| match reference {
        Some((source, name)) => format!("{text}{}", lookup(&name).as_deref().unwrap_or(source)),
        None => text.to_owned(),
    };
    split_references(text).map(render_segment).collect()
}

/// Like [`substitute`], but for a URL or path. References in the host are never substituted.
pub(crate) fn substitute_url(url: &str, lookup: impl Fn(&str) -> Option<String>) -> String {
    let start = if url.starts_with('/') { 0 } else { url.len() };
    let host_start = url.find("://").filter(|_| start > 0).map_or(start, |offset| offset + 3);
    let path_start =
        url[host_start..].find(['/', '?', '#']).map_or(url.len(), |offset| host_start + offset);
    format!(
        "{}{}",
        &url[..path_start],
        substitute(&url[path_start..], |name| lookup(name).as_deref().map(url_encode))
    )
}

/// Returns the paths of the fields in `json` that reference a secret.
pub(crate) fn fields_with_references(json: &serde_json::Value) -> Vec<String> {
    super::matching_fields(json, &|text| referenced_names(text).next().is_some())
}

/// Returns the error for a field that doesn't support secret references.
pub(crate) fn unsupported_reference_error(field: &str) -> FieldProblem {
    let message = "does not support a secret reference in this position; use secrets in credentials, \
         headers, the body, or a URL's path or query string";
    FieldProblem::new(field, message)
}

/// Returns the error for a field that became invalid after a secret was substituted into it.
///
/// The original validation message is dropped because it may quote the secret. The message for an
/// invalid bearer token is kept, because it never quotes the token.
pub(crate) fn invalid_value_error(problem: &FieldProblem) -> FieldProblem {
    let is_token = problem.field.ends_with("auth.bearer");
    let detail = if is_token { format!(", which {}", problem.rule) } else { String::new() };
    FieldProblem::new(&problem.field, format!("is invalid with the secret's value{detail}"))
}

/// The reason a string can't be used as the value of a named secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SecretValueError {
    #[error("must be 1 to {MAX_VALUE_BYTES} bytes")]
    InvalidLength,
    #[error("must not contain `{{{{` or `{MARKER}`")]
    ContainsPlaceholder,
}
