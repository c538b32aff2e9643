//! Hides the fields with secret names in the body of an answer.

use super::{Form, MARKER};

/// What agents put in place of a secret.
const MASK: &str = "***";
/// Stands for the mask during the search. A name that an agent has masked may have been that of a
/// secret, and this word is one.
const MASK_AS_NAME: &str = "__masked_secret__";

/// `body` with `***` for each value whose name says that it is a secret.
pub fn redact_answer(body: &str) -> String {
    let body = body.replace(MASK, MASK_AS_NAME);
    let mut shown = Form::Text.redact(&body);
    // In JSON that is cut, the search cannot tell where a secret list or object ends.
    if body.trim_start().starts_with(['{', '[']) && !Form::Text.is_structured(&body) {
        shown.truncate(shown.find(MARKER).map_or(shown.len(), |at| at + MARKER.len()));
    }
    shown.replace(MASK_AS_NAME, MASK).replace(MARKER, MASK)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cut_json_ends_at_its_first_secret() {
        assert_eq!(redact_answer(r#"{"a":1,"tokens":["one","two"],"b"#), r#"{"a":1,"tokens":***"#);
    }

    #[test]
    fn masked_name_hides_its_value() {
        assert_eq!(redact_answer(r#"{"new_***":"x","a":1}"#), r#"{"new_***":"***","a":1}"#);
    }
}
