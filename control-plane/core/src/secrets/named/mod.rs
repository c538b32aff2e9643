//! Named secrets: `{{secret.NAME}}` in a monitor or a channel.
//!
//! The control plane puts the values in, so agents of every version get an ordinary specification.
//! No error quotes a text with a value in it: an editor may use a secret, but not read it.

mod hosts;
mod monitor;
mod slots;
#[cfg(test)]
mod tests;

pub use hosts::{HOSTS, normal_hosts};
pub use monitor::{check_monitor, fill_monitor, monitor_names, needs_admin};

use super::MARKER;
use hyperverge_protocol::limits::NAME_BYTES;
use hyperverge_protocol::placeholders::{in_url, pieces, secret_name};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

/// The longest value. A private key of RSA with 8,192 bits has 6.4 KB.
pub const VALUE_BYTES: usize = 16 * 1024;
/// The most secrets that one monitor or channel may use.
pub const USED: usize = 64;
/// The values of all references of one monitor or channel, each as often as it is named.
pub const FILLED_BYTES: usize = 512 * 1024;
pub const NAME_RULE: &str = "must be 1 to 63 letters, digits, `_`, `-` and `.`";
/// Takes the place of a value while the other rules are checked.
pub(crate) const STAND_IN: &str = "value-of-a-secret";

/// What a reference needs of a secret.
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

/// Secrets by their names in lower case.
pub type NamedSecrets = BTreeMap<String, NamedSecret>;

impl NamedSecret {
    /// The error of `field` if this secret may not go to `receiver`, a URL or `host:port`.
    pub(crate) fn refusal(&self, field: &str, receiver: &str) -> Option<FieldProblem> {
        let (name, hosts) = (&self.name, self.hosts.join(", "));
        let rule = format!("sends the secret {name} to another host than its own: {hosts}");
        (!hosts::allow(&self.hosts, receiver)).then(|| FieldProblem::new(field, rule))
    }
}

pub fn is_name(name: &str) -> bool {
    (1..=NAME_BYTES).contains(&name.len())
        && name.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
}

/// A value without the line end that files and `echo` add, or the rule that it breaks.
pub fn normal_value(value: &str) -> Result<String, SecretValueError> {
    let value = value.strip_prefix('\u{feff}').unwrap_or(value).trim_end_matches(['\r', '\n']);
    if value.trim().is_empty() || value.len() > VALUE_BYTES {
        return Err(SecretValueError::InvalidLength);
    }
    // An agent would take them for its own placeholders.
    if value.contains("{{") || value.contains(MARKER) {
        return Err(SecretValueError::ContainsPlaceholder);
    }
    Ok(value.to_owned())
}

/// Splits a text at its references: text, and the reference that follows it, as it is written and
/// as a name in lower case. Other placeholders are text.
fn parts(text: &str) -> impl Iterator<Item = (&str, Option<(&str, String)>)> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let all = rest.take()?;
        // The last `{{` before a `}}` counts, so that `{"a":{{secret.A}}}` has a reference.
        let mut from = 0;
        while let Some(end) = all[from..].find("}}").map(|at| from + at + 2) {
            let start = all[from..end].rfind("{{").map(|at| from + at);
            let name = start.and_then(|start| pieces(&all[start..end]).next()?.1);
            if let Some((start, name)) = start.zip(name.and_then(secret_name)) {
                rest = Some(&all[end..]);
                return Some((&all[..start], Some((&all[start..end], name.to_ascii_lowercase()))));
            }
            from = end;
        }
        Some((all, None))
    })
}

/// The names that a text refers to, in lower case.
pub fn names(text: &str) -> impl Iterator<Item = String> {
    parts(text).filter_map(|(_, reference)| Some(reference?.1))
}

/// Whether the whole text is one reference.
pub fn is_reference(text: &str) -> bool {
    matches!(parts(text).next(), Some(("", Some((written, _)))) if written == text)
}

/// Counts what the references of a monitor or channel would add, before any of it is made.
#[derive(Debug, Default)]
pub(crate) struct FilledSize {
    bytes: usize,
    /// The field that has exceeded the limit.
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

/// Replaces each reference for which there is a `value`.
pub(crate) fn filled(text: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let part = |(text, reference): (&str, Option<(&str, String)>)| match reference {
        Some((written, name)) => format!("{text}{}", value(&name).as_deref().unwrap_or(written)),
        None => text.to_owned(),
    };
    parts(text).map(part).collect()
}

/// Like [`filled`], for a URL or a path. A value never decides the host.
pub(crate) fn filled_url(url: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let start = if url.starts_with('/') { 0 } else { url.len() };
    let host = url.find("://").filter(|_| start > 0).map_or(start, |at| at + 3);
    let path = url[host..].find(['/', '?', '#']).map_or(url.len(), |at| host + at);
    format!("{}{}", &url[..path], filled(&url[path..], |name| value(name).as_deref().map(in_url)))
}

/// The fields of `json` that refer to a secret.
pub(crate) fn referring(json: &serde_json::Value) -> Vec<String> {
    super::fields(json, &|text| names(text).next().is_some())
}

/// The error of a field whose reference cannot be filled.
pub(crate) fn misplaced(field: &str) -> FieldProblem {
    let rule = "cannot hold a named secret there; use credentials, a header, a body, or the path or query of a URL";
    FieldProblem::new(field, rule)
}

/// The error of a field that breaks a rule only with the value. That rule may quote the value, but
/// the one of a bearer token does not.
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
