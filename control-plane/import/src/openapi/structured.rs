//! Builds the value of a parameter whose schema is an object or an array.

use super::document::{Document, Operation, array_items, object_entries, to_unquoted_string};
use super::example;
use super::parameter::ParameterValues;
use crate::draft::{Draft, for_each_string};
use crate::report::value_flag;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of schemas that are combined for one parameter.
const MAX_SCHEMAS: usize = 32;
/// Maximum number of properties that a warning suggests.
const MAX_SUGGESTED_PROPERTIES: usize = 8;

/// A parameter's schema, combined with the schemas that it's composed of.
#[derive(Default)]
struct Shape<'a> {
    types: BTreeSet<&'a str>,
    properties: BTreeMap<&'a str, &'a Value>,
    required: BTreeSet<&'a str>,
}

impl<'a> Shape<'a> {
    fn new(document: Document<'a>, schema: &'a Value) -> Self {
        let mut shape = Self::default();
        let mut pending = vec![schema];
        for _ in 0..MAX_SCHEMAS {
            let Some(Ok(schema)) = pending.pop().map(|schema| document.resolve(schema)) else {
                break;
            };
            let types = array_items(&schema["type"]).chain([&schema["type"]]);
            shape.types.extend(types.filter_map(Value::as_str));
            shape.properties.extend(object_entries(&schema["properties"]));
            shape.required.extend(array_items(&schema["required"]).filter_map(Value::as_str));

            let mut variants = array_items(&schema["anyOf"]).chain(array_items(&schema["oneOf"]));
            pending.extend(variants.find(|variant| variant["type"] != "null"));
            pending.extend(array_items(&schema["allOf"]).take(MAX_SCHEMAS));
        }
        if !shape.properties.is_empty() {
            shape.types.insert("object");
        }
        shape
    }

    /// Returns `false` if the schema lists its properties, and `path` starts with none of them.
    fn accepts(&self, path: &str) -> bool {
        let mut remainders = self.properties.keys().filter_map(|name| path.strip_prefix(name));
        self.properties.is_empty()
            || remainders.any(|rest| rest.is_empty() || rest.starts_with(['.', '[', ']']))
    }

    /// Parses JSON of the schema's type, or an object written as `a=1&b=2`.
    fn parse(&self, text: String, draft: &mut Draft) -> Value {
        let is_object = self.types.contains("object");
        let is_scalar =
            ["integer", "number", "boolean"].iter().any(|name| self.types.contains(name));
        let mut value = match serde_json::from_str(&text) {
            Ok(object @ Value::Object(_)) if is_object => object,
            Ok(array @ Value::Array(_)) if self.types.contains("array") => array,
            Ok(scalar @ (Value::Number(_) | Value::Bool(_)))
                if is_scalar && to_unquoted_string(&scalar) == text =>
            {
                scalar
            }
            Err(_) if is_object && text.contains('=') && !text.starts_with('{') => {
                url::form_urlencoded::parse(text.as_bytes()).into_owned().collect()
            }
            _ => json!(text),
        };
        for_each_string(&mut value, &mut |text| *text = crate::values::resolve(text, draft));
        value
    }
}

/// One parameter of an operation.
pub(super) struct Parameter<'a> {
    pub(super) document: Document<'a>,
    pub(super) operation: &'a Operation<'a>,
    pub(super) name: &'a str,
    pub(super) fields: &'a Value,
}

impl Parameter<'_> {
    /// Returns the value from `--value`. An object is completed from the document's examples.
    pub(super) fn value(
        &self,
        values: &mut ParameterValues<'_>,
        draft: &mut Draft,
    ) -> Option<Value> {
        let Self { operation, name, fields, .. } = *self;
        let json_content =
            object_entries(&fields["content"]).next().filter(|(name, _)| name.contains("json"));
        let Some((_, media)) = json_content else {
            return self.build(fields.get("schema").unwrap_or(fields), values, draft);
        };

        // A parameter with `content` is sent as one string. Complete JSON is sent as it was typed.
        match values.lookup(operation, name) {
            Some(text) => Some(crate::values::resolve(&text, draft).into()),
            None => Some(self.build(&media["schema"], values, draft)?.to_string().into()),
        }
    }

    fn build(
        &self,
        schema: &Value,
        values: &mut ParameterValues<'_>,
        draft: &mut Draft,
    ) -> Option<Value> {
        let Self { document, operation, name, fields } = *self;
        let shape = Shape::new(document, schema);
        let whole = values.lookup(operation, name).map(|text| shape.parse(text, draft));
        if !shape.types.contains("object") || whole.as_ref().is_some_and(|value| !value.is_object())
        {
            return whole;
        }

        let properties = self.supplied_properties(&shape, values, draft);
        let is_required = fields["required"] == true;
        let example = if is_required { example::find_value(document, fields) } else { None };
        let needs_properties = is_required && example.is_none() && !shape.properties.is_empty();
        if whole.is_none() && properties.is_empty() && !needs_properties {
            return None;
        }

        let mut object = match whole.or(example) {
            Some(Value::Object(object)) => object,
            Some(Value::String(json)) => serde_json::from_str(&json).unwrap_or_default(),
            _ => Map::new(),
        };
        object.extend(properties);
        self.add_required_properties(&shape, &mut object, draft);
        Some(object.into())
    }

    /// Collects the values for `name.property`, `name[property]` and `property`.
    fn supplied_properties(
        &self,
        shape: &Shape<'_>,
        values: &mut ParameterValues<'_>,
        draft: &mut Draft,
    ) -> Map<String, Value> {
        let Self { document, operation, name, fields } = *self;
        // A value such as `id=42` must not also switch on an optional `filter[id]`.
        let accepts_bare_names = fields["required"] == true
            || (fields["in"] == "query"
                && fields["content"].is_null()
                && fields["style"] != "deepObject"
                && fields["explode"] != false);

        let mut properties = Map::new();
        for key in values.names(operation) {
            let qualified = key.strip_prefix(name).and_then(|rest| {
                rest.strip_prefix('.').or_else(|| rest.strip_prefix('[')?.strip_suffix(']'))
            });
            let is_bare = accepts_bare_names
                && key != name
                && shape.properties.contains_key(key)
                && !properties.contains_key(key);
            if let Some(property) = qualified.or(is_bare.then_some(key))
                && let Some(text) = values.lookup(operation, key)
            {
                if !shape.accepts(property) {
                    draft.warnings.push(format!(
                        "--value {key} is sent, but the document lists no property `{property}` in `{name}`"
                    ));
                }
                let schema = shape.properties.get(property).copied().unwrap_or(&Value::Null);
                properties
                    .insert(property.to_owned(), Shape::new(document, schema).parse(text, draft));
            }
        }
        properties
    }

    fn add_required_properties(
        &self,
        shape: &Shape<'_>,
        object: &mut Map<String, Value>,
        draft: &mut Draft,
    ) {
        let name = self.name;
        for &property in &shape.required {
            if object.contains_key(property) {
                continue;
            }
            let schema = shape.properties.get(property);
            match schema.and_then(|schema| example::find_value(self.document, schema)) {
                Some(example) => drop(object.insert(property.to_owned(), example)),
                None => draft.missing_values.extend([format!("{name}.{property}")]),
            }
        }

        if object.is_empty() && !shape.properties.is_empty() {
            let properties = shape.properties.keys().take(MAX_SUGGESTED_PROPERTIES);
            let flags: Vec<_> =
                properties.map(|key| value_flag(&format!("{name}.{key}"))).collect();
            draft.warnings.push(format!(
                "`{name}` is empty, because the document requires none of its properties. If your \
                 server needs any, add flags such as {}",
                flags.join(" ")
            ));
        }
    }
}
