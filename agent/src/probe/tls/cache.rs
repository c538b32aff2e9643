//! A bounded cache for the results of pure functions, keyed by a digest of their inputs.

use ring::digest::{Context, SHA256};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

pub(super) type CacheKey = [u8; 32];

/// Returns the SHA-256 digest of `inputs`. Each is preceded by its length, so that different lists
/// never have the same encoding.
pub(super) fn digest<'a>(inputs: impl IntoIterator<Item = &'a [u8]>) -> CacheKey {
    let mut context = Context::new(&SHA256);
    for input in inputs {
        context.update(&(input.len() as u64).to_le_bytes());
        context.update(input);
    }
    let mut key = CacheKey::default();
    key.copy_from_slice(context.finish().as_ref());
    key
}

/// A cache that evicts an arbitrary entry when it is full. Monitors run in a cycle, so evicting the
/// least recently used entry would always remove the next one that is needed.
pub(super) struct DigestCache<V> {
    entries: Mutex<BTreeMap<CacheKey, V>>,
    capacity: usize,
}

impl<V: Clone> DigestCache<V> {
    pub(super) const fn new(capacity: usize) -> Self {
        Self { entries: Mutex::new(BTreeMap::new()), capacity }
    }

    /// Returns the value for `key`, calling `compute` if it isn't cached. Failures aren't cached.
    pub(super) fn get_or_compute(
        &self,
        key: CacheKey,
        compute: impl FnOnce() -> Option<V>,
    ) -> Option<V> {
        if let Some(value) = self.lock().get(&key) {
            return Some(value.clone());
        }
        let value = compute()?;

        let mut entries = self.lock();
        if entries.len() >= self.capacity {
            // Digests are evenly distributed, so the next key is a random one.
            let next = entries.range(key..).next().or_else(|| entries.first_key_value());
            if let Some(evicted) = next.map(|(key, _)| *key) {
                entries.remove(&evicted);
            }
        }
        entries.insert(key, value.clone());
        Some(value)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<CacheKey, V>> {
        // Ignore poisoning, because nothing panics while holding this lock.
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<V> fmt::Debug for DigestCache<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DigestCache").field("capacity", &self.capacity).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::probe::limits::{MAX_CACHED_CHAINS, MAX_CACHED_SIGNATURES};

    /// Looks up `count` keys in a cycle, and returns how many missed in the last round.
    fn count_misses(capacity: usize, count: usize) -> usize {
        let cache = DigestCache::new(capacity);
        let run_round = || {
            let mut misses = 0;
            for index in 0..count {
                let value = cache.get_or_compute(digest([&index.to_le_bytes()[..]]), || {
                    misses += 1;
                    Some(index)
                });
                assert_eq!(value, Some(index));
            }
            assert!(cache.lock().len() <= capacity);
            misses
        };
        run_round();
        run_round()
    }

    #[test]
    fn ten_thousand_hosts_fit() {
        assert_eq!(count_misses(MAX_CACHED_CHAINS, 10_000), 0);
        // Even if each host has its own intermediate CA.
        assert_eq!(count_misses(MAX_CACHED_SIGNATURES, 20_000), 0);
    }

    #[test]
    fn slightly_too_many_keys_still_mostly_hit() {
        assert!((100..400).contains(&count_misses(1_000, 1_100)));
    }

    #[test]
    fn failures_are_not_cached() {
        let cache = DigestCache::new(1);
        assert_eq!(cache.get_or_compute([0; 32], || None), None);
        assert_eq!(cache.get_or_compute([0; 32], || Some(1)), Some(1));
    }

    #[test]
    fn digest_depends_on_the_boundaries_between_inputs() {
        assert_ne!(digest([&b"ab"[..], b"c"]), digest([&b"a"[..], b"bc"]));
    }
}
