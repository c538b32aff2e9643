//! Tracks a collection's variables from one request to the next, and expands `{{name}}` references.

use super::collection::{enabled_items, string_or_empty};
use super::dynamic;
use crate::draft::Draft;
use crate::{name, values};
use hyperverge_protocol::limits::{MAX_NAME_BYTES, MAX_REQUEST_BODY_BYTES};
use hyperverge_protocol::placeholders::split_template;
use hyperverge_protocol::redaction::fields::names::is_secret;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum depth of nested variable references.
const MAX_DEPTH: usize = 8;
/// Maximum number of references expanded for one field, since empty values never reach a size limit.
const MAX_REFERENCES: usize = 10_000;
/// Stands in for a missing value, so that the rest of the request can still be examined.
pub(super) const MISSING_VALUE: &str = "VALUE";
const SAMPLE_WARNING: &str =
    "random variables such as `$randomInt` have the same value in every check";
const PLAINTEXT_SECRET_NOTE: &str = "secret masking: the generated files contain a secret in plain text. Replace it with --value \
     'NAME=${VARIABLE}'";

/// Where a variable is defined, from the lowest precedence to the highest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    Global,
    Collection,
    Environment,
    Local,
}

#[derive(Debug, Clone)]
pub(super) enum Variable {
    /// A value known at import time. The JSON type is preserved for use in test scripts.
    Known(Value),
    /// Text that a script built from other variables, including dynamic ones.
    Generated(String),
    /// Marked as secret in the Postman environment, so the value is never written to the output
    /// files.
    Secret,
    /// Extracted from the response to the request at this index.
    Extracted(usize),
    /// May be set by a script that couldn't be converted.
    Unknown,
}

pub(super) struct Variables<'a> {
    prefix: &'a str,
    by_name: BTreeMap<String, BTreeMap<Scope, Variable>>,
    /// Values passed with `--value`, and whether each has been used. These take precedence over all
    /// other definitions.
    overrides: BTreeMap<&'a str, (&'a str, bool)>,
    /// The extracted values that the current request reads.
    pub(super) dependencies: BTreeSet<Dependency>,
    /// Values that would allow more of the current request to be converted.
    pub(super) wanted_values: BTreeSet<String>,
    /// The variables with a random or time-based value that the current request sends.
    sent_random_values: BTreeSet<String>,
    remaining_references: usize,
}

/// A variable that an earlier request extracts from its response.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Dependency {
    /// The index of the earlier request.
    pub(super) source: usize,
    pub(super) variable: String,
}

pub(super) fn is_credential_name(name: &str) -> bool {
    is_secret(name) && !name.to_lowercase().ends_with("url")
}

/// Converts a Postman variable name into a valid flow variable name.
pub(super) fn flow_variable_name(variable: &str) -> String {
    let sanitize = |c: char| if c.is_ascii_alphanumeric() { c } else { '_' };
    let name: String = variable.chars().map(sanitize).take(MAX_NAME_BYTES - 1).collect();
    if hyperverge_protocol::placeholders::is_built_in(&name) { format!("{name}_") } else { name }
}

impl<'a> Variables<'a> {
    pub(super) fn new(prefix: &'a str, overrides: &'a [(String, String)]) -> Self {
        let overrides = overrides
            .iter()
            .map(|(name, value)| (name.as_str(), (value.as_str(), false)))
            .collect();
        Self {
            prefix,
            by_name: BTreeMap::new(),
            overrides,
            dependencies: BTreeSet::new(),
            wanted_values: BTreeSet::new(),
            sent_random_values: BTreeSet::new(),
            remaining_references: 0,
        }
    }

    /// Adds a list of variables. An empty value overrides an earlier value, as it does in Postman.
    /// Otherwise it counts as missing, because exports leave out values that weren't shared.
    pub(super) fn define(&mut self, scope: Scope, list: &Value) {
        for entry in enabled_items(list) {
            let name = string_or_empty(entry.get("key").unwrap_or(&entry["id"]));
            let variable = match string_or_empty(&entry["value"]).as_str() {
                "" if !self.by_name.contains_key(&name) => continue,
                _ if entry["type"] == "secret" => Variable::Secret,
                "" => Variable::Known("".into()),
                _ => Variable::Known(entry["value"].clone()),
            };
            self.set(scope, &name, variable);
        }
    }

    pub(super) fn set(&mut self, scope: Scope, name: &str, variable: Variable) {
        self.by_name.entry(name.to_owned()).or_default().insert(scope, variable);
    }

    /// Returns a variable of one scope. [`Scope::Local`] searches all scopes, as `{{name}}` does.
    pub(super) fn get(&mut self, scope: Scope, name: &str) -> Option<Variable> {
        if let Some(value) = self.use_override(name) {
            return Some(Variable::Known(value.into()));
        }
        let scopes = self.by_name.get(name)?;
        let variable = if scope == Scope::Local {
            scopes.values().next_back()?
        } else {
            scopes.get(&scope)?
        };
        if let Variable::Extracted(source) = *variable {
            self.dependencies.insert(Dependency { source, variable: name.to_owned() });
        }
        Some(variable.clone())
    }

    /// Starts the next request. A random value that the previous request sent, such as the email
    /// address of a new user, becomes unknown, because another monitor can't reproduce it.
    pub(super) fn start_request(&mut self) {
        self.dependencies.clear();
        self.wanted_values.clear();
        for name in std::mem::take(&mut self.sent_random_values) {
            let current =
                self.by_name.get_mut(&name).and_then(|scopes| scopes.values_mut().next_back());
            if let Some(variable @ Variable::Generated(_)) = current {
                *variable = Variable::Unknown;
            }
        }
    }

    /// Returns the `--value` override for `name`, and marks it as used.
    pub(super) fn use_override(&mut self, name: &str) -> Option<String> {
        let (value, is_used) = self.overrides.get_mut(name)?;
        *is_used = true;
        Some((*value).to_owned())
    }

    pub(super) fn is_override_value(&self, text: &str) -> bool {
        self.overrides.values().any(|(value, _)| *value == text)
    }

    pub(super) fn unused_overrides(&self) -> impl Iterator<Item = &str> {
        self.overrides.iter().filter(|(_, (_, is_used))| !is_used).map(|(name, _)| *name)
    }

    /// Expands the variables in `text`. Values extracted from responses remain placeholders.
    pub(super) fn expand(&mut self, text: &str, draft: &mut Draft) -> Result<String, String> {
        self.expand_field(text, false, draft)
    }

    /// Expands the variables in `text`. If `is_credential` is set, a variable without a value
    /// becomes a reference to an environment variable.
    pub(super) fn expand_field(
        &mut self,
        text: &str,
        is_credential: bool,
        draft: &mut Draft,
    ) -> Result<String, String> {
        self.remaining_references = MAX_REFERENCES;
        let mut output = String::new();
        self.expand_into(text, is_credential, MAX_DEPTH, draft, &mut output).map(|()| output)
    }

    fn expand_into(
        &mut self,
        text: &str,
        is_credential: bool,
        depth: usize,
        draft: &mut Draft,
        output: &mut String,
    ) -> Result<(), String> {
        for (text, name) in split_template(text) {
            output.push_str(text);
            if output.len() > MAX_REQUEST_BODY_BYTES {
                return Err(format!("part of the request exceeds {MAX_REQUEST_BODY_BYTES} bytes"));
            }

            let Some(name) = name else { continue };
            self.remaining_references =
                self.remaining_references.checked_sub(1).ok_or_else(|| {
                    format!("part of the request uses more than {MAX_REFERENCES} variables")
                })?;
            let is_secret = is_credential_name(name);
            let text = match self.get(Scope::Local, name) {
                Some(Variable::Known(value)) if self.overrides.contains_key(name) => {
                    output.push_str(&values::resolve(&values::to_unquoted_string(&value), draft));
                    continue;
                }
                Some(Variable::Known(value)) if value != "" || !(is_credential || is_secret) => {
                    let text = values::to_unquoted_string(&value);
                    draft.notes.extend(is_secret.then_some(PLAINTEXT_SECRET_NOTE));
                    draft.credential_values.extend(is_secret.then(|| text.clone()));
                    text
                }
                Some(Variable::Generated(text)) => {
                    self.sent_random_values.extend(text.contains("{{$").then(|| name.to_owned()));
                    text
                }
                other => {
                    output.push_str(&self.substitute(
                        name,
                        other.as_ref(),
                        is_credential || is_secret,
                        draft,
                    ));
                    continue;
                }
            };
            let depth = depth
                .checked_sub(1)
                .ok_or_else(|| format!("the variable `{name}` refers to itself"))?;
            self.expand_into(&text, is_credential, depth, draft, output)?;
        }
        Ok(())
    }

    /// Returns the text for a variable whose value isn't available at import time.
    fn substitute(
        &mut self,
        name: &str,
        variable: Option<&Variable>,
        is_credential: bool,
        draft: &mut Draft,
    ) -> String {
        if let Some(placeholder) = dynamic::placeholder(name) {
            return placeholder.to_owned();
        }
        if let Some(sample) = dynamic::sample(name) {
            draft.warnings.push(SAMPLE_WARNING.to_owned());
            return sample.to_owned();
        }

        match variable {
            Some(Variable::Extracted(_)) => return format!("{{{{{}}}}}", flow_variable_name(name)),
            Some(Variable::Secret) => {}
            Some(Variable::Unknown) if is_credential => {
                draft.pause(&format!("the script that computes `{name}`"));
                self.wanted_values.insert(name.to_owned());
            }
            _ if is_credential => {}
            _ => {
                draft.missing_values.insert(name.to_owned());
                return MISSING_VALUE.to_owned();
            }
        }
        self.secret_placeholder(name, draft)
    }

    pub(super) fn secret_placeholder(&self, name: &str, draft: &mut Draft) -> String {
        draft.secret_placeholder(&name::secret_env_var(self.prefix, name))
    }
}
