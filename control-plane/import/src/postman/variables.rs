//! Tracks a collection's variables from one request to the next, and expands `{{name}}` references.

use super::collection::{enabled, text};
use crate::draft::Draft;
use crate::{name, values};
use hyperverge_protocol::limits::{MAX_NAME_BYTES, MAX_REQUEST_BODY_BYTES};
use hyperverge_protocol::placeholders::split_template;
use hyperverge_protocol::redaction::fields::names::is_secret;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum depth of nested variable references.
const DEPTH: usize = 8;
/// Maps Postman's dynamic variables to the equivalent built-in placeholders.
const DYNAMIC: [(&str, &str); 4] =
    [("$guid", "uuid"), ("$randomUUID", "uuid"), ("$timestamp", "unix"), ("$isoTimestamp", "now")];
const PLAIN_SECRET: &str = "the protection of a secret that the files have as text: replace it with --value 'NAME=${VARIABLE}'";

#[derive(Debug, Clone)]
pub(super) enum Variable {
    /// A value known at import time. The JSON type is preserved for use in test scripts.
    Known(Value),
    /// Marked as secret in the Postman environment, so the value is never written to the output
    /// files.
    Secret,
    /// Extracted from the response to the request at this index.
    Taken(usize),
    /// May be set by a script that couldn't be converted.
    Unknown,
}

pub(super) struct Variables<'a> {
    prefix: &'a str,
    known: BTreeMap<String, Variable>,
    /// Values passed with `--value`, and whether each has been used. These take precedence over all
    /// other definitions.
    given: BTreeMap<&'a str, (&'a str, bool)>,
    /// The extracted values that the current request uses, as pairs of source request index and
    /// variable name.
    pub(super) used: BTreeSet<(usize, String)>,
}

/// Converts a Postman variable name into a valid flow variable name.
pub(super) fn taken_name(variable: &str) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
    let name: String = variable.chars().map(plain).take(MAX_NAME_BYTES - 1).collect();
    if hyperverge_protocol::placeholders::is_built_in(&name) { format!("{name}_") } else { name }
}

impl<'a> Variables<'a> {
    /// Collects the variables in `lists`. Later lists override earlier ones.
    pub(super) fn new(
        prefix: &'a str,
        lists: impl Iterator<Item = &'a Value>,
        given: &'a [(String, String)],
    ) -> Self {
        let mut known = BTreeMap::new();
        for one in lists.flat_map(enabled) {
            let variable = match text(&one["value"]) {
                value if value.is_empty() => continue,
                _ if one["type"] == "secret" => Variable::Secret,
                _ => Variable::Known(one["value"].clone()),
            };
            known.insert(text(one.get("key").unwrap_or(&one["id"])), variable);
        }

        let given =
            given.iter().map(|(name, value)| (name.as_str(), (value.as_str(), false))).collect();
        Self { prefix, known, given, used: BTreeSet::new() }
    }

    pub(super) fn set(&mut self, name: &str, variable: Variable) {
        self.known.insert(name.to_owned(), variable);
    }

    pub(super) fn get(&mut self, name: &str) -> Option<Variable> {
        let variable = self
            .given(name)
            .map(|it| Variable::Known(it.into()))
            .or_else(|| self.known.get(name).cloned());
        if let Some(Variable::Taken(position)) = variable {
            self.used.insert((position, taken_name(name)));
        }
        variable
    }

    /// Returns the `--value` override for `name`, and marks it as used.
    pub(super) fn given(&mut self, name: &str) -> Option<String> {
        let (value, is_used) = self.given.get_mut(name)?;
        *is_used = true;
        Some((*value).to_owned())
    }

    pub(super) fn unused(&self) -> impl Iterator<Item = &str> {
        self.given.iter().filter(|(_, (_, is_used))| !is_used).map(|(name, _)| *name)
    }

    /// Expands the variables in `text`. Values extracted from responses remain placeholders.
    pub(super) fn fill(&mut self, text: &str, draft: &mut Draft) -> Result<String, String> {
        self.fill_as(text, false, draft)
    }

    /// Expands the variables in `text`. If `is_credential` is set, a variable without a value
    /// becomes a reference to an environment variable.
    pub(super) fn fill_as(
        &mut self,
        text: &str,
        is_credential: bool,
        draft: &mut Draft,
    ) -> Result<String, String> {
        let mut done = String::new();
        self.append(text, (is_credential, DEPTH), draft, &mut done).map(|()| done)
    }

    fn append(
        &mut self,
        text: &str,
        (is_credential, depth): (bool, usize),
        draft: &mut Draft,
        done: &mut String,
    ) -> Result<(), String> {
        for (text, name) in split_template(text) {
            done.push_str(text);
            if done.len() > MAX_REQUEST_BODY_BYTES {
                return Err(format!("a part of it has more than {MAX_REQUEST_BODY_BYTES} bytes"));
            }

            let Some(name) = name else { continue };
            let is_secret = is_secret(name) && !name.to_lowercase().ends_with("url");
            match (self.get(name), DYNAMIC.iter().find(|(known, _)| *known == name)) {
                (Some(Variable::Known(_)), _) if depth == 0 => {
                    return Err(format!("the variable `{name}` refers to itself"));
                }
                (Some(Variable::Known(value)), _) if self.given.contains_key(name) => {
                    done.push_str(&values::text(&values::plain(&value), draft))
                }
                (Some(Variable::Known(value)), _) => {
                    draft.notes.extend(is_secret.then_some(PLAIN_SECRET));
                    self.append(&values::plain(&value), (is_credential, depth - 1), draft, done)?;
                }
                (Some(Variable::Taken(_)), _) => {
                    done.push_str(&format!("{{{{{}}}}}", taken_name(name)))
                }
                (None, Some((_, ours))) => done.push_str(&format!("{{{{{ours}}}}}")),
                (None, None) if name.starts_with('$') => {
                    return Err(format!(
                        "a check has nothing like `{{{{{name}}}}}`. Add --value '{name}=VALUE'"
                    ));
                }
                (Some(Variable::Secret), _) => {
                    done.push_str(&draft.secret(&name::variable(self.prefix, name)))
                }
                _ if is_credential || is_secret => {
                    done.push_str(&draft.secret(&name::variable(self.prefix, name)))
                }
                (Some(Variable::Unknown), _) => {
                    return Err(format!(
                        "a script sets the variable `{name}`. Add --value {name}=VALUE"
                    ));
                }
                (None, None) => {
                    return Err(format!(
                        "the variable `{name}` has no value. Add --environment, or --value {name}=VALUE"
                    ));
                }
            }
        }
        Ok(())
    }
}
