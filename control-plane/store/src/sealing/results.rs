//! Redacts the messages of stored results, in rows and in packed days.

use crate::params;
use crate::segments::{self, PackedDay};
use crate::{StoreError, Tx};
use hyperverge_control_core::secrets::redact_message;
use hyperverge_control_core::series::Day;

/// Handles the series of every monitor that ever was a flow or had a login.
pub(super) async fn messages(tx: &mut Tx) -> Result<u64, StoreError> {
    const SERIES: &str = r#"SELECT id FROM series WHERE (organisation_id, monitor_id) IN
        (SELECT organisation_id, monitor_id FROM monitor_revisions
            WHERE open_spec LIKE '%"kind":"flow"%' OR open_spec LIKE '%"login":%"password":%')"#;
    let mut changed = 0;
    for series in tx.fetch_all(SERIES, params![]).await? {
        let series = series.get("id")?;
        changed += rows(tx, series).await? + days(tx, series).await?;
    }
    Ok(changed)
}

async fn rows(tx: &mut Tx, series: i64) -> Result<u64, StoreError> {
    const READ: &str =
        "SELECT due_us, message FROM checks WHERE series = $1 AND message IS NOT NULL";
    const WRITE: &str =
        "UPDATE checks SET message = $4 WHERE series = $1 AND due_us = $2 AND message = $3";
    let mut changed = 0;
    for row in tx.fetch_all(READ, params![series]).await? {
        let (due_us, message): (i64, String) = (row.get("due_us")?, row.get("message")?);
        if let Some(shown) = redact_message(&message) {
            changed += tx.execute(WRITE, params![series, due_us, message, shown]).await?;
        }
    }
    Ok(changed)
}

/// A damaged day stays as it is, so that the control plane still starts.
async fn days(tx: &mut Tx, series: i64) -> Result<u64, StoreError> {
    const READ: &str = "SELECT day, body FROM segments WHERE series = $1";
    let mut changed = 0;
    for row in tx.fetch_all(READ, params![series]).await? {
        let Ok(mut content) = Day::unpack(&row.get::<Vec<u8>>("body")?) else { continue };
        if content.change_messages(redact_message) {
            segments::put(tx, series, PackedDay::new(row.get("day")?, &content)).await?;
            changed += 1;
        }
    }
    Ok(changed)
}
