//! Encrypts or redacts the keys without a sensitive name, and the secrets in job logs, which
//! releases up to 0.6.0 stored in plain text.
//!
//! A 0.6.0 replica can store more of them during a rolling upgrade, so the task runs at every start
//! until [`UPGRADE_REPEAT_PERIOD`] has passed. `upkeep.position` is the time of its first run. Tables
//! aren't rewritten, because that replica could see them as empty.

use super::monitors::{self, RedactionSource};
use super::{addresses, copies};
use crate::limits::UPGRADE_REPEAT_PERIOD;
use crate::sqlite::request_vacuum;
use crate::{Dialect, Store, StoreError, params};
use hyperverge_control_base::keys::Keys;

const TASK_NAME: &str = "seal_unnamed_keys";

/// Runs the task if it is pending, and returns the number of rows changed.
pub(super) async fn migrate(store: &Store, keys: &Keys) -> Result<u64, StoreError> {
    const SELECT_TASK: &str = "SELECT name FROM upkeep WHERE name = $1";
    const LOCK_TASK: &str = "UPDATE upkeep
        SET position = CASE WHEN position = 0 THEN $2 ELSE position END WHERE name = $1";
    const DELETE_EXPIRED_TASK: &str = "DELETE FROM upkeep WHERE name = $1 AND position < $2";
    if store.read().await?.fetch_optional(SELECT_TASK, params![TASK_NAME]).await?.is_none() {
        return Ok(0);
    }

    let mut tx = store.begin().await?;
    if tx.dialect() == Dialect::Postgres {
        tx.execute("SET LOCAL statement_timeout = 0", params![]).await?;
    }
    let now = tx.now().await?;
    tx.execute(LOCK_TASK, params![TASK_NAME, now]).await?;

    let changed_rows = monitors::encrypt_specs(&mut tx, keys, RedactionSource::Stored).await?
        + addresses::encrypt_channels(&mut tx, keys).await?
        + copies::redact_audit_log(&mut tx).await?
        + copies::redact_notices(&mut tx).await?
        + copies::redact_job_logs(&mut tx).await?;
    if changed_rows > 0 {
        request_vacuum(&mut tx).await?;
    }

    tx.execute(DELETE_EXPIRED_TASK, params![TASK_NAME, now - UPGRADE_REPEAT_PERIOD]).await?;
    tx.commit().await?;
    Ok(changed_rows)
}
