//! Finds what changed outside Terraform by comparing two responses, and copies it into the state.

use crate::convert::attribute_state;
use crate::exceptions::{ROTATION_OVERRIDES, SIGNING_SECRET};
use crate::schema::{Attribute, Attributes, ResourceType, Role, Type};
use hyperverge_protocol::redaction::fields::MARKER;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// The start of a reference to a named secret, once spaces are removed.
const SECRET_REFERENCE: &str = "{{secret.";

/// The parts of a response that change only with an edit. Secrets are redacted.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Snapshot {
    pub id: String,
    pub revision: i64,
    /// The writable fields.
    pub settings: Value,
    /// Whether this is a maintenance window that has ended.
    pub is_expired: bool,
    /// When a named secret's value was last set by a user.
    value_changed_at: Value,
    /// Identifies a webhook's signing secret.
    public_key: Value,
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
            value_changed_at: json!(value_changed_at),
            public_key: response["public_key"].clone(),
        }
    }

    pub(crate) fn name(&self) -> &str {
        self.settings["name"].as_str().unwrap_or_default()
    }
}

/// The same object in three versions.
#[derive(Clone, Copy)]
struct Versions<'a> {
    old: &'a Value,
    new: &'a Value,
    /// `new` without its default values.
    minimal: &'a Value,
}

/// Updates `state` with the differences between `old` and `new`. `minimal` is `new` without defaults.
///
/// Returns `true` if there is a difference that the state doesn't show.
pub(crate) fn merge(
    resource_type: &ResourceType,
    state: &mut Value,
    old: &Snapshot,
    new: &Snapshot,
    minimal: &Value,
) -> bool {
    let ResourceType { kind, attributes } = resource_type;
    if old.public_key != new.public_key {
        state[SIGNING_SECRET] = Value::Null;
    }
    let versions = Versions { old: &old.settings, new: &new.settings, minimal };
    merge_object(attributes, state, versions, kind.name) || has_changed_secret(old, new)
}

fn has_changed_secret(old: &Snapshot, new: &Snapshot) -> bool {
    if !new.value_changed_at.is_null() {
        return old.value_changed_at != new.value_changed_at;
    }
    // A new revision without a visible change means that a redacted value has changed, unless it
    // comes from rotating a signing secret or a referenced named secret.
    let text = new.settings.to_string().replace(' ', "");
    old.revision != new.revision
        && old.settings == new.settings
        && old.public_key == new.public_key
        && text.contains(MARKER)
        && !text.contains(SECRET_REFERENCE)
}

fn merge_object(
    attributes: &Attributes,
    state: &mut Value,
    Versions { old, new, minimal }: Versions<'_>,
    path: &str,
) -> bool {
    let mut has_hidden_drift = false;
    for (name, attribute) in attributes {
        let Role::Field(field) = &attribute.role else { continue };
        let versions = Versions { old: &old[field], new: &new[field], minimal: &minimal[field] };
        let path = format!("{path}.{field}");
        let value = &mut state[name];
        if versions.old == versions.new || (path == ROTATION_OVERRIDES && value.is_null()) {
            continue;
        }

        let are_objects = value.is_object() && versions.old.is_object() && versions.new.is_object();
        if are_objects && let Type::Object(nested) = &attribute.value_type {
            has_hidden_drift |= merge_object(nested, value, versions, &path);
        } else if contains_secret(attribute, value) || versions.old.to_string().contains(MARKER) {
            // Terraform logs the previous value of every nested attribute that a refresh changes.
            has_hidden_drift = true;
        } else {
            // Show the actual value of a configured attribute, even if it is now the default.
            let shows_default = !value.is_null() && !value.is_object();
            let actual = attribute_state(attribute, if shows_default { new } else { minimal });
            // The API moves some values to another field, such as `certificate_days = "20%"`.
            has_hidden_drift |= actual.is_null() && value.is_null() && !versions.old.is_null();
            *value = actual;
        }
    }
    has_hidden_drift
}

fn contains_secret(attribute: &Attribute, value: &Value) -> bool {
    !value.is_null() && (attribute.is_sensitive || has_nested_secret(&attribute.value_type, value))
}

fn has_nested_secret(value_type: &Type, value: &Value) -> bool {
    match (value_type, value) {
        (Type::Object(attributes), _) => {
            attributes.iter().any(|(name, attribute)| contains_secret(attribute, &value[name]))
        }
        (Type::List(element), Value::Array(items)) => {
            items.iter().any(|item| has_nested_secret(element, item))
        }
        (Type::Map(element), Value::Object(entries)) => {
            entries.values().any(|entry| has_nested_secret(element, entry))
        }
        _ => false,
    }
}
