//! Keeps concurrent lookups of the same name independent.
//!
//! hickory deduplicates concurrent queries for a name. This is undesirable for checks: one lost
//! datagram would fail every monitor of a host, and the second check would have no timing or
//! timeout of its own. Deduplication only happens within a resolver, so concurrent lookups of a
//! name are given different resolvers.

use super::limits::MAX_RESOLVER_POOL_SIZE;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A pool of identical resolvers, which grows with the number of concurrent lookups of one name.
#[derive(Debug)]
pub(super) struct ResolverPool<T> {
    state: Mutex<State<T>>,
}

#[derive(Debug)]
struct State<T> {
    /// Always contains between 1 and [`MAX_RESOLVER_POOL_SIZE`] resolvers.
    resolvers: Vec<Arc<T>>,
    /// Maps each name to a bitmask of the resolvers currently looking it up.
    busy_resolvers: HashMap<String, u64>,
}

impl<T> ResolverPool<T> {
    pub(super) fn new(initial_resolver: T) -> Self {
        Self {
            state: Mutex::new(State {
                resolvers: vec![Arc::new(initial_resolver)],
                busy_resolvers: HashMap::new(),
            }),
        }
    }

    /// Returns a resolver that isn't already looking up `name`, calling `create` if a new one is
    /// needed.
    ///
    /// If the pool is full, returns the last resolver without a guard.
    pub(super) fn acquire(
        &self,
        name: &str,
        create: impl FnOnce() -> Option<T>,
    ) -> (Arc<T>, Option<LookupGuard<'_, T>>) {
        let mut state = self.lock_state();
        let busy_mask = state.busy_resolvers.get(name).copied().unwrap_or(0);
        let index = busy_mask.trailing_ones() as usize;
        if index == state.resolvers.len() && index < MAX_RESOLVER_POOL_SIZE {
            state.resolvers.extend(create().map(Arc::new));
        }

        let Some(resolver) = state.resolvers.get(index).map(Arc::clone) else {
            return (Arc::clone(&state.resolvers[state.resolvers.len() - 1]), None);
        };
        *state.busy_resolvers.entry(name.to_owned()).or_default() |= 1 << index;
        (resolver, Some(LookupGuard { pool: self, name: name.to_owned(), index }))
    }

    /// Returns a resolver for lookups that are allowed to be deduplicated.
    pub(super) fn shared_resolver(&self) -> Arc<T> {
        Arc::clone(&self.lock_state().resolvers[0])
    }

    fn lock_state(&self) -> MutexGuard<'_, State<T>> {
        // Ignore poisoning: only creating a resolver can panic, and that leaves the state valid.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Marks a resolver as busy with a name until the guard is dropped.
#[derive(Debug)]
pub(super) struct LookupGuard<'a, T> {
    pool: &'a ResolverPool<T>,
    name: String,
    index: usize,
}

impl<T> Drop for LookupGuard<'_, T> {
    fn drop(&mut self) {
        let mut state = self.pool.lock_state();
        let Some(busy_mask) = state.busy_resolvers.get_mut(&self.name) else { return };
        *busy_mask &= !(1 << self.index);
        if *busy_mask == 0 {
            state.busy_resolvers.remove(&self.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_lookups_of_same_name_use_different_resolvers() {
        let pool = ResolverPool::new(0);
        let mut created_count = 0;
        let mut acquire = |name: &str| {
            pool.acquire(name, || {
                created_count += 1;
                (created_count < MAX_RESOLVER_POOL_SIZE * 2).then_some(created_count)
            })
        };

        let (first_resolver, guard) = acquire("a");
        let (other_resolver, other_guard) = acquire("b");
        assert_eq!((*first_resolver, *other_resolver), (0, 0), "other names do not matter");
        let (second_resolver, second_guard) = acquire("a");
        assert_eq!(*second_resolver, 1);

        drop(guard);
        let (third_resolver, third_guard) = acquire("a");
        assert_eq!(*third_resolver, 0, "the first is free again");

        let acquired_resolvers: Vec<_> =
            (2..MAX_RESOLVER_POOL_SIZE).map(|_| acquire("a")).collect();
        assert!(acquired_resolvers.iter().all(|(_, guard)| guard.is_some()));
        let (_, overflow_guard) = acquire("a");
        assert!(overflow_guard.is_none(), "as many as there may be");

        drop((acquired_resolvers, second_guard, third_guard, other_guard));
        assert!(pool.lock_state().busy_resolvers.is_empty());
    }
}
