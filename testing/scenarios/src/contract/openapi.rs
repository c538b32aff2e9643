//! Detects breaking changes between two OpenAPI documents.
//!
//! New paths, optional parameters and response fields are allowed. Schemas are compared where they
//! are used, so their names don't matter.

use super::schema::{Shape, shape};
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
pub fn removals(released: &Value, today: &Value) -> Vec<String> {
    let mut comparison = Comparison { released, today, seen: BTreeSet::new(), found: Vec::new() };
    for (path, item) in members(&released["paths"]) {
        for (method, operation) in members(item) {
            let place = format!("{} {path}", method.to_uppercase());
            match today["paths"][path].get(method) {
                Some(now) => comparison.operation(&place, operation, now),
                None => comparison.found.push(format!("{place} is gone")),
            }
        }
    }
    comparison.found
}

struct Comparison<'a> {
    released: &'a Value,
    today: &'a Value,
    /// Pairs of named schemas that have already been compared. This stops infinite recursion.
    seen: BTreeSet<(String, String, Direction)>,
    found: Vec<String>,
}

impl Comparison<'_> {
    fn operation(&mut self, place: &str, old: &Value, new: &Value) {
        self.parameters(place, old, new);
        let (old_body, new_body) = (&old["requestBody"], &new["requestBody"]);
        if !old_body["required"].as_bool().unwrap_or(false)
            && new_body["required"].as_bool().unwrap_or(false)
        {
            self.found.push(format!("{place}: the body was optional and is required"));
        }
        self.content(&format!("{place} body"), old_body, new_body, Direction::Request);
        self.answers(place, &old["responses"], &new["responses"]);
    }

    fn answers(&mut self, place: &str, old: &Value, new: &Value) {
        for (status, answer) in members(old) {
            let now: Vec<_> = match new.get(status) {
                Some(now) => vec![(status, now)],
                // `default` covered every status without its own response. Ignore 304, which is
                // only sent to clients that use `If-None-Match`.
                None if status == "default" => members(new)
                    .filter(|(status, _)| old.get(status).is_none() && *status != "304")
                    .collect(),
                None => Vec::new(),
            };
            if now.is_empty() {
                self.found.push(format!("{place} {status} is gone"));
            }
            for (status, now) in now {
                let (answer, now) = (resolve(self.released, answer), resolve(self.today, now));
                self.content(&format!("{place} {status}"), answer, now, Direction::Response);
            }
        }
    }

    fn parameters(&mut self, place: &str, old: &Value, new: &Value) {
        let list =
            |operation: &Value| operation["parameters"].as_array().cloned().unwrap_or_default();
        let (old, new) = (list(old), list(new));
        let find = |parameters: &[Value], wanted: &Value| {
            let same = |one: &&Value| one["name"] == wanted["name"] && one["in"] == wanted["in"];
            parameters.iter().find(same).cloned()
        };

        for parameter in &old {
            let place = format!("{place} parameter {}", text(&parameter["name"]));
            match find(&new, parameter) {
                Some(now) => {
                    self.schema(&place, &parameter["schema"], &now["schema"], Direction::Request)
                }
                None => self.found.push(format!("{place} is gone")),
            }
        }

        for parameter in new.iter().filter(|parameter| parameter["required"] == true) {
            if find(&old, parameter).is_none_or(|before| before["required"] != true) {
                let name = text(&parameter["name"]);
                self.found.push(format!("{place} parameter {name} was not required and is"));
            }
        }
    }

    fn content(&mut self, place: &str, old: &Value, new: &Value, direction: Direction) {
        for (kind, content) in members(&old["content"]) {
            match new["content"].get(kind) {
                Some(now) => self.schema(place, &content["schema"], &now["schema"], direction),
                None => self.found.push(format!("{place} as {kind} is gone")),
            }
        }
    }

    fn schema(&mut self, place: &str, old: &Value, new: &Value, direction: Direction) {
        if let (Some(old), Some(new)) = (old["$ref"].as_str(), new["$ref"].as_str())
            && !self.seen.insert((old.to_owned(), new.to_owned(), direction))
        {
            return;
        }

        let (old, new) = (shape(self.released, old), shape(self.today, new));
        self.values(place, &old, &new, direction);
        for (name, field) in &old.fields {
            let place = format!("{place} .{name}");
            match new.fields.get(name) {
                Some(now) => self.schema(&place, field, now, direction),
                None => self.found.push(format!("{place} is gone")),
            }
        }

        let (surer, less_sure, what) = match direction {
            Direction::Request => (&new, &old, "was optional and is required"),
            Direction::Response => (&old, &new, "was always there and may be absent"),
        };
        for name in surer.required.difference(&less_sure.required) {
            // Removed fields have already been reported.
            if new.fields.contains_key(name) {
                self.found.push(format!("{place} .{name} {what}"));
            }
        }
        if let (Some(old), Some(new)) = (old.items, new.items) {
            self.schema(&format!("{place}[]"), &old, &new, direction);
        }
    }

    /// Checks that requests still accept all previous types and enum values, and that responses
    /// have no new types.
    fn values(&mut self, place: &str, old: &Shape, new: &Shape, direction: Direction) {
        let (all, some) = match direction {
            Direction::Request => (&new.types, &old.types),
            Direction::Response => (&old.types, &new.types),
        };
        if !all.is_empty() && !some.is_subset(all) {
            self.found.push(format!("{place} was {:?} and is {:?}", old.types, new.types));
        }
        if direction == Direction::Request && !new.words.is_empty() {
            for word in old.words.difference(&new.words) {
                self.found.push(format!("{place} no longer takes {word}"));
            }
        }
    }
}

/// Resolves a `$ref` to a shared response. Any other value is returned unchanged.
fn resolve<'a>(document: &'a Value, answer: &'a Value) -> &'a Value {
    let target = answer["$ref"].as_str().and_then(|target| target.strip_prefix('#'));
    target.and_then(|target| document.pointer(target)).unwrap_or(answer)
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn document(request: Value, answer: Value) -> Value {
        let content =
            |schema: Value| json!({ "content": { "application/json": { "schema": schema } } });
        json!({ "paths": { "/monitors": { "post": {
            "requestBody": content(request), "responses": { "201": content(answer) },
        } } } })
    }

    #[test]
    fn additions_are_no_removals() {
        let old = document(
            json!({ "type": "object", "properties": { "kind": { "enum": ["http"] } } }),
            json!({ "type": "object", "properties": { "id": { "type": "string" } } }),
        );
        let mut new = document(
            json!({ "type": "object", "properties": { "kind": { "enum": ["http", "ntp"] }, "ntp": {} } }),
            json!({ "type": "object", "properties": { "id": { "type": "string" }, "more": {} } }),
        );
        new["paths"]["/tokens"] = json!({ "get": {} });
        assert_eq!(removals(&old, &new), Vec::<String>::new());
        assert_eq!(removals(&new, &old).len(), 4);
    }

    #[test]
    fn a_default_answer_may_become_answers_for_each_status() {
        let with = |answers: Value| {
            let mut document = document(json!({}), json!({}));
            document["paths"]["/monitors"]["post"]["responses"] = answers;
            let content = json!({ "text/plain": { "schema": { "type": "string" } } });
            document["components"]["responses"]["Text"]["content"] = content;
            document
        };
        let problem = json!({ "content": { "application/problem+json": { "schema": {} } } });
        let old = with(json!({ "default": problem }));
        assert!(removals(&old, &with(json!({ "404": problem, "422": problem }))).is_empty());
        assert_eq!(removals(&old, &with(json!({}))), ["POST /monitors default is gone"]);
        let text =
            with(json!({ "404": problem, "422": { "$ref": "#/components/responses/Text" } }));
        assert_eq!(
            removals(&old, &text),
            ["POST /monitors 422 as application/problem+json is gone"]
        );
    }

    #[test]
    fn operations_and_parameters_that_change_are_named() {
        let with = |parameters: Value| json!({ "paths": { "/monitors": { "get": { "parameters": parameters } } } });
        let limit = json!({ "name": "limit", "in": "query", "schema": { "type": "integer" } });
        let region = json!({ "name": "region", "in": "query", "required": true });
        let old = with(json!([limit]));
        assert!(
            removals(&old, &with(json!([limit, { "name": "region", "in": "query" }]))).is_empty()
        );
        assert_eq!(
            removals(&old, &with(json!([region]))),
            [
                "GET /monitors parameter limit is gone",
                "GET /monitors parameter region was not required and is",
            ]
        );
        assert_eq!(removals(&old, &json!({ "paths": {} })), ["GET /monitors is gone"]);
    }

    #[test]
    fn each_removal_is_named() {
        let old = document(
            json!({ "properties": { "name": {}, "kind": { "enum": ["http", "tcp"] } } }),
            json!({ "properties": { "id": { "type": "string" }, "at": {} }, "required": ["id"] }),
        );
        let new = document(
            json!({ "properties": { "name": {}, "kind": { "enum": ["http"] } }, "required": ["name"] }),
            json!({ "properties": { "id": { "type": ["string", "null"] } } }),
        );
        assert_eq!(
            removals(&old, &new),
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
