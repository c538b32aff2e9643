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
    verified: &'a VerifiedBatch,
) -> Result<Cow<'a, [ResultRow]>, StoreError> {
    let rows = &verified.batch.rows;
    if verified.batch.redacted {
        return Ok(Cow::from(rows));
    }

    let mut truncates_before_redacting =
        rows.iter().any(|row| redact_cut_message(&row.message).is_some());
    if truncates_before_redacting
        && let Some(agent) = agents::find(tx, &verified.source.agent_id).await?
    {
        truncates_before_redacting =
            !agent.capabilities.iter().any(|capability| capability == REDACTION_CAPABILITY);
    }

    let mut rows = rows.clone();
    for row in &mut rows {
        if truncates_before_redacting && let Some(message) = redact_cut_message(&row.message) {
            row.message = message[..message.floor_char_boundary(MAX_MESSAGE_BYTES)].to_owned();
        }
        redact_row(row);
    }
    Ok(Cow::from(rows))
}
