//! Turns what the store returns into an answer of the API.

/// Like [`From`], which this crate cannot implement when both types belong to other crates.
pub(crate) trait FromStored<Stored> {
    fn from_stored(stored: Stored) -> Self;
}
