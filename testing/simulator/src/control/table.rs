//! An in-memory table that models the production database's transaction semantics.
//!
//! A transaction writes immediately and is then rolled back into a [`RedoLog`]. The log is applied
//! at commit time, a few milliseconds later, so other transactions can commit in between.
//!
//! If another transaction has written or locked a row that this transaction locked (with
//! `FOR UPDATE` or a unique key), the commit fails and is retried. This models waiting for the lock
//! and then reading the row again. Rows that were only read may change without a conflict, as under
//! `READ COMMITTED`.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

/// An ordered map of rows with transaction support.
#[derive(Debug)]
pub struct Table<K, V> {
    rows: BTreeMap<K, V>,
    /// The version of each row that has ever been locked.
    versions: BTreeMap<K, u64>,
    undo_log: Vec<(K, Option<V>)>,
    locks: Vec<(K, u64)>,
}

/// A transaction's writes and locks on one table. A transaction leaves most tables untouched, so
/// an empty log is kept small and cheap to move.
#[derive(Debug)]
pub struct RedoLog<K, V>(Option<Box<RedoEntries<K, V>>>);

#[derive(Debug)]
struct RedoEntries<K, V> {
    writes: Vec<(K, Option<V>)>,
    locks: Vec<(K, u64)>,
}

impl<K, V> Default for Table<K, V> {
    fn default() -> Self {
        Self {
            rows: BTreeMap::new(),
            versions: BTreeMap::new(),
            undo_log: Vec::new(),
            locks: Vec::new(),
        }
    }
}

impl<K: Ord + Clone, V> Table<K, V> {
    /// Returns the row for `key` without locking it.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.rows.get(key)
    }

    /// Returns `true` if a row exists for `key`.
    pub fn contains(&self, key: &K) -> bool {
        self.rows.contains_key(key)
    }

    /// Locks and returns a row. The commit fails if another transaction changes the row first.
    pub fn lock(&mut self, key: &K) -> Option<&V> {
        let version = *self.versions.entry(key.clone()).or_insert(0);
        self.locks.push((key.clone(), version));
        self.rows.get(key)
    }

    /// Iterates over all rows in key order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.rows.iter()
    }

    /// Iterates over the rows whose keys are in `range`.
    pub fn range(&self, range: impl RangeBounds<K>) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.rows.range(range)
    }

    /// Returns the number of rows.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns `true` if the table has no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// Inserts or replaces a row.
    pub fn put(&mut self, key: K, row: V) {
        let old = self.rows.insert(key.clone(), row);
        self.undo_log.push((key, old));
    }

    /// Inserts a row unless the key already exists. Returns `true` if the row was inserted.
    pub fn put_if_absent(&mut self, key: K, row: V) -> bool {
        let is_new = !self.rows.contains_key(&key);
        if is_new {
            self.put(key, row);
        }
        is_new
    }

    /// Removes a row.
    pub fn remove(&mut self, key: &K) {
        if let Some(old) = self.rows.remove(key) {
            self.undo_log.push((key.clone(), Some(old)));
        }
    }

    /// Undoes all uncommitted writes and returns them as a redo log.
    pub fn roll_back(&mut self) -> RedoLog<K, V> {
        if self.undo_log.is_empty() && self.locks.is_empty() {
            return RedoLog(None);
        }

        let mut writes = Vec::with_capacity(self.undo_log.len());
        for (key, old) in self.undo_log.drain(..).rev() {
            let new = match old {
                Some(old) => self.rows.insert(key.clone(), old),
                None => self.rows.remove(&key),
            };
            writes.push((key, new));
        }
        writes.reverse();
        RedoLog(Some(Box::new(RedoEntries { writes, locks: std::mem::take(&mut self.locks) })))
    }

    /// Returns `true` if none of the rows locked by `redo` have changed.
    pub fn is_unchanged(&self, redo: &RedoLog<K, V>) -> bool {
        let Some(redo) = &redo.0 else { return true };
        redo.locks.iter().all(|(key, version)| self.versions.get(key) == Some(version))
    }

    /// Commits the writes in `redo`.
    pub fn apply(&mut self, redo: RedoLog<K, V>) {
        let Some(redo) = redo.0 else { return };
        let locked_keys = redo.locks.iter().map(|(key, _)| key);
        for key in locked_keys.chain(redo.writes.iter().map(|(key, _)| key)) {
            if let Some(version) = self.versions.get_mut(key) {
                *version += 1;
            }
        }
        for (key, new) in redo.writes {
            match new {
                Some(new) => self.rows.insert(key, new),
                None => self.rows.remove(&key),
            };
        }
    }
}

impl<K, V> RedoLog<K, V> {
    /// Returns `true` if the log contains no writes.
    pub fn is_empty(&self) -> bool {
        self.0.as_ref().is_none_or(|entries| entries.writes.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_are_invisible_until_redo_log_is_applied() {
        let mut table = Table::default();
        table.put(1, "a");
        let first = table.roll_back();
        assert_eq!(table.get(&1), None);
        table.apply(first);

        table.put(1, "b");
        table.put(1, "c");
        table.remove(&1);
        table.put(2, "d");
        let second = table.roll_back();
        assert_eq!((table.get(&1), table.get(&2)), (Some(&"a"), None));
        table.apply(second);
        assert_eq!((table.get(&1), table.get(&2)), (None, Some(&"d")));
    }

    #[test]
    fn concurrent_locks_on_same_row_conflict() {
        let mut table: Table<i32, &str> = Table::default();
        table.lock(&1);
        let first = table.roll_back();
        table.lock(&1);
        let second = table.roll_back();
        table.apply(first);
        assert!(!table.is_unchanged(&second), "it read before the first wrote elsewhere");
    }

    #[test]
    fn concurrent_write_to_locked_row_conflicts() {
        let mut table = Table::default();
        table.lock(&1);
        table.put(1, "mine");
        let first = table.roll_back();
        table.lock(&1);
        table.put(1, "theirs");
        let second = table.roll_back();
        assert!(table.is_unchanged(&first) && table.is_unchanged(&second));
        table.apply(second);
        assert!(!table.is_unchanged(&first));
    }
}
