//! Leases for work that only one process may do at a time.
//!
//! Leases expire according to the database clock, and their fencing token increases whenever the
//! holder changes. Call [`lock_if_held`] in any transaction that commits work under a lease, so
//! that a process that was suspended for too long cannot overwrite its successor's work.

use super::{Store, StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::{OrganisationId, ProcessId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::ops::RangeInclusive;

/// A lease acquired by this process, which may since have expired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lease {
    /// The organisation ID, or nil for installation-wide work.
    pub organisation_id: OrganisationId,
    pub name: &'static str,
    pub holder: ProcessId,
    pub fencing_token: i64,
    pub held_until: Timestamp,
}

/// Acquires or renews a lease for the given duration. Returns `None` if another process holds it.
pub async fn acquire(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    name: &'static str,
    holder: ProcessId,
    duration: TimeDelta,
) -> Result<Option<Lease>, StoreError> {
    acquire_for_at_least(tx, organisation_id, name, holder, duration..=duration).await
}

/// Like [`acquire`], but keeps the expiry of a lease whose remaining time is within `duration`.
/// SQLite then writes nothing, because the row is unchanged.
pub async fn acquire_for_at_least(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    name: &'static str,
    holder: ProcessId,
    duration: RangeInclusive<TimeDelta>,
) -> Result<Option<Lease>, StoreError> {
    const SQL: &str = "INSERT INTO leases (organisation_id, name, holder, fence, held_until)
        VALUES ($1, $2, $3, 1, $5)
        ON CONFLICT (organisation_id, name) DO UPDATE SET
            fence = CASE WHEN leases.holder = excluded.holder THEN leases.fence ELSE leases.fence + 1 END,
            held_until = CASE WHEN leases.held_until BETWEEN $7 AND $5 THEN leases.held_until ELSE $5 END,
            holder = excluded.holder
        WHERE leases.holder = excluded.holder OR leases.held_until <= $4 OR leases.held_until > $6
        RETURNING fence, held_until";

    let now = tx.now().await?;
    let held_until = now + *duration.end();
    let renew_before = now + *duration.start();
    // A process that crashed while the clock was far ahead must not keep its lease.
    let implausible = held_until + crate::limits::MAX_POSTPONEMENT;
    let values = params![organisation_id, name, holder, now, held_until, implausible, renew_before];
    tx.fetch_optional_as(SQL, values, |row| {
        Ok(crate::from_row!(row => Lease {
            get: fencing_token = "fence", held_until;
            .. organisation_id, name, holder
        }))
    })
    .await
}

/// Returns `true` if `lease` is unexpired and its fencing token is current. If so, locks the lease
/// until the transaction ends.
pub async fn lock_if_held(tx: &mut Tx, lease: &Lease) -> Result<bool, StoreError> {
    const SELECT: &str = "SELECT fence FROM leases
        WHERE organisation_id = $1 AND name = $2 AND holder = $3 AND fence = $4 AND held_until > $5";
    const SELECT_FOR_UPDATE: &str = "SELECT fence FROM leases
        WHERE organisation_id = $1 AND name = $2 AND holder = $3 AND fence = $4 AND held_until > $5
        FOR UPDATE";

    let now = tx.now().await?;
    let sql = tx.for_update(SELECT, SELECT_FOR_UPDATE);
    let values = params![lease.organisation_id, lease.name, lease.holder, lease.fencing_token, now];
    Ok(tx.fetch_optional(sql, values).await?.is_some())
}

/// Returns `true` if a process other than `process` holds an installation-wide lease.
pub async fn is_held_by_other(
    tx: &mut Tx,
    name: &str,
    process: ProcessId,
) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT fence FROM leases
        WHERE organisation_id = $1 AND name = $2 AND holder <> $3 AND held_until > $4";
    let now = tx.now().await?;
    Ok(tx.fetch_optional(SQL, params![OrganisationId::nil(), name, process, now]).await?.is_some())
}

/// Releases all of `holder`'s leases, so that other processes don't have to wait for them to
/// expire.
pub async fn release(tx: &mut Tx, holder: ProcessId) -> Result<(), StoreError> {
    tx.execute("UPDATE leases SET held_until = 0 WHERE holder = $1", params![holder]).await?;
    Ok(())
}

/// Performs a test write to check that the database is writable.
pub async fn check_writable(store: &Store) -> Result<(), StoreError> {
    let mut tx = store.begin().await?;
    write_timestamp(&mut tx, "readiness").await?;
    tx.commit().await
}

/// Stores the time `$3` under the name `$2`. `$1` is the nil UUID.
pub const WRITE_TIMESTAMP_SQL: &str =
    "INSERT INTO leases (organisation_id, name, holder, fence, held_until)
    VALUES ($1, $2, $1, 0, $3)
    ON CONFLICT (organisation_id, name) DO UPDATE SET held_until = excluded.held_until";

/// Stores the current time under `name`, as an already expired lease.
pub(super) async fn write_timestamp(tx: &mut Tx, name: &str) -> Result<(), StoreError> {
    let now = tx.now().await?;
    tx.execute(WRITE_TIMESTAMP_SQL, params![OrganisationId::nil(), name, now]).await.map(drop)
}

/// Returns the time last stored under `name` by [`write_timestamp`].
pub(super) async fn read_timestamp(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<Timestamp>, StoreError> {
    const SQL: &str = "SELECT held_until FROM leases WHERE organisation_id = $1 AND name = $2";
    tx.fetch_optional_as(SQL, params![OrganisationId::nil(), name], |row| row.get("held_until"))
        .await
}

/// Attaches the JSON `$3` to the timestamp with the name `$2`. `$1` is the nil UUID.
pub const WRITE_DETAILS_SQL: &str =
    "UPDATE leases SET details = $3 WHERE organisation_id = $1 AND name = $2";

/// A stored time, and a description of what happened then.
#[derive(Debug, Clone)]
pub struct Event<T> {
    pub at: Timestamp,
    pub details: T,
}

/// Stores the current time and `details` under `name`.
pub(super) async fn write_event(
    tx: &mut Tx,
    name: &str,
    details: &impl Serialize,
) -> Result<(), StoreError> {
    let details = super::to_json_column("details", details)?;
    write_timestamp(tx, name).await?;
    tx.execute(WRITE_DETAILS_SQL, params![OrganisationId::nil(), name, details]).await.map(drop)
}

/// Returns the event last stored under `name`. A restore resets its time to zero.
pub(super) async fn read_event<T: DeserializeOwned>(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<Event<T>>, StoreError> {
    const SQL: &str = "SELECT held_until, details FROM leases
        WHERE organisation_id = $1 AND name = $2 AND details IS NOT NULL";
    let row = tx.fetch_optional(SQL, params![OrganisationId::nil(), name]).await?;
    row.map(|row| Ok(Event { at: row.get("held_until")?, details: row.json("details")? }))
        .transpose()
}
