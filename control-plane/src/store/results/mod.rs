//! Step 4: results, one for each check, and missed slots.
//!
//! | table | has |
//! |---|---|
//! | `checks` | recent results, and always the newest of each series |
//! | `segments` | older results, packed by day (`../segments.rs`) |
//! | `results` | what an older version stored, until it is converted (`old.rs`) |
//!
//! To read a time range, use [`mod@span`], which reads all three. If you need only the newest results,
//! read `checks`.
//!
//! The key is the time when the slot was due, so the first commit wins, and a second copy is a
//! duplicate. Thousands of rows arrive together, so each database has its own insert
//! (`sqlite/results.rs`, `postgres/results.rs`).

mod current;
mod evidence;
mod newest;
pub(in crate::store) mod old;
mod outcomes;
mod read;
mod recent;
mod search;
mod span;
mod timings;

use super::latency::bands;
use super::{StoreError, Tx, TxKind, series};
use crate::params;
use hyperverge_control_core::latency::is_unusual;
use uuid::Uuid;

pub use current::{CurrentResult, current};
pub use evidence::{Evidence, evidence};
pub use hyperverge_control_core::results::{NewMissed, NewResult, missed_word};
pub use newest::newest;
pub(crate) use old::watched;
pub use outcomes::Outcomes;
pub use read::{Filter, Position, StoredResult, page, seen};
pub(in crate::store) use recent::recent;
pub use search::{Found, search};
pub use span::{Direction, count, span};
pub use timings::timings;

/// Where a batch came from. Everything but `complete_through` is verified, and not taken from the
/// batch.
#[derive(Debug, Clone)]
pub struct Origin {
    pub organisation_id: Uuid,
    pub region_id: Uuid,
    pub agent_id: String,
    pub undated: bool,
    pub received_at: i64,
    /// The agent had reported everything up to this time, if the batch says so.
    pub complete_through: Option<i64>,
}

/// A row for the table `checks`. The databases bind its values in this order.
#[derive(Debug, Clone, Copy)]
pub(super) struct NewCheck<'a> {
    pub(super) series: i64,
    pub(super) agent: i64,
    pub(super) burst_index: i64,
    pub(super) burst_id: Option<Uuid>,
    pub(super) arrival_ms: i64,
    pub(super) behind_ms: Option<i64>,
    pub(super) row: &'a NewResult,
}

/// Stores rows. Returns how many were new; the slots of the others already had a result.
pub async fn insert(tx: &mut Tx, origin: &Origin, rows: &[NewResult]) -> Result<u64, StoreError> {
    if rows.is_empty() {
        return Ok(0);
    }
    let monitor_ids = rows.iter().map(|row| row.monitor_id).collect();
    let numbers = series::numbers(tx, origin, monitor_ids).await?;
    let unusual = rows.iter().filter_map(|row| {
        let known = numbers.series.get(&row.monitor_id)?;
        is_unusual(row, known.limit_us, known.certificate_expires_s).then_some(known.id)
    });
    bands::mark(tx, unusual.collect()).await?;
    let behind_ms = origin.complete_through.map(|through| origin.received_at - through);
    let checks = rows.iter().map(|row| {
        Ok(NewCheck {
            series: numbers.series.get(&row.monitor_id).ok_or(StoreError::Conflict)?.id,
            agent: numbers.agent,
            burst_index: match origin.undated {
                true => undated_index(row.burst_id),
                false => row.burst_index,
            },
            burst_id: (!row.burst_id.is_nil()).then_some(row.burst_id),
            arrival_ms: origin.received_at - row.due_us.div_euclid(1_000),
            behind_ms,
            row,
        })
    });
    let checks: Vec<NewCheck<'_>> = checks.collect::<Result<_, StoreError>>()?;
    match &mut tx.0 {
        TxKind::Sqlite(tx) => tx.insert_checks(&checks).await,
        TxKind::Postgres(tx) => tx.insert_checks(&checks).await,
    }
}

/// The index of checks without a date. Each boot has its own, because all of them count from 0.
fn undated_index(boot: Uuid) -> i64 {
    -1 - (boot.as_u64_pair().1 >> 1).cast_signed()
}

/// Stores ranges of missed slots. A known one stays unchanged.
pub async fn insert_missed(
    tx: &mut Tx,
    origin: &Origin,
    ranges: &[NewMissed],
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO missed_slots (organisation_id, monitor_id, region_id, revision,
            first_slot, last_slot, agent_id, reason, received_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING";
    for range in ranges {
        let values = params![
            origin.organisation_id,
            range.monitor_id,
            origin.region_id,
            range.revision,
            range.first_slot,
            range.last_slot,
            &origin.agent_id,
            range.reason,
            origin.received_at
        ];
        tx.execute(SQL, values).await?;
    }
    Ok(())
}
