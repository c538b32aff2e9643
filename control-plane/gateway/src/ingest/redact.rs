//! Redacts the secrets in batches that an agent buffered before it was upgraded.
//!
//! Batches are immutable, so an upgraded agent delivers them as the earlier release wrote them. Its
//! current version therefore says nothing about a batch, and only `ResultBatch::redacted` does.

use hyperverge_control_core::secrets::redact_cut_message;
use hyperverge_protocol::limits::MAX_MESSAGE_BYTES;
use hyperverge_protocol::redaction::redact_row;
use hyperverge_protocol::wire::{ResultBatch, ResultRow};
use std::borrow::Cow;

/// Returns the batch's rows with secrets redacted, so that they are safe to store.
pub(super) fn redact_rows(batch: &ResultBatch) -> Cow<'_, [ResultRow]> {
    if batch.redacted {
        return Cow::from(&batch.rows);
    }

    let mut rows = batch.rows.clone();
    for row in &mut rows {
        if let Some(message) = redact_cut_message(&row.message) {
            row.message = message[..message.floor_char_boundary(MAX_MESSAGE_BYTES)].to_owned();
        }
        redact_row(row);
    }
    Cow::from(rows)
}
