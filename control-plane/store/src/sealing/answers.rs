//! Removes the secrets that targets chose from the results of older versions.
//!
//! A long history takes minutes, so this runs in steps. `upkeep.position` is the last series that is clean.

use super::results::RedactedSeries;
use super::texts;
use crate::{Dialect, StoreError, Tx, params};
use hyperverge_protocol::redaction::redact_message;

const NAME: &str = "redact_answers";
/// A step reads this many series, or fewer if it has found this many rows to change.
const SERIES: i64 = 50;
const CHANGES: usize = 500;

/// What one step changes. Nothing may pack results between its read and its write.
#[derive(Debug)]
pub struct RedactionStep {
    is_first: bool,
    series: Vec<RedactedSeries>,
    /// `None` after the last series.
    position: Option<i64>,
}

impl RedactionStep {
    /// `None` if all results are clean.
    pub async fn read(tx: &mut Tx) -> Result<Option<Self>, StoreError> {
        const POSITION: &str = "SELECT position FROM upkeep WHERE name = $1";
        const NEXT: &str = "SELECT id FROM series WHERE id > $1 ORDER BY id LIMIT $2";
        let Some(row) = tx.fetch_optional(POSITION, params![NAME]).await? else { return Ok(None) };
        let after: i64 = row.get("position")?;
        let mut step = Self { is_first: after == 0, series: Vec::new(), position: None };
        for id in tx.fetch_as(NEXT, params![after, SERIES], |row| row.get("id")).await? {
            step.series.push(RedactedSeries::read(tx, id, redact_message).await?);
            step.position = Some(id);
            if step.series.iter().map(RedactedSeries::len).sum::<usize>() >= CHANGES {
                break;
            }
        }
        Ok(Some(step))
    }

    /// Returns whether more steps follow.
    pub async fn write(self, tx: &mut Tx) -> Result<bool, StoreError> {
        const MOVE: &str = "UPDATE upkeep SET position = $2 WHERE name = $1";
        const END: &str = "DELETE FROM upkeep WHERE name = $1";
        const OVERWRITE: &str = "INSERT INTO upkeep (name, position) VALUES ('overwrite_unused', 0)
            ON CONFLICT (name) DO UPDATE SET position = 0";
        if self.is_first {
            texts::messages(tx, redact_message).await?;
        }
        for series in self.series {
            series.write(tx).await?;
        }
        if let Some(position) = self.position {
            return tx.execute(MOVE, params![NAME, position]).await.map(|_| true);
        }
        tx.execute(END, params![NAME]).await?;
        if tx.dialect() == Dialect::Sqlite {
            tx.execute(OVERWRITE, params![]).await?;
        }
        Ok(false)
    }
}
