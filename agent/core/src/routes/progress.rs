//! Notices a connection that is open but does no work.

use crate::limits::{SILENT_MS, UNACKNOWLEDGED_MS};

/// How a session has stalled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stall {
    /// Nothing arrives at all. The network is broken, or the control plane is gone or frozen.
    Silent,
    /// The control plane answers, but stores no batch.
    Unacknowledged,
}

/// What one connection has sent and received. Times are those of the boot clock.
#[derive(Debug, Default)]
pub struct Progress {
    packets: u64,
    silent_since_ms: Option<i64>,
    unacknowledged_since_ms: Option<i64>,
}

impl Progress {
    /// The transport has received this many packets in all. They also arrive while a control plane
    /// is too busy to read, so it is not taken for a dead one.
    pub fn handle_packets(&mut self, packets: u64) {
        if std::mem::replace(&mut self.packets, packets) != packets {
            self.silent_since_ms = None;
        }
    }

    /// A frame was sent.
    pub fn handle_sent(&mut self, is_batch: bool, now_ms: i64) {
        self.silent_since_ms.get_or_insert(now_ms);
        if is_batch {
            self.unacknowledged_since_ms.get_or_insert(now_ms);
        }
    }

    /// A batch was acknowledged. `others_wait`: it was not the last one.
    pub fn handle_acknowledged(&mut self, others_wait: bool, now_ms: i64) {
        self.unacknowledged_since_ms = others_wait.then_some(now_ms);
    }

    pub fn stall(&self, now_ms: i64) -> Option<Stall> {
        let lasts = |since: Option<i64>, limit| since.is_some_and(|since| now_ms - since >= limit);
        if lasts(self.silent_since_ms, SILENT_MS) {
            return Some(Stall::Silent);
        }
        lasts(self.unacknowledged_since_ms, UNACKNOWLEDGED_MS).then_some(Stall::Unacknowledged)
    }
}
