//! Finds what changed outside Terraform by comparing two responses, and copies it into the state.

use crate::convert::{attribute_state, without_secrets};
use crate::exceptions::{CHANGED_OUTSIDE, ROTATION_OVERRIDES};
use crate::schema::{Attributes, Role, Type};
use hyperverge_protocol::redaction::fields::MARKER;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// The parts of a response that change only with an edit. Secrets are redacted.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub id: String,
    pub revision: i64,
    /// The writable fields.
    pub settings: Value,
    /// Whether this is a maintenance window that has ended.
    pub is_expired: bool,
    /// Whether this is a named secret that a monitor or channel uses.
    #[serde(default)]
    pub is_in_use: bool,
    /// When a user last set a named secret's value or a page's password.
    pub value_changed_at: Value,
    /// Identifies a webhook's signing secret.
    pub public_key: Value,
}

impl Snapshot {
    pub(crate) fn new(attributes: &Attributes, response: &Value) -> Self {
        let mut settings = Map::new();
        for attribute in attributes.values() {
            if let Role::Field(field) = &attribute.role
                && let Some(value) = response.get(field)
            {
                settings.insert(field.clone(), value.clone());
            }
        }

        let is_from_secret_manager = settings.get("source").is_some_and(Value::is_string);
        let value_changed_at = response.get("value_changed_at").filter(|_| !is_from_secret_manager);
        Self {
            id: response["id"].as_str().unwrap_or_default().to_owned(),
            revision: response["revision"].as_i64().unwrap_or_default(),
            settings: Value::Object(settings),
            is_expired: response["state"] == "expired",
            is_in_use: response["uses"].as_i64() > Some(0),
            value_changed_at: json!(value_changed_at.or(response.get("password_changed_at"))),
            public_key: response["public_key"].clone(),
        }
    }

    pub(crate) fn name(&self) -> &str {
        self.settings["name"].as_str().unwrap_or_default()
    }
}

/// The same object in three versions.
#[derive(Clone, Copy)]
pub(crate) struct Versions<'a> {
    pub old: &'a Value,
    pub new: &'a Value,
    /// `new` without its default values.
    pub minimal: &'a Value,
}

/// What two responses don't show about their difference.
pub(crate) struct Drift {
    /// Whether a redacted value was replaced. The API doesn't say which.
    pub has_changed_secret: bool,
    /// Whether secrets that aren't in the state stay out of it.
    pub is_imported: bool,
}

impl Drift {
    /// Updates `state` with the differences between the versions of the object at `path`.
    ///
    /// Every difference must change the state, because that is all that `ignore_changes` sees.
    pub(crate) fn merge(
        &self,
        attributes: &Attributes,
        state: &mut Value,
        Versions { old, new, minimal }: Versions<'_>,
        path: &str,
    ) {
        let is_nested = path.contains('.');
        for (name, attribute) in attributes {
            let Role::Field(field) = &attribute.role else { continue };
            let versions =
                Versions { old: &old[field], new: &new[field], minimal: &minimal[field] };
            let path = format!("{path}.{field}");
            let value = &mut state[name];
            let is_changed = versions.old != versions.new
                || (self.has_changed_secret && versions.new.to_string().contains(MARKER));
            let is_unmanaged =
                path == ROTATION_OVERRIDES || (self.is_imported && attribute.is_sensitive);
            if !is_changed || (is_unmanaged && value.is_null()) {
                continue;
            }

            let has_secret = without_secrets(attribute, value) != *value && *value != MARKER;
            let are_objects = versions.old.is_object() && versions.new.is_object();
            if let Type::Object(nested) = &attribute.value_type
                && value.is_object()
                && (are_objects || has_secret)
            {
                self.merge(nested, value, versions, &path);
                continue;
            }

            // Show the actual value of a configured attribute, even if it is now the default.
            let shows_default = !value.is_null() && !value.is_object();
            let actual = attribute_state(attribute, if shows_default { new } else { minimal });
            // The API moves some values to another field, such as `certificate_days = "20%"`.
            let was_moved = actual.is_null() && value.is_null() && !versions.old.is_null();
            // Terraform logs the previous value of every nested attribute that a refresh changes.
            if was_moved || (has_secret && is_nested) {
                mark(state, name);
            } else if self.is_imported && !attribute.is_sensitive {
                *value = without_secrets(attribute, &actual);
            } else {
                *value = actual;
            }
        }
    }
}

fn mark(object: &mut Value, name: &str) {
    if !is_marked(object, name) {
        let names = object[CHANGED_OUTSIDE].as_array().into_iter().flatten().cloned();
        object[CHANGED_OUTSIDE] = names.chain([json!(name)]).collect();
    }
}

/// Returns `true` if the state of this attribute of `object` isn't its stored value.
pub(crate) fn is_marked(object: &Value, name: &str) -> bool {
    object[CHANGED_OUTSIDE].as_array().is_some_and(|names| names.contains(&json!(name)))
}
