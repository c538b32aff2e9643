//! The error for a file that can't be parsed, which uses the exit code for invalid input.

use std::fmt::Display;

#[derive(Debug, thiserror::Error)]
#[error("{location}: {cause}")]
pub(crate) struct MalformedFileError {
    /// The file name, followed by the line number if known.
    pub(crate) location: String,
    pub(crate) cause: String,
}

impl MalformedFileError {
    pub(crate) fn new(location: impl Display, cause: impl Display) -> Self {
        Self { location: location.to_string(), cause: format!("{cause:#}") }
    }
}
