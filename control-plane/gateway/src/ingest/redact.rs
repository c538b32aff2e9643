//! Redacts the secrets that older agents leave in their results.

use super::verify::VerifiedBatch;
use hyperverge_control_core::secrets::redact_cut_message;
use hyperverge_control_store::{StoreError, Tx, agents};
use hyperverge_protocol::REDACTION_CAPABILITY;
use hyperverge_protocol::limits::MAX_MESSAGE_BYTES;
use hyperverge_protocol::redaction::redact_row;
use hyperverge_protocol::wire::ResultRow;
use std::borrow::Cow;

/// Returns the batch's rows with secrets redacted, so that they are safe to store.
pub(super) async fn redact_rows<'a>(
    tx: &mut Tx,
    verified_batch: &'a VerifiedBatch,
) -> Result<Cow<'a, [ResultRow]>, StoreError> {
    let rows = &verified_batch.batch.rows;
    if verified_batch.batch.redacted {
        return Ok(Cow::from(rows));
    }

    let mut may_have_truncated_secrets =
        rows.iter().any(|row| redact_cut_message(&row.message).is_some());
    if may_have_truncated_secrets
        && let Some(agent) = agents::find(tx, &verified_batch.source.agent_id).await?
    {
        may_have_truncated_secrets =
            !agent.capabilities.iter().any(|capability| capability == REDACTION_CAPABILITY);
    }

    let mut rows = rows.clone();
    for row in &mut rows {
        if may_have_truncated_secrets && let Some(message) = redact_cut_message(&row.message) {
            row.message = message[..message.floor_char_boundary(MAX_MESSAGE_BYTES)].to_owned();
        }
        redact_row(row);
    }
    Ok(Cow::from(rows))
}
