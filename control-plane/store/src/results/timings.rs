//! Reads only the durations of checks that are rows. That is several times quicker than all columns.

use super::NewResult;
use crate::params;
use crate::{StoreError, Tx, gather, gathered};
use std::ops::RangeInclusive;

type Optional = Option<i64>;
type TimingRow = (i64, i64, i64, i64, Optional, Optional, Optional, Optional, Optional, Optional);

/// The scheduled checks of a series that were due in `range` (µs) and are not packed, in order.
/// Columns that neither a chart nor a band needs are empty.
pub async fn timings(
    tx: &mut Tx,
    series: i64,
    range: &RangeInclusive<i64>,
) -> Result<Vec<NewResult>, StoreError> {
    let sql = gathered!(
        tx,
        "due_us, revision, outcome, total_us, resolve_us, connect_us, tls_us, processing_us,
        transfer_us, certificate_expires_s",
        bytes [],
        uuids [],
        "FROM checks WHERE series = $1 AND due_us BETWEEN $2 AND $3 AND burst_index = 0"
    );
    let mut rows: Vec<TimingRow> =
        gather(tx, sql, params![series, *range.start(), *range.end()]).await?;
    rows.sort_unstable_by_key(|row| row.0);
    let result = |row: TimingRow| NewResult {
        due_us: row.0,
        revision: row.1,
        outcome: row.2,
        ended_us: row.3,
        resolve_us: row.4,
        connect_us: row.5,
        tls_us: row.6,
        processing_us: row.7,
        transfer_us: row.8,
        certificate_expires_s: row.9,
        ..NewResult::default()
    };
    Ok(rows.into_iter().map(result).collect())
}
