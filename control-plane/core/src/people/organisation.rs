//! Validation of organisation names.

use crate::notification::suppression::validate_single_line;
use hyperverge_protocol::problem::FieldProblem;

const MAX_NAME_CHARS: usize = 100;

/// Validates an organisation name and returns it trimmed, ready for storage.
pub fn validate_organisation_name(text: &str) -> Result<&str, FieldProblem> {
    validate_single_line("name", text.trim(), MAX_NAME_CHARS).map_or(Ok(text.trim()), Err)
}
