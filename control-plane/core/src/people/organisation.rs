//! The name of an organisation.

use crate::notification::suppression::line_problem;
use hyperverge_protocol::problem::FieldProblem;

const NAME_CHARS: usize = 100;

/// The name as it is stored.
pub fn organisation_name(text: &str) -> Result<&str, FieldProblem> {
    line_problem("name", text.trim(), NAME_CHARS).map_or(Ok(text.trim()), Err)
}
