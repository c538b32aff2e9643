//! Builds the value of a parameter whose schema is an object or an array.

use super::document::{Document, Operation, array_items, object_entries};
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

    /// Parses JSON of the schema's type, or an object written as `a=1&b=2`.
    fn parse(&self, text: String, draft: &mut Draft) -> Value {
        let is_object = self.types.contains("object");
        let mut value = match serde_json::from_str(&text) {
            Ok(object @ Value::Object(_)) if is_object => object,
            Ok(array @ Value::Array(_)) if self.types.contains("array") => array,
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
        let Self { document, operation, name, fields } = *self;
        let shape = Shape::new(document, fields.get("schema").unwrap_or(fields));
        let whole = values.lookup(operation, name).map(|text| shape.parse(text, draft));
        if !shape.types.contains("object") || whole.as_ref().is_some_and(Value::is_string) {
            return whole;
        }

        let properties = self.supplied_properties(&shape, values, draft);
        let is_required = fields["required"] == true;
        let example = if is_required { example::find_value(document, fields) } else { None };
        let needs_properties = is_required && example.is_none() && !shape.properties.is_empty();
        if whole.is_none() && properties.is_empty() && !needs_properties {
            return None;
        }

        let mut object =
            whole.or(example).and_then(|value| value.as_object().cloned()).unwrap_or_default();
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
