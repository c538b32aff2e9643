//! The error for a file that can't be parsed, which uses the exit code for invalid input.

use std::fmt::Display;

#[derive(Debug, thiserror::Error)]
#[error("{location}: {cause}")]
pub(crate) struct Malformed {
    /// The file name, followed by the line number if known.
    pub(crate) place: String,
    pub(crate) cause: String,
}

impl Malformed {
    pub(crate) fn new(place: impl Display, cause: impl Display) -> Self {
        Self { place: place.to_string(), cause: format!("{cause:#}") }
    }
}
