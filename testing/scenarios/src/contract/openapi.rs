//! Detects breaking changes between two OpenAPI documents.
//!
//! New paths, optional parameters and response fields are allowed. Schemas are compared where they
//! are used, so their names don't matter.

use super::schema::{FlatSchema, flatten_schema};
use serde_json::Value;
use std::collections::BTreeSet;

/// Whether a value is sent by the client or the server, which determines the changes that are
/// compatible.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

/// Describes every change from `released` to `current` that would break existing clients.
pub fn breaking_changes(released: &Value, current: &Value) -> Vec<String> {
    let mut comparison =
        Comparison { released, current, visited: BTreeSet::new(), changes: Vec::new() };
    for (path, item) in object_entries(&released["paths"]) {
        for (method, operation) in object_entries(item) {
            let location = format!("{} {path}", method.to_uppercase());
            match current["paths"][path].get(method) {
                Some(new_operation) => {
                    comparison.compare_operation(&location, operation, new_operation)
                }
                None => comparison.changes.push(format!("{location} is gone")),
            }
        }
    }
    comparison.changes
}

struct Comparison<'a> {
    released: &'a Value,
    current: &'a Value,
    /// Pairs of named schemas that have already been compared. This stops infinite recursion.
    visited: BTreeSet<(String, String, Direction)>,
    changes: Vec<String>,
}

impl Comparison<'_> {
    fn compare_operation(&mut self, location: &str, old: &Value, new: &Value) {
        self.compare_parameters(location, old, new);
        let old_body = &old["requestBody"];
        let new_body = &new["requestBody"];
        if !old_body["required"].as_bool().unwrap_or(false)
            && new_body["required"].as_bool().unwrap_or(false)
        {
            self.changes.push(format!("{location}: the body was optional and is required"));
        }
        self.compare_content(&format!("{location} body"), old_body, new_body, Direction::Request);
        self.compare_responses(location, &old["responses"], &new["responses"]);
    }

    fn compare_responses(&mut self, location: &str, old: &Value, new: &Value) {
        for (status, response) in object_entries(old) {
            let matching_responses: Vec<_> = match new.get(status) {
                Some(updated) => vec![(status, updated)],
                // The old `default` response covered every status that wasn't listed, so compare it
                // with each newly listed status. Skip 304, which is only sent to clients that use
                // `If-None-Match`.
                None if status == "default" => object_entries(new)
                    .filter(|(status, _)| old.get(status).is_none() && *status != "304")
                    .collect(),
                None => Vec::new(),
            };
            if matching_responses.is_empty() {
                self.changes.push(format!("{location} {status} is gone"));
            }
            for (status, new_response) in matching_responses {
                let response = resolve_ref(self.released, response);
                let new_response = resolve_ref(self.current, new_response);
                self.compare_content(
                    &format!("{location} {status}"),
                    response,
                    new_response,
                    Direction::Response,
                );
            }
        }
    }

    fn compare_parameters(&mut self, location: &str, old: &Value, new: &Value) {
        let list =
            |operation: &Value| operation["parameters"].as_array().cloned().unwrap_or_default();
        let old = list(old);
        let new = list(new);
        let find = |parameters: &[Value], target: &Value| {
            let is_same =
                |param: &&Value| param["name"] == target["name"] && param["in"] == target["in"];
            parameters.iter().find(is_same).cloned()
        };

        for parameter in &old {
            let location = format!("{location} parameter {}", str_or_empty(&parameter["name"]));
            match find(&new, parameter) {
                Some(new_parameter) => self.compare_schema(
                    &location,
                    &parameter["schema"],
                    &new_parameter["schema"],
                    Direction::Request,
                ),
                None => self.changes.push(format!("{location} is gone")),
            }
        }

        for parameter in new.iter().filter(|parameter| parameter["required"] == true) {
            if find(&old, parameter).is_none_or(|previous| previous["required"] != true) {
                let name = str_or_empty(&parameter["name"]);
                self.changes.push(format!("{location} parameter {name} was not required and is"));
            }
        }
    }

    fn compare_content(&mut self, location: &str, old: &Value, new: &Value, direction: Direction) {
        for (media_type, content) in object_entries(&old["content"]) {
            match new["content"].get(media_type) {
                Some(new_content) => self.compare_schema(
                    location,
                    &content["schema"],
                    &new_content["schema"],
                    direction,
                ),
                None => self.changes.push(format!("{location} as {media_type} is gone")),
            }
        }
    }

    fn compare_schema(&mut self, location: &str, old: &Value, new: &Value, direction: Direction) {
        if let (Some(old), Some(new)) = (old["$ref"].as_str(), new["$ref"].as_str())
            && !self.visited.insert((old.to_owned(), new.to_owned(), direction))
        {
            return;
        }

        let old = flatten_schema(self.released, old);
        let new = flatten_schema(self.current, new);
        self.compare_values(location, &old, &new, direction);
        for (name, field) in &old.fields {
            let location = format!("{location} .{name}");
            match new.fields.get(name) {
                Some(new_field) => self.compare_schema(&location, field, new_field, direction),
                None => self.changes.push(format!("{location} is gone")),
            }
        }

        let (reader, writer, problem) = match direction {
            Direction::Request => (&new, &old, "was optional and is required"),
            Direction::Response => (&old, &new, "was always there and may be absent"),
        };
        for name in reader.required.difference(&writer.required) {
            // Removed fields have already been reported.
            if new.fields.contains_key(name) {
                self.changes.push(format!("{location} .{name} {problem}"));
            }
        }
        if let (Some(old), Some(new)) = (old.items, new.items) {
            self.compare_schema(&format!("{location}[]"), &old, &new, direction);
        }
    }

    /// Checks that requests still accept all previous types and enum values, and that responses
    /// have no new types.
    fn compare_values(
        &mut self,
        location: &str,
        old: &FlatSchema,
        new: &FlatSchema,
        direction: Direction,
    ) {
        let (accepted_types, sent_types) = match direction {
            Direction::Request => (&new.types, &old.types),
            Direction::Response => (&old.types, &new.types),
        };
        if !accepted_types.is_empty() && !sent_types.is_subset(accepted_types) {
            self.changes.push(format!("{location} was {:?} and is {:?}", old.types, new.types));
        }
        if direction == Direction::Request && !new.enum_values.is_empty() {
            for value in old.enum_values.difference(&new.enum_values) {
                self.changes.push(format!("{location} no longer takes {value}"));
            }
        }
    }
}

/// Resolves a `$ref` to a shared response. Any other value is returned unchanged.
fn resolve_ref<'a>(document: &'a Value, response: &'a Value) -> &'a Value {
    let target = response["$ref"].as_str().and_then(|target| target.strip_prefix('#'));
    target.and_then(|target| document.pointer(target)).unwrap_or(response)
}

fn object_entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn str_or_empty(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn document(request: Value, response: Value) -> Value {
        let content =
            |schema: Value| json!({ "content": { "application/json": { "schema": schema } } });
        json!({ "paths": { "/monitors": { "post": {
            "requestBody": content(request), "responses": { "201": content(response) },
        } } } })
    }

    #[test]
    fn new_paths_fields_and_enum_values_are_not_breaking_changes() {
        let old = document(
            json!({ "type": "object", "properties": { "kind": { "enum": ["http"] } } }),
            json!({ "type": "object", "properties": { "id": { "type": "string" } } }),
        );
        let mut new = document(
            json!({ "type": "object", "properties": { "kind": { "enum": ["http", "ntp"] }, "ntp": {} } }),
            json!({ "type": "object", "properties": { "id": { "type": "string" }, "more": {} } }),
        );
        new["paths"]["/tokens"] = json!({ "get": {} });
        assert_eq!(breaking_changes(&old, &new), Vec::<String>::new());
        assert_eq!(breaking_changes(&new, &old).len(), 4);
    }

    #[test]
    fn replacing_default_response_with_explicit_statuses_is_compatible() {
        let with_responses = |responses: Value| {
            let mut document = document(json!({}), json!({}));
            document["paths"]["/monitors"]["post"]["responses"] = responses;
            let content = json!({ "text/plain": { "schema": { "type": "string" } } });
            document["components"]["responses"]["Text"]["content"] = content;
            document
        };
        let problem = json!({ "content": { "application/problem+json": { "schema": {} } } });
        let old = with_responses(json!({ "default": problem }));
        assert!(
            breaking_changes(&old, &with_responses(json!({ "404": problem, "422": problem })))
                .is_empty()
        );
        assert_eq!(
            breaking_changes(&old, &with_responses(json!({}))),
            ["POST /monitors default is gone"]
        );
        let text = with_responses(
            json!({ "404": problem, "422": { "$ref": "#/components/responses/Text" } }),
        );
        assert_eq!(
            breaking_changes(&old, &text),
            ["POST /monitors 422 as application/problem+json is gone"]
        );
    }

    #[test]
    fn reports_breaking_operation_and_parameter_changes() {
        let with_parameters = |parameters: Value| json!({ "paths": { "/monitors": { "get": { "parameters": parameters } } } });
        let limit = json!({ "name": "limit", "in": "query", "schema": { "type": "integer" } });
        let region = json!({ "name": "region", "in": "query", "required": true });
        let old = with_parameters(json!([limit]));
        assert!(
            breaking_changes(
                &old,
                &with_parameters(json!([limit, { "name": "region", "in": "query" }]))
            )
            .is_empty()
        );
        assert_eq!(
            breaking_changes(&old, &with_parameters(json!([region]))),
            [
                "GET /monitors parameter limit is gone",
                "GET /monitors parameter region was not required and is",
            ]
        );
        assert_eq!(breaking_changes(&old, &json!({ "paths": {} })), ["GET /monitors is gone"]);
    }

    #[test]
    fn reports_breaking_schema_changes() {
        let old = document(
            json!({ "properties": { "name": {}, "kind": { "enum": ["http", "tcp"] } } }),
            json!({ "properties": { "id": { "type": "string" }, "at": {} }, "required": ["id"] }),
        );
        let new = document(
            json!({ "properties": { "name": {}, "kind": { "enum": ["http"] } }, "required": ["name"] }),
            json!({ "properties": { "id": { "type": ["string", "null"] } } }),
        );
        assert_eq!(
            breaking_changes(&old, &new),
            [
                "POST /monitors body .kind no longer takes \"tcp\"",
                "POST /monitors body .name was optional and is required",
                "POST /monitors 201 .at is gone",
                "POST /monitors 201 .id was {\"string\"} and is {\"null\", \"string\"}",
                "POST /monitors 201 .id was always there and may be absent",
            ]
        );
    }
}
