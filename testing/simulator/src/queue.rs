//! The simulation's event queue. Events are ordered by time, and by insertion order within the same
//! millisecond.

use std::collections::BTreeMap;

/// A priority queue of scheduled events.
#[derive(Debug)]
pub(crate) struct EventQueue<E> {
    events: BTreeMap<(i64, u64), E>,
    next_sequence: u64,
}

impl<E> Default for EventQueue<E> {
    fn default() -> Self {
        Self { events: BTreeMap::new(), next_sequence: 0 }
    }
}

impl<E> EventQueue<E> {
    /// Schedules `event` for time `at`.
    pub(crate) fn push(&mut self, at: i64, event: E) {
        self.events.insert((at, self.next_sequence), event);
        self.next_sequence += 1;
    }

    /// Removes and returns the earliest event and its time.
    pub(crate) fn pop(&mut self) -> Option<(i64, E)> {
        self.events.pop_first().map(|((at, _), event)| (at, event))
    }
}
