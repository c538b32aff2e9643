//! Silences and maintenance windows.
//!
//! A row that has ended stays until the results of its time are deleted, because [`active`] also
//! reads the past.

use super::{Record, Row, StoreError, Table, Tx, Value, json_text};
use crate::limits;
use crate::params;
use hyperverge_control_core::notification::repeat::Repeats;
use hyperverge_control_core::notification::suppression::Suppression;
use std::ops::Range;
use uuid::Uuid;

/// A stored silence or maintenance window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSuppression {
    /// Its first occurrence, if it repeats.
    pub suppression: Suppression,
    pub repeats: Option<Repeats>,
    /// Starts at 1. It is also the ETag.
    pub revision: i64,
    pub created_by: Uuid,
    pub created_at: i64,
}

impl StoredSuppression {
    /// When its last occurrence is over, ms.
    pub fn over_at(&self) -> i64 {
        self.repeats.as_ref().map_or(self.suppression.ends_at, |repeats| repeats.until)
    }

    /// Ends it for good at `at`.
    pub fn end(&mut self, at: i64) {
        match &mut self.repeats {
            Some(repeats) => repeats.until = at,
            None => self.suppression.ends_at = at,
        }
    }

    /// Its occurrences within `range`, in order.
    pub fn times(&self, range: &Range<i64>) -> Vec<Range<i64>> {
        let first = self.suppression.starts_at..self.suppression.ends_at;
        match &self.repeats {
            Some(repeats) => repeats.times(&first, range),
            None => Vec::from([first]),
        }
    }

    /// A suppression for each occurrence.
    fn each(self, range: &Range<i64>) -> Vec<Suppression> {
        let each = |time: Range<i64>| Suppression {
            starts_at: time.start,
            ends_at: time.end,
            ..self.suppression.clone()
        };
        self.times(range).into_iter().map(each).collect()
    }
}

macro_rules! select {
    ($($which:literal),+) => {
        concat!(
            "SELECT kind, id, matchers, starts_at, ends_at, first_ends_at, repeats, text, revision,
                created_by, created_at
            FROM suppressions WHERE organisation_id = $1 AND ",
            $($which),+
        )
    };
}

/// The statements for one kind, as if it had its own table.
macro_rules! table {
    ($kind:literal) => {
        Table {
            get: select!("id = $2 AND kind = '", $kind, "'"),
            lock: select!("id = $2 AND kind = '", $kind, "' FOR UPDATE"),
            // `$4` is true for those that are active at the time `$5`, and false for the others.
            list: select!(
                "kind = '",
                $kind,
                "' AND id < $2 AND ($4 IS NULL OR $4 = (starts_at <= $5 AND ends_at > $5))
                ORDER BY id DESC LIMIT $3"
            ),
            newest_first: true,
            count: concat!(
                "SELECT COUNT(*) AS found FROM suppressions
                WHERE organisation_id = $1 AND ends_at > $2 AND kind = '",
                $kind,
                "'"
            ),
            insert: "INSERT INTO suppressions (organisation_id, id, kind, text, matchers, starts_at,
                    ends_at, first_ends_at, repeats, revision, created_by, created_at)
                VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)",
            update: "UPDATE suppressions SET kind = $3, text = $4, matchers = $5, starts_at = $6,
                    ends_at = $7, first_ends_at = $8, repeats = $9, revision = $10, created_by = $11,
                    created_at = $12
                WHERE organisation_id = $1 AND id = $2",
            read,
        }
    };
}

pub const SILENCES: Table<StoredSuppression> = table!("silence");
pub const MAINTENANCE_WINDOWS: Table<StoredSuppression> = table!("maintenance");

/// Every suppression that is active at the time `at`.
pub async fn active(
    tx: &mut Tx,
    organisation: Uuid,
    at: i64,
) -> Result<Vec<Suppression>, StoreError> {
    const SQL: &str = select!("starts_at <= $2 AND ends_at > $2 ORDER BY id LIMIT $3");
    let limit = limits::SILENCES + limits::MAINTENANCE_WINDOWS;
    each(tx, SQL, params![organisation, at, limit], &(at..at + 1)).await
}

/// The maintenance windows within `range`, once for each occurrence.
pub async fn maintenance(
    tx: &mut Tx,
    organisation: Uuid,
    range: &Range<i64>,
) -> Result<Vec<Suppression>, StoreError> {
    const SQL: &str = select!(
        "kind = 'maintenance' AND starts_at < $3 AND ends_at > $2 ORDER BY starts_at, id LIMIT $4"
    );
    let values = params![organisation, range.start, range.end, limits::PAST_MAINTENANCE_WINDOWS];
    each(tx, SQL, values, range).await
}

async fn each(
    tx: &mut Tx,
    sql: &'static str,
    values: Vec<Value>,
    range: &Range<i64>,
) -> Result<Vec<Suppression>, StoreError> {
    let mut found = Vec::new();
    for row in &tx.fetch_all(sql, values).await? {
        found.extend(read(row)?.each(range));
    }
    Ok(found)
}

fn read(row: &Row) -> Result<StoredSuppression, StoreError> {
    let over_at: i64 = row.get("ends_at")?;
    let repeats = match row.get::<Option<String>>("repeats")? {
        Some(_) => Some(Repeats { until: over_at, ..row.json("repeats")? }),
        None => None,
    };
    Ok(StoredSuppression {
        suppression: Suppression {
            id: row.get("id")?,
            kind: row.word("kind")?,
            text: row.get("text")?,
            matchers: row.json("matchers")?,
            starts_at: row.get("starts_at")?,
            ends_at: row.get::<Option<i64>>("first_ends_at")?.unwrap_or(over_at),
        },
        repeats,
        revision: row.get("revision")?,
        created_by: row.get("created_by")?,
        created_at: row.get("created_at")?,
    })
}

impl Record for StoredSuppression {
    fn id(&self) -> Uuid {
        self.suppression.id
    }

    fn revision(&self) -> i64 {
        self.revision
    }

    fn revise(&mut self, _: i64) {
        self.revision += 1;
    }

    fn values(&self) -> Result<Vec<Value>, StoreError> {
        let Suppression { id, kind, text, matchers, starts_at, ends_at } = &self.suppression;
        let matchers = json_text("matchers", matchers)?;
        let repeats = self.repeats.as_ref().map(|one| json_text("repeats", one)).transpose()?;
        let first_ends_at = self.repeats.as_ref().map(|_| *ends_at);
        Ok(params![
            id,
            kind.as_str(),
            text,
            matchers,
            *starts_at,
            self.over_at(),
            first_ends_at,
            repeats,
            self.revision,
            self.created_by,
            self.created_at
        ])
    }
}
