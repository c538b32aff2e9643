//! Tracks the unacknowledged and in-flight batches of one upload queue (live or backlog).

use std::collections::BTreeSet;

#[derive(Debug)]
pub(super) struct LaneSender {
    unacked: BTreeSet<u64>,
    in_flight: BTreeSet<u64>,
    /// The lowest sequence number that may be sent next.
    cursor: u64,
    paused_until_ms: i64,
}

impl LaneSender {
    pub(super) fn new(unacked: impl IntoIterator<Item = u64>) -> Self {
        Self {
            unacked: unacked.into_iter().collect(),
            in_flight: BTreeSet::new(),
            cursor: 0,
            paused_until_ms: i64::MIN,
        }
    }

    pub(super) fn add(&mut self, number: u64) {
        self.unacked.insert(number);
    }

    /// Marks the next batch as in flight and returns its number, unless the window is full or
    /// sending is paused.
    pub(super) fn send_next(&mut self, window: usize, boot_ms: i64) -> Option<u64> {
        if self.in_flight.len() >= window || boot_ms < self.paused_until_ms {
            return None;
        }
        let number = *self.unacked.range(self.cursor..).next()?;
        self.cursor = number + 1;
        self.in_flight.insert(number);
        Some(number)
    }

    /// Removes a batch. Returns `true` if it was unacknowledged.
    pub(super) fn acknowledge(&mut self, number: u64) -> bool {
        self.in_flight.remove(&number);
        self.unacked.remove(&number)
    }

    /// Pauses sending, and then resends starting from batch `number`.
    pub(super) fn resend_from(&mut self, number: u64, paused_until_ms: i64) {
        if self.is_in_flight(number) || number < self.cursor {
            self.cursor = self.cursor.min(number);
            self.in_flight.retain(|sent| *sent < number);
        }
        self.paused_until_ms = self.paused_until_ms.max(paused_until_ms);
    }

    /// Pauses sending, and then resends all batches that are in flight.
    pub(super) fn resend_in_flight(&mut self, paused_until_ms: i64) {
        if let Some(first) = self.in_flight.first().copied() {
            self.resend_from(first, paused_until_ms);
        }
    }

    pub(super) fn is_in_flight(&self, number: u64) -> bool {
        self.in_flight.contains(&number)
    }

    pub(super) fn contains(&self, number: u64) -> bool {
        self.unacked.contains(&number)
    }

    /// Resets the send state, so that all unacknowledged batches are resent on the next connection.
    pub(super) fn rewind(&mut self) {
        self.in_flight.clear();
        self.cursor = 0;
        self.paused_until_ms = i64::MIN;
    }

    /// Returns when sending resumes, if it is paused and a batch is waiting.
    pub(super) fn paused_until(&self, boot_ms: i64) -> Option<i64> {
        let has_unsent_batch = self.unacked.range(self.cursor..).next().is_some();
        (has_unsent_batch && boot_ms < self.paused_until_ms).then_some(self.paused_until_ms)
    }

    pub(super) fn unacked_count(&self) -> usize {
        self.unacked.len()
    }

    pub(super) fn first_unacked(&self) -> Option<u64> {
        self.unacked.first().copied()
    }
}
