//! Named secrets, referenced as `{{secret.NAME}}` in monitors and channels.
//!
//! The control plane substitutes the values, so agents of any version receive an ordinary
//! specification. Errors never quote substituted text, because an editor may use a secret but not
//! read it.

mod hosts;
mod monitor;
mod slots;
#[cfg(test)]
mod tests;

pub use hosts::{HOSTS, normal_hosts};
pub use monitor::{check_monitor, fill_monitor, monitor_names, needs_admin};

use super::MARKER;
use hyperverge_protocol::limits::MAX_NAME_BYTES;
use hyperverge_protocol::placeholders::{url_encode, split_template, secret_name};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

/// Maximum size of a secret value. For comparison, an 8,192-bit RSA private key is 6.4 KB.
pub const VALUE_BYTES: usize = 16 * 1024;
/// Maximum number of secrets that one monitor or channel may use.
pub const USED: usize = 64;
/// Maximum total size of the values substituted into one monitor or channel, counting repeated
/// references.
pub const FILLED_BYTES: usize = 512 * 1024;
pub const NAME_RULE: &str = "must be 1 to 63 letters, digits, `_`, `-` and `.`";
/// Substituted for real secret values while the rest of a specification is validated.
pub(crate) const STAND_IN: &str = "value-of-a-secret";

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
    pub(crate) fn refusal(&self, field: &str, receiver: &str) -> Option<FieldProblem> {
        let (name, hosts) = (&self.name, self.hosts.join(", "));
        let rule = format!("sends the secret {name} to another host than its own: {hosts}");
        (!hosts::allow(&self.hosts, receiver)).then(|| FieldProblem::new(field, rule))
    }
}

pub fn is_name(name: &str) -> bool {
    (1..=MAX_NAME_BYTES).contains(&name.len())
        && name.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
}

/// Validates a secret value, and strips the trailing newline that files and `echo` add.
pub fn normal_value(value: &str) -> Result<String, SecretValueError> {
    let value = value.strip_prefix('\u{feff}').unwrap_or(value).trim_end_matches(['\r', '\n']);
    if value.trim().is_empty() || value.len() > VALUE_BYTES {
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
fn parts(text: &str) -> impl Iterator<Item = (&str, Option<(&str, String)>)> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let all = rest.take()?;
        // Match each `}}` with the closest preceding `{{`, so that the reference in
        // `{"a":{{secret.A}}}` is found.
        let mut from = 0;
        while let Some(end) = all[from..].find("}}").map(|at| from + at + 2) {
            let start = all[from..end].rfind("{{").map(|at| from + at);
            let name = start.and_then(|start| split_template(&all[start..end]).next()?.1);
            if let Some((start, name)) = start.zip(name.and_then(secret_name)) {
                rest = Some(&all[end..]);
                return Some((&all[..start], Some((&all[start..end], name.to_ascii_lowercase()))));
            }
            from = end;
        }
        Some((all, None))
    })
}

/// Returns the lowercase names of the secrets that `text` references.
pub fn names(text: &str) -> impl Iterator<Item = String> {
    parts(text).filter_map(|(_, reference)| Some(reference?.1))
}

/// Returns `true` if `text` consists of exactly one secret reference.
pub fn is_reference(text: &str) -> bool {
    matches!(parts(text).next(), Some(("", Some((written, _)))) if written == text)
}

/// Measures how much substitution would add to a monitor or channel, so that the limit is enforced
/// before allocating.
#[derive(Debug, Default)]
pub(crate) struct FilledSize {
    bytes: usize,
    /// The first field at which the size limit was exceeded.
    field: Option<String>,
}

impl FilledSize {
    pub(crate) fn add(&mut self, field: &str, text: &str, secrets: &NamedSecrets) {
        let length = |name: String| secrets.get(&name).map_or(0, |secret| secret.value.len());
        self.bytes += names(text).map(length).sum::<usize>();
        if self.bytes > FILLED_BYTES {
            self.field.get_or_insert_with(|| field.to_owned());
        }
    }

    pub(crate) fn check(self) -> Result<(), Vec<FieldProblem>> {
        let rule = format!("names secrets too often: their values may add {FILLED_BYTES} bytes");
        self.field.map_or(Ok(()), |field| Err(vec![FieldProblem::new(field, rule)]))
    }
}

/// Replaces each secret reference for which `lookup` returns a value.
pub(crate) fn filled(text: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let part = |(text, reference): (&str, Option<(&str, String)>)| match reference {
        Some((written, name)) => format!("{text}{}", value(&name).as_deref().unwrap_or(written)),
        None => text.to_owned(),
    };
    parts(text).map(part).collect()
}

/// Like [`substitute`], but for a URL or path. References in the host are never substituted.
pub(crate) fn filled_url(url: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let start = if url.starts_with('/') { 0 } else { url.len() };
    let host = url.find("://").filter(|_| start > 0).map_or(start, |at| at + 3);
    let path = url[host..].find(['/', '?', '#']).map_or(url.len(), |at| host + at);
    format!("{}{}", &url[..path], filled(&url[path..], |name| value(name).as_deref().map(url_encode)))
}

/// Returns the paths of the fields in `json` that reference a secret.
pub(crate) fn referring(json: &serde_json::Value) -> Vec<String> {
    super::fields(json, &|text| names(text).next().is_some())
}

/// Returns the error for a field that doesn't support secret references.
pub(crate) fn misplaced(field: &str) -> FieldProblem {
    let rule = "cannot hold a named secret there; use credentials, a header, a body, or the path or query of a URL";
    FieldProblem::new(field, rule)
}

/// Returns the error for a field that became invalid after substitution.
///
/// The original message is dropped because it may quote the secret. The bearer token message never
/// does, so it is kept.
pub(crate) fn unfit(problem: &FieldProblem) -> FieldProblem {
    let is_token = problem.field.ends_with("auth.bearer");
    let why = if is_token { format!(", which {}", problem.rule) } else { String::new() };
    FieldProblem::new(&problem.field, format!("cannot take the value of its secret{why}"))
}

/// The reason a string can't be used as the value of a named secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SecretValueError {
    #[error("must be 1 to {VALUE_BYTES} bytes")]
    InvalidLength,
    #[error("must not contain `{{{{` or `{MARKER}`")]
    ContainsPlaceholder,
}
