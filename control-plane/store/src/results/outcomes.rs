//! A set of check outcomes for filtering results.

use hyperverge_protocol::wire::Outcome;

/// A bit set with one bit for each wire `Outcome`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OutcomeSet(pub(super) i64);

impl OutcomeSet {
    /// The set that contains every outcome.
    pub const ALL: Self = Self(-1);

    /// Creates a set containing the given outcomes.
    pub fn new(outcomes: impl IntoIterator<Item = Outcome>) -> Self {
        Self(outcomes.into_iter().fold(0, |bits, outcome| bits | (1 << i32::from(outcome))))
    }

    /// Returns `true` if the set contains the outcome with this numeric code.
    pub(super) fn contains(self, code: i64) -> bool {
        (self.0 >> code.clamp(0, 63)) & 1 == 1
    }
}
