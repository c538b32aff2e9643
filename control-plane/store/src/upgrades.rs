//! When an upgrade changed what this installation notifies of.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::time::Timestamp;

/// Monitors that are degraded or without data.
pub const DEGRADED_AND_UNKNOWN: &str = "degraded-and-unknown";
/// Certificates that expire soon. A new installation does not have this entry.
pub const CERTIFICATE_WARNINGS: &str = "certificate-warnings";

/// When a migration made `change`.
pub async fn made_at(tx: &mut Tx, change: &str) -> Result<Option<Timestamp>, StoreError> {
    const SQL: &str = "SELECT at FROM upgrades WHERE change = $1";
    tx.fetch_optional(SQL, params![change]).await?.map(|row| row.get("at")).transpose()
}
