//! The error for a file whose content cannot be read. Its exit code is that of invalid input.

use std::fmt::Display;

#[derive(Debug, thiserror::Error)]
#[error("{place}: {cause}")]
pub(crate) struct Malformed {
    /// The file, with the line if it is known.
    pub(crate) place: String,
    pub(crate) cause: String,
}

impl Malformed {
    pub(crate) fn new(place: impl Display, cause: impl Display) -> Self {
        Self { place: place.to_string(), cause: format!("{cause:#}") }
    }
}
