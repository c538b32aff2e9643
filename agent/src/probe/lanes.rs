//! Keeps concurrent lookups of the same name independent.
//!
//! hickory deduplicates concurrent queries for a name. This is undesirable for checks: one lost
//! datagram would fail every monitor of a host, and the second check would have no timing or
//! timeout of its own. Deduplication only happens within a resolver, so concurrent lookups of a
//! name are given different resolvers.

use super::limits::LOOKUP_LANES;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A pool of identical resolvers, which grows with the number of concurrent lookups of one name.
#[derive(Debug)]
pub(super) struct Lanes<T> {
    state: Mutex<State<T>>,
}

#[derive(Debug)]
struct State<T> {
    /// Always contains between 1 and [`MAX_RESOLVER_POOL_SIZE`] resolvers.
    lanes: Vec<Arc<T>>,
    /// Maps each name to a bitmask of the resolvers currently looking it up.
    busy: HashMap<String, u64>,
}

impl<T> Lanes<T> {
    pub(super) fn new(first: T) -> Self {
        Self { state: Mutex::new(State { lanes: vec![Arc::new(first)], busy: HashMap::new() }) }
    }

    /// Returns a resolver that isn't already looking up `name`, calling `create` if a new one is
    /// needed.
    ///
    /// If the pool is full, returns the last resolver without a guard.
    pub(super) fn enter(
        &self,
        name: &str,
        another: impl FnOnce() -> Option<T>,
    ) -> (Arc<T>, Option<Lane<'_, T>>) {
        let mut state = self.state();
        let busy = state.busy.get(name).copied().unwrap_or(0);
        let index = busy.trailing_ones() as usize;
        if index == state.lanes.len() && index < LOOKUP_LANES {
            state.lanes.extend(another().map(Arc::new));
        }

        let Some(chosen) = state.lanes.get(index).map(Arc::clone) else {
            return (Arc::clone(&state.lanes[state.lanes.len() - 1]), None);
        };
        *state.busy.entry(name.to_owned()).or_default() |= 1 << index;
        (chosen, Some(Lane { lanes: self, name: name.to_owned(), index }))
    }

    /// Returns a resolver for lookups that are allowed to be deduplicated.
    pub(super) fn any(&self) -> Arc<T> {
        Arc::clone(&self.state().lanes[0])
    }

    fn state(&self) -> MutexGuard<'_, State<T>> {
        // Ignore poisoning: only creating a resolver can panic, and that leaves the state valid.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Marks a resolver as busy with a name until the guard is dropped.
#[derive(Debug)]
pub(super) struct Lane<'a, T> {
    lanes: &'a Lanes<T>,
    name: String,
    index: usize,
}

impl<T> Drop for Lane<'_, T> {
    fn drop(&mut self) {
        let mut state = self.lanes.state();
        let Some(busy) = state.busy.get_mut(&self.name) else { return };
        *busy &= !(1 << self.index);
        if *busy == 0 {
            state.busy.remove(&self.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_lookups_of_a_name_share_a_lane() {
        let lanes = Lanes::new(0);
        let mut made = 0;
        let mut enter = |name: &str| {
            lanes.enter(name, || {
                made += 1;
                (made < LOOKUP_LANES * 2).then_some(made)
            })
        };

        let (first, lane) = enter("a");
        let (other, _other_lane) = enter("b");
        assert_eq!((*first, *other), (0, 0), "other names do not matter");
        let (second, _second_lane) = enter("a");
        assert_eq!(*second, 1);

        drop(lane);
        let (third, _third_lane) = enter("a");
        assert_eq!(*third, 0, "the first is free again");

        let held: Vec<_> = (2..LOOKUP_LANES).map(|_| enter("a")).collect();
        assert!(held.iter().all(|(_, lane)| lane.is_some()));
        let (_, none) = enter("a");
        assert!(none.is_none(), "as many as there may be");

        drop((held, _second_lane, _third_lane, _other_lane));
        assert!(lanes.state().busy.is_empty());
    }
}
