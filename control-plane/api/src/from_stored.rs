//! Conversion from store types to API response types.

/// A local equivalent of [`From`], which the orphan rule prevents this crate from implementing for
/// two foreign types.
pub(crate) trait FromStored<Stored> {
    fn from_stored(stored: Stored) -> Self;
}
