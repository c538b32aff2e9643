//! Validation of organisation names.

use crate::notification::suppression::line_problem;
use hyperverge_protocol::problem::FieldProblem;

const NAME_CHARS: usize = 100;

/// Validates an organisation name and returns it trimmed, ready for storage.
pub fn organisation_name(text: &str) -> Result<&str, FieldProblem> {
    line_problem("name", text.trim(), NAME_CHARS).map_or(Ok(text.trim()), Err)
}
