//! Redacts the messages and body samples of stored results, in both rows and segments.

use crate::{StoreError, Tx, damage, params};
use hyperverge_control_core::secrets::redact_cut_message;
use hyperverge_control_core::series::DaySegment;
use hyperverge_protocol::redaction::redact_sample;

/// A function that returns a redacted message, or `None` if the message contains no secrets.
pub(super) type RedactFn = fn(&str) -> Option<String>;

/// Redacted rows and segments for one series, ready to be written.
#[derive(Debug, Default)]
pub(super) struct RedactedSeries {
    series: i64,
    rows: Vec<RedactedRow>,
    days: Vec<(i64, Vec<u8>)>,
}

#[derive(Debug)]
struct RedactedRow {
    /// The check's due time, revision and confirmation index.
    key: [i64; 3],
    message: Option<String>,
    sample: Option<Vec<u8>>,
}

/// Redacts the results of every monitor that has ever been a flow or used login credentials.
pub(super) async fn redact_results(tx: &mut Tx) -> Result<u64, StoreError> {
    const SELECT_SERIES: &str = r#"SELECT id FROM series WHERE (organisation_id, monitor_id) IN
        (SELECT organisation_id, monitor_id FROM monitor_revisions
            WHERE open_spec LIKE '%"kind":"flow"%' OR open_spec LIKE '%"login":%"password":%')"#;
    let mut changed_rows = 0;
    for series in tx.fetch_all(SELECT_SERIES, params![]).await? {
        let redacted_series =
            RedactedSeries::read(tx, series.get("id")?, redact_cut_message).await?;
        changed_rows += redacted_series.write(tx).await?;
    }
    Ok(changed_rows)
}

impl RedactedSeries {
    /// Reads and redacts a series' results. Corrupt segments are skipped so that they don't block
    /// the rest.
    pub(super) async fn read(
        tx: &mut Tx,
        series: i64,
        redact: RedactFn,
    ) -> Result<Self, StoreError> {
        const SELECT_CHECKS: &str =
            "SELECT due_us, revision, burst_index, message, sample FROM checks
            WHERE series = $1 AND message IS NOT NULL";
        const SELECT_SEGMENTS: &str = "SELECT day, body FROM segments WHERE series = $1";

        let mut redacted_series = Self { series, ..Self::default() };
        for row in tx.fetch_all(SELECT_CHECKS, params![series]).await? {
            let message = redact(&row.get::<String>("message")?);
            let sample = row.get::<Option<Vec<u8>>>("sample")?.as_deref().and_then(redact_sample);
            if message.is_some() || sample.is_some() {
                let key = [row.get("due_us")?, row.get("revision")?, row.get("burst_index")?];
                redacted_series.rows.push(RedactedRow { key, message, sample });
            }
        }

        for row in tx.fetch_all(SELECT_SEGMENTS, params![series]).await? {
            let segment = DaySegment::unpack(&row.get::<Vec<u8>>("body")?)
                .inspect_err(|error| damage::report("body", None, error));
            let Ok(mut segment) = segment else { continue };
            if segment.rewrite_text_fields(redact, redact_sample) {
                redacted_series.days.push((row.get("day")?, segment.pack()));
            }
        }
        Ok(redacted_series)
    }

    pub(super) fn len(&self) -> usize {
        self.rows.len() + self.days.len()
    }

    /// Writes the redacted data and returns the number of rows changed.
    pub(super) async fn write(self, tx: &mut Tx) -> Result<u64, StoreError> {
        const UPDATE_CHECK: &str =
            "UPDATE checks SET message = COALESCE($5, message), sample = COALESCE($6, sample)
            WHERE series = $1 AND due_us = $2 AND revision = $3 AND burst_index = $4";
        const UPDATE_SEGMENT: &str = "UPDATE segments SET body = $3 WHERE series = $1 AND day = $2";

        let mut changed_rows = 0;
        for RedactedRow { key: [due_us, revision, index], message, sample } in self.rows {
            let values = params![self.series, due_us, revision, index, message, sample];
            changed_rows += tx.execute(UPDATE_CHECK, values).await?;
        }
        for (day, body) in self.days {
            changed_rows += tx.execute(UPDATE_SEGMENT, params![self.series, day, body]).await?;
        }
        Ok(changed_rows)
    }
}
