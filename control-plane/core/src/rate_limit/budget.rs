//! A memory budget shared between several owners.

use std::collections::BTreeMap;

/// Error returned when a reservation would exceed the owner's limit or the total budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BudgetExhausted;

/// Tracks the number of bytes reserved by each owner.
#[derive(Debug)]
pub struct MemoryBudget<K> {
    reserved_bytes: BTreeMap<K, usize>,
    available_bytes: usize,
}

impl<K: Ord + Copy> MemoryBudget<K> {
    /// Creates a budget of `total` bytes.
    pub fn new(total: usize) -> Self {
        Self { reserved_bytes: BTreeMap::new(), available_bytes: total }
    }

    /// Reserves `bytes` for `owner`, whose total reservation may not exceed `owner_limit`.
    pub fn try_reserve(
        &mut self,
        owner: K,
        bytes: usize,
        owner_limit: usize,
    ) -> Result<(), BudgetExhausted> {
        let new_total = self.reserved_bytes.get(&owner).copied().unwrap_or(0).saturating_add(bytes);
        if new_total > owner_limit || bytes > self.available_bytes {
            return Err(BudgetExhausted);
        }
        self.reserved_bytes.insert(owner, new_total);
        self.available_bytes -= bytes;
        Ok(())
    }

    /// Releases bytes that `owner` previously reserved.
    pub fn release(&mut self, owner: K, bytes: usize) {
        let reserved_bytes = self.reserved_bytes.remove(&owner).unwrap_or(0);
        self.available_bytes += bytes.min(reserved_bytes);
        if reserved_bytes > bytes {
            self.reserved_bytes.insert(owner, reserved_bytes - bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enforces_per_owner_and_total_limits() {
        let mut budget = MemoryBudget::new(10);
        assert_eq!(budget.try_reserve('a', 6, 6), Ok(()));
        assert_eq!(budget.try_reserve('a', 1, 6), Err(BudgetExhausted));
        assert_eq!(budget.try_reserve('b', 4, 6), Ok(()));
        assert_eq!(budget.try_reserve('c', 1, 6), Err(BudgetExhausted));
        budget.release('a', 2);
        assert_eq!(budget.try_reserve('c', 2, 6), Ok(()));
        for (owner, bytes) in [('a', 4), ('b', 4), ('c', 2)] {
            budget.release(owner, bytes);
        }
        assert_eq!((budget.available_bytes, budget.reserved_bytes.len()), (10, 0));
    }
}
