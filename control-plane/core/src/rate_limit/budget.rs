//! A memory budget shared between several owners.

use std::collections::BTreeMap;

/// Error returned when a reservation would exceed the owner's limit or the total budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exhausted;

/// Tracks the number of bytes reserved by each owner.
#[derive(Debug)]
pub struct Budget<K> {
    held: BTreeMap<K, usize>,
    free: usize,
}

impl<K: Ord + Copy> Budget<K> {
    /// Creates a budget of `total` bytes.
    pub fn new(total: usize) -> Self {
        Self { held: BTreeMap::new(), free: total }
    }

    /// Reserves `bytes` for `owner`, whose total reservation may not exceed `owner_limit`.
    pub fn take(&mut self, owner: K, bytes: usize, share: usize) -> Result<(), Exhausted> {
        let held = self.held.get(&owner).copied().unwrap_or(0).saturating_add(bytes);
        if held > share || bytes > self.free {
            return Err(Exhausted);
        }
        self.held.insert(owner, held);
        self.free -= bytes;
        Ok(())
    }

    /// Releases bytes that `owner` previously reserved.
    pub fn release(&mut self, owner: K, bytes: usize) {
        let held = self.held.remove(&owner).unwrap_or(0);
        self.free += bytes.min(held);
        if held > bytes {
            self.held.insert(owner, held - bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owner_gets_only_its_share_and_all_only_the_total() {
        let mut budget = Budget::new(10);
        assert_eq!(budget.take('a', 6, 6), Ok(()));
        assert_eq!(budget.take('a', 1, 6), Err(Exhausted));
        assert_eq!(budget.take('b', 4, 6), Ok(()));
        assert_eq!(budget.take('c', 1, 6), Err(Exhausted));
        budget.release('a', 2);
        assert_eq!(budget.take('c', 2, 6), Ok(()));
        for (owner, bytes) in [('a', 4), ('b', 4), ('c', 2)] {
            budget.release(owner, bytes);
        }
        assert_eq!((budget.free, budget.held.len()), (10, 0));
    }
}
