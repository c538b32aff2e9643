//! Detects connections that are open but making no progress.

use crate::limits::{ACK_TIMEOUT_MS, SILENCE_TIMEOUT_MS};

/// The way in which a session has stalled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stall {
    /// No packets are arriving: the network is down, or the control plane has crashed or frozen.
    Silent,
    /// The control plane is responding, but not acknowledging batches.
    Unacknowledged,
}

/// Tracks a connection's activity to detect stalls. All times are from the boot clock.
#[derive(Debug, Default)]
pub struct StallDetector {
    packets_received: u64,
    silent_since_ms: Option<i64>,
    unacknowledged_since_ms: Option<i64>,
}

impl StallDetector {
    /// Updates the total number of packets received by the transport.
    ///
    /// Packets still arrive when the control plane is too busy to read, which distinguishes a busy
    /// peer from a dead one.
    pub fn handle_packets(&mut self, packets: u64) {
        if std::mem::replace(&mut self.packets_received, packets) != packets {
            self.silent_since_ms = None;
        }
    }

    /// Records that a frame was sent.
    pub fn handle_sent(&mut self, is_batch: bool, now_ms: i64) {
        self.silent_since_ms.get_or_insert(now_ms);
        if is_batch {
            self.unacknowledged_since_ms.get_or_insert(now_ms);
        }
    }

    /// Records that a batch was acknowledged.
    pub fn handle_acknowledged(&mut self, has_more_in_flight: bool, now_ms: i64) {
        self.unacknowledged_since_ms = has_more_in_flight.then_some(now_ms);
    }

    pub fn detect_stall(&self, now_ms: i64) -> Option<Stall> {
        let has_elapsed =
            |since: Option<i64>, limit| since.is_some_and(|since| now_ms - since >= limit);
        if has_elapsed(self.silent_since_ms, SILENCE_TIMEOUT_MS) {
            return Some(Stall::Silent);
        }
        has_elapsed(self.unacknowledged_since_ms, ACK_TIMEOUT_MS).then_some(Stall::Unacknowledged)
    }
}
