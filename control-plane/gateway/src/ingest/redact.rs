//! Redacts the messages of agents that may leave the beginning of a secret in them.

use super::sealed::Sealed;
use hyperverge_control_core::secrets::redact_message;
use hyperverge_control_store::{StoreError, Tx, agents};
use hyperverge_protocol::REDACTION_CAPABILITY;
use hyperverge_protocol::limits::MESSAGE_BYTES;
use hyperverge_protocol::wire::ResultRow;
use std::borrow::Cow;

/// The rows of a batch as they may be stored.
pub(super) async fn redacted<'a>(
    tx: &mut Tx,
    sealed: &'a Sealed,
) -> Result<Cow<'a, [ResultRow]>, StoreError> {
    let mut rows = Cow::from(&sealed.batch.rows);
    if rows.iter().all(|row| redact_message(&row.message).is_none()) {
        return Ok(rows);
    }
    let agent = agents::find(tx, &sealed.source.agent_id).await?;
    if agent.is_some_and(|agent| agent.capabilities.iter().any(|it| it == REDACTION_CAPABILITY)) {
        return Ok(rows);
    }
    for row in rows.to_mut() {
        if let Some(shown) = redact_message(&row.message) {
            row.message = shown[..shown.floor_char_boundary(MESSAGE_BYTES)].to_owned();
        }
    }
    Ok(rows)
}
