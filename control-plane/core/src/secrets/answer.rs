//! Hides the fields with secret names in the body of an answer.

use super::{Form, MARKER};

/// What agents put in place of a secret.
const MASK: &str = "***";
/// Stands for the mask during the search. A name that an agent has masked may have been that of a
/// secret, and this word is one.
const MASK_AS_NAME: &str = "__masked_secret__";

/// `body` with `***` for each value whose name says that it is a secret.
pub fn redact_answer(body: &str) -> String {
    let shown = Form::Text.redact(&body.replace(MASK, MASK_AS_NAME));
    shown.replace(MASK_AS_NAME, MASK).replace(MARKER, MASK)
}
