//! Limits the total memory used by the response bodies of running checks.
//!
//! A monitor's `body_limit` caps a single body, and only some checks buffer the whole body. Even
//! so, a thousand large bodies could exhaust the agent's memory and take down every check, so
//! bodies share a budget. If the budget runs out, the check is reported as an agent fault rather
//! than a target failure.
//!
//! Memory is claimed as data arrives rather than up front, because most bodies are around 1% of
//! `body_limit`.

use super::failure::Failure;
use super::limits;
use hyperverge_protocol::limits::MAX_SAMPLE_BYTES;
use hyperverge_protocol::outcome::Reason;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A memory budget shared by the response bodies of all running checks.
#[derive(Debug)]
pub struct BodyBudget {
    bytes: usize,
    taken: AtomicUsize,
}

impl BodyBudget {
    /// Creates a budget of `capacity` bytes.
    pub fn new(bytes: usize) -> Self {
        Self { bytes, taken: AtomicUsize::new(0) }
    }

    /// Creates an empty reservation for one check.
    pub(super) fn share(&self) -> Share<'_> {
        Share { budget: self, held: 0 }
    }

    /// Claims `additional` bytes. Returns `false` and claims nothing if they aren't available.
    fn take(&self, more: usize) -> bool {
        let grown = |taken: usize| taken.checked_add(more).filter(|sum| *sum <= self.bytes);
        // Relaxed is enough for a counter that guards no other memory.
        self.taken.try_update(Ordering::Relaxed, Ordering::Relaxed, grown).is_ok()
    }
}

/// One check's portion of the budget, which is released on drop.
#[derive(Debug)]
pub(super) struct Share<'a> {
    budget: &'a BodyBudget,
    held: usize,
}

impl Share<'_> {
    /// Grows the reservation to at least `bytes`, in multiples of [`limits::BODIES_STEP`]. Bodies
    /// no larger than a sample are not counted.
    pub(super) fn cover(&mut self, bytes: usize) -> Result<(), Failure> {
        if bytes <= self.held || bytes <= MAX_SAMPLE_BYTES {
            return Ok(());
        }
        let wanted = bytes.next_multiple_of(limits::BODIES_STEP);
        if !self.budget.take(wanted - self.held) {
            return Err(self.spent());
        }
        self.held = wanted;
        Ok(())
    }

    fn spent(&self) -> Failure {
        let kib = self.budget.bytes / 1_024;
        let message = format!("the bodies of this agent's checks take the {kib} KiB that they may");
        Failure::unsupported(Reason::AgentFault, message)
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        self.budget.taken.fetch_sub(self.held, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const BYTES: usize = 10 * limits::BODIES_STEP;

    proptest! {
        /// Reservations never exceed the budget, only fail when it is exhausted, and are released
        /// on drop.
        #[test]
        fn shares_keep_to_the_budget(
            moves in proptest::collection::vec((0usize..8, 0usize..BYTES + 9, any::<bool>()), 0..64),
        ) {
            let budget = BodyBudget::new(BYTES);
            let mut shares: Vec<_> = (0..8).map(|_| budget.share()).collect();
            for (index, bytes, ends) in moves {
                if ends {
                    shares[index] = budget.share();
                }
                let (before, held) = (budget.taken.load(Ordering::Relaxed), shares[index].held);
                let covered = shares[index].cover(bytes);
                let free = BYTES - before + held;
                prop_assert_eq!(covered.is_ok(), bytes <= MAX_SAMPLE_BYTES || bytes <= free, "{}", bytes);
                let all: usize = shares.iter().map(|share| share.held).sum();
                prop_assert_eq!(all, budget.taken.load(Ordering::Relaxed));
                prop_assert!(all <= BYTES);
                prop_assert!(covered.is_err() || bytes <= MAX_SAMPLE_BYTES || shares[index].held >= bytes);
            }
            drop(shares);
            prop_assert_eq!(budget.taken.load(Ordering::Relaxed), 0);
        }
    }

    #[test]
    fn a_spent_budget_accuses_nobody_and_names_itself() {
        let budget = BodyBudget::new(2 * limits::BODIES_STEP);
        let failure = budget.share().cover(2 * limits::BODIES_STEP + 1).expect_err("too much");
        assert_eq!(failure.reason, Reason::AgentFault);
        let kib = 2 * limits::BODIES_STEP / 1_024;
        assert!(failure.message.contains(&format!("{kib} KiB")), "{}", failure.message);
    }
}
