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
}

impl Graphql {
    /// Returns the JSON request body.
    pub fn body(&self) -> String {
        // Escape `{{` in the query so that it is not mistaken for a placeholder.
        let query = json!(self.query).to_string().replace("{{", "{\\u007b");
        if self.variables.is_empty() {
            format!(r#"{{"query":{query}}}"#)
        } else {
            format!(r#"{{"query":{query},"variables":{}}}"#, json!(self.variables))
        }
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
        if !expanded_options.headers.keys().any(|name| name.eq_ignore_ascii_case("content-type")) {
            expanded_options
                .headers
                .insert("content-type".to_owned(), "application/json".to_owned());
        }
        Cow::Owned(expanded_options)
    }

    #[deprecated(note = "renamed to `expand_graphql`")]
    pub fn as_sent(&self) -> Cow<'_, Self> {
        self.expand_graphql()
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
