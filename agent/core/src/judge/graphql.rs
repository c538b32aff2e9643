//! Detects errors for `http.graphql`. GraphQL servers report errors in the body, usually with HTTP
//! 200.

use super::Judgement;
use hyperverge_protocol::expression::Facts;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::redaction::excerpt;
use serde_json::Value;

/// Maximum number of characters of the server's error to quote in a message.
const ERROR_CHARS: usize = 200;

pub(super) fn must(facts: &Facts<'_>) -> Result<(), Judgement> {
    let failed = |message: String| Judgement::fail(Reason::Response, message);
    let answer = facts.body_as_json().map_err(|why| failed(format!("no GraphQL answer: {why}")))?;
    let errors = match &answer["errors"] {
        Value::Null => &[],
        Value::Array(errors) => errors.as_slice(),
        one => std::slice::from_ref(one),
    };
    let Some(first) = errors.first() else {
        let has_data = answer["data"].is_object();
        return has_data
            .then_some(())
            .ok_or_else(|| failed("the GraphQL answer has no data".into()));
    };

    let count = match errors.len() {
        1 => "an error".to_owned(),
        count => format!("{count} errors"),
    };
    let words = first["message"].as_str().or(first.as_str());
    let words = words.map(|it| format!(": {}", excerpt(it, ERROR_CHARS))).unwrap_or_default();
    Err(failed(format!("the GraphQL answer has {count}{words}")))
}
