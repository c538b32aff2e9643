//! Converts values between Terraform's encodings, its state and the API's JSON.

use crate::messages::Encoded;
use crate::schema::{Attribute, Attributes, Role, Type};
use anyhow::{Context, Result};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::{Map, Value, json};

/// A value as Terraform sends it. An extension stands for a value that is known only after apply.
pub(crate) type Packed = rmpv::Value;

impl Encoded {
    pub(crate) fn from_json(value: &Value) -> Self {
        Self { json: value.to_string().into_bytes(), msgpack: Vec::new() }
    }

    pub(crate) fn from_packed(value: &Packed) -> Result<Self> {
        let mut msgpack = Vec::new();
        rmpv::encode::write_value(&mut msgpack, value)?;
        Ok(Self { msgpack, json: Vec::new() })
    }

    pub(crate) fn unpack(&self) -> Result<Packed> {
        rmpv::decode::read_value(&mut self.msgpack.as_slice()).context("Terraform sent no value")
    }

    pub(crate) fn to_json(&self) -> Result<Value> {
        Ok(unpacked_json(&self.unpack()?))
    }
}

/// Unknown values become null. A decimal such as 99.9 stays the string that Terraform sends, so that
/// it returns to Terraform without rounding.
pub(crate) fn unpacked_json(value: &Packed) -> Value {
    match value {
        Packed::Boolean(value) => json!(value),
        Packed::Integer(number) => number.as_i64().map_or(json!(number.as_u64()), Value::from),
        Packed::F32(_) | Packed::F64(_) => json!(value.as_f64()),
        Packed::String(text) => json!(text.as_str()),
        Packed::Array(items) => items.iter().map(unpacked_json).collect(),
        Packed::Map(entries) => entries
            .iter()
            .map(|(key, value)| (key.as_str().unwrap_or_default(), unpacked_json(value)))
            .collect(),
        Packed::Nil | Packed::Binary(_) | Packed::Ext(..) => Value::Null,
    }
}

pub(crate) fn is_known(value: &Packed) -> bool {
    match value {
        Packed::Array(items) => items.iter().all(is_known),
        Packed::Map(entries) => entries.iter().all(|(_, value)| is_known(value)),
        other => !other.is_ext(),
    }
}

/// Converts a configuration to the body of the resource's `POST` request.
pub(crate) fn to_request(attributes: &Attributes, config: &Value) -> Result<Value, FieldProblem> {
    object_to_api(attributes, config, "")
}

fn object_to_api(
    attributes: &Attributes,
    object: &Value,
    prefix: &str,
) -> Result<Value, FieldProblem> {
    let mut fields = Map::new();
    let mut scalar_form = None;
    for (name, attribute) in attributes {
        let value = &object[name];
        match &attribute.role {
            Role::Field(field) if !value.is_null() => {
                let path = format!("{prefix}{field}");
                fields.insert(field.clone(), to_api(&attribute.value_type, value, &path)?);
            }
            Role::Switch { when, scalar } if value == when => scalar_form = Some((name, scalar)),
            _ => {}
        }
    }

    match scalar_form {
        Some((_, scalar)) if fields.is_empty() => Ok(scalar.clone()),
        Some((name, _)) => {
            let rule = "cannot be combined with the other attributes of this object";
            Err(FieldProblem::new(format!("{prefix}{name}"), rule))
        }
        None => Ok(Value::Object(fields)),
    }
}

fn to_api(value_type: &Type, value: &Value, path: &str) -> Result<Value, FieldProblem> {
    match (value_type, value) {
        (Type::Object(attributes), Value::Object(_)) => {
            object_to_api(attributes, value, &format!("{path}."))
        }
        (Type::List(element), Value::Array(items)) => items
            .iter()
            .enumerate()
            .map(|(index, item)| to_api(element, item, &format!("{path}[{index}]")))
            .collect(),
        // A null entry is omitted, like a null attribute.
        (Type::Map(element), Value::Object(entries)) => entries
            .iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(key, value)| Ok((key, to_api(element, value, &format!("{path}.{key}"))?)))
            .collect(),
        (Type::Json, Value::String(text)) => serde_json::from_str(text)
            .map_err(|_| FieldProblem::new(path, "must be JSON, such as a result of `jsonencode`")),
        (Type::Number | Type::Quorum, Value::String(text)) => {
            Ok(text.parse().map_or_else(|_| value.clone(), Value::Number))
        }
        _ => Ok(value.clone()),
    }
}

/// Converts an object of an API response to its state. Unknown fields are left out.
pub(crate) fn to_state(attributes: &Attributes, object: &Value) -> Value {
    attributes.iter().map(|(name, attribute)| (name, attribute_state(attribute, object))).collect()
}

/// Returns the state of one attribute of `object`, which comes from the API.
pub(crate) fn attribute_state(attribute: &Attribute, object: &Value) -> Value {
    match &attribute.role {
        Role::Field(field) => from_api(&attribute.value_type, &object[field]),
        Role::Switch { when, scalar } if object == scalar => json!(when),
        _ => Value::Null,
    }
}

fn from_api(value_type: &Type, value: &Value) -> Value {
    match (value_type, value) {
        (Type::String | Type::Json | Type::Quorum, Value::String(_))
        | (Type::Number | Type::Bool, _)
        | (_, Value::Null) => value.clone(),
        (Type::Object(attributes), _) => to_state(attributes, value),
        (Type::List(element), Value::Array(items)) => {
            items.iter().map(|item| from_api(element, item)).collect()
        }
        (Type::List(element), _) => json!([from_api(element, value)]),
        (Type::Map(element), _) => {
            let entries = value.as_object().into_iter().flatten();
            entries.map(|(key, value)| (key, from_api(element, value))).collect()
        }
        (Type::Quorum, _) => json!(value["count"].to_string()),
        (Type::String | Type::Json, _) => json!(value.to_string()),
    }
}

/// Returns an attribute's state with null in place of every sensitive value.
pub(crate) fn without_secrets(attribute: &Attribute, value: &Value) -> Value {
    if attribute.is_sensitive {
        return Value::Null;
    }
    match (attribute.value_type.attributes(), value) {
        (Some(_), Value::Array(items)) => {
            items.iter().map(|item| without_secrets(attribute, item)).collect()
        }
        (Some(nested), Value::Object(fields)) => fields
            .iter()
            .map(|(name, value)| match nested.get(name) {
                Some(field) => (name, without_secrets(field, value)),
                None => (name, value.clone()),
            })
            .collect(),
        _ => value.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Kind;
    use crate::schema::ResourceType;

    #[test]
    fn new_api_field_needs_no_code() {
        let mut document: Value =
            serde_json::from_str(include_str!("../../../docs/openapi.json")).unwrap();
        let key = json!({ "type": ["string", "null"], "x-secret": true });
        let item = json!({ "type": "object", "properties": { "key": key, "weight": { "type": "number" } } });
        document["components"]["schemas"]["HttpOptions"]["properties"]["invented"] =
            json!({ "type": "array", "items": item });
        let kind = Kind { name: "Monitor", path: "monitors" };
        let attributes = ResourceType::derive(&document, kind).unwrap().attributes;

        let request = json!({ "http": { "invented": [{ "key": "a", "weight": 0.5 }] } });
        assert_eq!(to_request(&attributes, &to_state(&attributes, &request)).unwrap(), request);

        let mut level = crate::schema::to_message(&attributes).block.attributes;
        for name in ["http", "invented"] {
            let parent = level.into_iter().find(|attribute| attribute.name == name).unwrap();
            level = parent.nested.unwrap().attributes;
        }
        let flags = Vec::from_iter(level.iter().map(|field| (&*field.name, field.is_sensitive)));
        assert_eq!(flags, [("key", true), ("weight", false)]);
    }
}
