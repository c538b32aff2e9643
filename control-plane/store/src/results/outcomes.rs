//! A set of outcomes, by which results are filtered.

use hyperverge_protocol::wire::Outcome;

/// One bit for each wire `Outcome`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outcomes(pub(super) i64);

impl Outcomes {
    /// Every outcome.
    pub const ALL: Self = Self(-1);

    /// Only these outcomes.
    pub fn of(outcomes: impl IntoIterator<Item = Outcome>) -> Self {
        Self(outcomes.into_iter().fold(0, |bits, outcome| bits | (1 << i32::from(outcome))))
    }

    /// Whether the set has the outcome with this stored number.
    pub(super) fn has(self, stored: i64) -> bool {
        (self.0 >> stored.clamp(0, 63)) & 1 == 1
    }
}
