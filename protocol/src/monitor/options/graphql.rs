//! The `http.graphql` section of a monitor.

use super::{HttpOptions, Method};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::borrow::Cow;

/// A GraphQL request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Graphql {
    /// The query, such as `query ($id: ID!) { order(id: $id) { state } }`.
    pub query: String,
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Object, required = false))]
    pub variables: Map<String, Value>,
    /// The operation to run, if the query defines several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operation_name: Option<String>,
}

impl Graphql {
    /// Returns the JSON request body.
    pub fn body(&self) -> String {
        // Escape `{{` in the query so that it is not mistaken for a placeholder.
        let query = json!(self.query).to_string().replace("{{", "{\\u007b");
        let mut body = format!(r#"{{"query":{query}"#);
        if let Some(name) = &self.operation_name {
            body += &format!(r#","operationName":{}"#, json!(name));
        }
        if !self.variables.is_empty() {
            body += &format!(r#","variables":{}"#, json!(self.variables));
        }
        body + "}"
    }

    /// Returns every string value in the variables, including nested ones.
    pub(super) fn variable_strings(&self) -> impl Iterator<Item = &str> {
        let mut stack: Vec<&Value> = self.variables.values().collect();
        std::iter::from_fn(move || {
            loop {
                match stack.pop()? {
                    Value::String(text) => return Some(text.as_str()),
                    Value::Array(items) => stack.extend(items),
                    Value::Object(fields) => stack.extend(fields.values()),
                    Value::Null | Value::Bool(_) | Value::Number(_) => {}
                }
            }
        })
    }
}

impl HttpOptions {
    /// Returns the options with `graphql` expanded into the equivalent method, header and body.
    pub fn expand_graphql(&self) -> Cow<'_, Self> {
        let Some(graphql) = &self.graphql else { return Cow::Borrowed(self) };
        let body = Some(graphql.body());
        let mut expanded_options =
            Self { method: Method::Post, body, graphql: None, ..self.clone() };

        // graphql-sse requires exactly this value. Plain JSON comes first for other requests, because
        // monitors may check the response's content type.
        let accept = if self.stream {
            "text/event-stream"
        } else {
            "application/json, application/graphql-response+json"
        };
        for (name, value) in [("content-type", "application/json"), ("accept", accept)] {
            if !self.headers.keys().any(|custom_name| custom_name.eq_ignore_ascii_case(name)) {
                expanded_options.headers.insert(name.to_owned(), value.to_owned());
            }
        }
        Cow::Owned(expanded_options)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn braces_in_graphql_query_are_not_treated_as_placeholders() {
        let request = json!({ "query": "{ a(b: \"{{c}}\") }", "variables": { "d": ["{{uuid}}"] } });
        let graphql = Graphql::deserialize(&request).expect("a request");
        assert_eq!(serde_json::from_str::<Value>(&graphql.body()).expect("JSON"), request);
        assert_eq!(crate::placeholders::names(&graphql.body()).collect::<Vec<_>>(), ["uuid"]);
    }
}
