//! Releases batches that the control plane has acknowledged.

use super::Writer;
use crate::spool::BatchAcknowledgement;
use crate::spool::recover::{self};
use bytes::Bytes;
use tracing::debug;
use uuid::Uuid;

impl Writer {
    pub(super) fn handle_ack(&mut self, ack: BatchAcknowledgement) {
        let debug_enabled = tracing::enabled!(tracing::Level::DEBUG);
        let envelope = if debug_enabled { self.read(ack.lane, ack.number) } else { None };
        if let Some(bytes) = self.cache.remove(&(ack.lane, ack.number)) {
            self.cache_bytes -= bytes.len();
        }

        let Some(batch) = self.spool.handle_acknowledged(ack.lane, ack.number) else { return };
        self.metrics.spool.batches_acknowledged_total.with_label_values(&[ack.lane.as_str()]).inc();
        self.metrics.spool.results_rejected_total.inc_by(u64::from(ack.rejected_rows));
        if debug_enabled {
            let slots = format_slots(envelope.as_ref());
            debug!(
                lane = ack.lane.as_str(),
                number = ack.number,
                rows = batch.rows,
                stored = ack.stored_rows,
                duplicates = ack.duplicate_rows,
                refused = ack.rejected_rows,
                slots,
                "batch acknowledged"
            );
        }

        self.delete_acknowledged_segments();
        self.publish_state();
    }
}

/// Formats a batch's scheduled checks as JSON (`[[monitor, revision, slot], …]`), skipping
/// confirmation checks.
fn format_slots(envelope: Option<&Bytes>) -> String {
    let batch = envelope.and_then(recover::decode_batch).unwrap_or_default();
    let slots: Vec<_> = batch
        .rows
        .iter()
        .filter(|row| row.burst_id.is_empty())
        .map(|row| (Uuid::from_slice(&row.monitor_id).unwrap_or_default(), row.revision, row.slot))
        .collect();
    serde_json::to_string(&slots).unwrap_or_default()
}
