//! Stores each series' response time baseline, and schedules baseline updates.

use crate::series::Series;
use crate::{Row, StoreError, Tx, damage, encode_json_bytes, encode_json_rows, params};
use hyperverge_control_core::differences::BaselineDelay;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::latency::{
    Band, Baseline, Detector, DetectorConfig, ObservedCertificate,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::Kind;
use prost::Message;
use serde::Deserialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// Sentinel update time used while baseline learning is disabled. The series becomes due once
/// learning is enabled.
pub const DUE_WHEN_LEARNING_ENABLED: Timestamp = Timestamp::from_millis(-1);

/// A series whose baseline is due for an update.
#[derive(Debug)]
pub struct DueSeries {
    pub series: Series,
    pub baseline: Baseline,
    pub detector_config: DetectorConfig,
    /// The revision in which the monitor's target last changed, or `None` if the monitor is paused,
    /// deleted or no longer runs in this region.
    pub target_revision: Option<i64>,
}

#[derive(Deserialize)]
struct Schedule {
    #[serde(default)]
    kind: Kind,
    interval: Span,
    regions: Vec<String>,
}

/// Requests a baseline update for the given series, without locking any row that the latency task
/// writes.
pub async fn request_update(tx: &mut Tx, series_ids: BTreeSet<i64>) -> Result<(), StoreError> {
    if series_ids.is_empty() {
        return Ok(());
    }
    let sql = crate::with_rows_sql!(tx, "$1", [series bigint],
        "INSERT INTO unusual_series (series) SELECT series FROM listed WHERE TRUE
        ON CONFLICT DO NOTHING");
    tx.execute(sql, params![series_ids_to_json(series_ids)]).await.map(drop)
}

/// Returns up to `limit` series with a requested update, plus up to `limit` series with a scheduled
/// update. The requests are consumed.
pub async fn take_due(
    tx: &mut Tx,
    is_learning: bool,
    now: Timestamp,
    limit: i64,
) -> Result<BTreeSet<i64>, StoreError> {
    const TAKE_REQUESTED: &str = "DELETE FROM unusual_series
        WHERE series IN (SELECT series FROM unusual_series LIMIT $1) RETURNING series";
    const SELECT_DUE: &str = "SELECT series FROM bands WHERE visit_at BETWEEN $1 AND $2
        ORDER BY visit_at LIMIT $3";

    let (min_due_at, max_due_at) = if is_learning {
        (DUE_WHEN_LEARNING_ENABLED, now)
    } else {
        (Timestamp::UNIX_EPOCH, Timestamp::MAX)
    };
    let mut rows = tx.fetch_all(TAKE_REQUESTED, params![limit]).await?;
    rows.extend(tx.fetch_all(SELECT_DUE, params![min_due_at, max_due_at, limit]).await?);
    rows.iter().map(|row| row.get("series")).collect()
}

/// Loads the baseline and monitor settings for each of the given series.
pub async fn load(tx: &mut Tx, series_ids: BTreeSet<i64>) -> Result<Vec<DueSeries>, StoreError> {
    let sql = crate::with_rows_sql!(tx, "$1", [series bigint],
        "SELECT b.series, b.read_until_us, b.target_revision, b.certificate_expires_s,
            b.certificate_since, s.organisation_id, s.monitor_id, s.region_id, d.body, m.open_spec,
            m.target_revision AS present_target, r.name AS region
        FROM listed l CROSS JOIN bands b JOIN series s ON s.id = b.series
            LEFT JOIN regions r ON r.organisation_id = s.organisation_id AND r.id = s.region_id
            LEFT JOIN detectors d ON d.series = b.series
            LEFT JOIN monitors m ON m.organisation_id = s.organisation_id AND m.id = s.monitor_id
                AND m.enabled
        WHERE b.series = l.series");

    let parse_row = |row: &Row| {
        // Treat a monitor as paused if only a newer release can parse its specification.
        let schedule: Option<Schedule> = row.json_or_report("open_spec")?;
        let region = row.get::<Option<String>>("region")?.unwrap_or_default();
        let schedule =
            schedule.filter(|spec| spec.regions.iter().any(|name| name == "*" || *name == region));
        let (kind, interval) = schedule
            .as_ref()
            .map(|spec| (spec.kind, spec.interval.as_millis()))
            .unwrap_or_default();

        Ok(DueSeries {
            series: crate::from_row!(row => Series {
                get: organisation_id, monitor_id, region_id;
                .. id: row.get("series")?, region: String::new(),
            }),
            baseline: crate::from_row!(row => Baseline {
                get: read_until_us, target_revision;
                .. detector: detector_from_row(row)?, certificate: certificate_from_row(row)?,
            }),
            detector_config: DetectorConfig::new(
                kind,
                TimeDelta::from_millis(interval.cast_signed()),
            ),
            target_revision: schedule.and(row.get::<Option<i64>>("present_target")?),
        })
    };

    tx.fetch_as(sql, params![series_ids_to_json(series_ids)], parse_row).await
}

/// Stores `(series ID, baseline, next update time)` entries, skipping series that no longer exist.
pub async fn save(tx: &mut Tx, updates: &[(i64, &Baseline, Timestamp)]) -> Result<(), StoreError> {
    let update_baselines = crate::with_rows_sql!(tx, "$1", [series bigint, visit_at bigint, read_until_us bigint,
            target_revision bigint, limit_us bigint, expires_s bigint, since bigint,
            delay_us bigint, delay_since bigint],
        "UPDATE bands SET visit_at = l.visit_at, read_until_us = l.read_until_us,
            target_revision = l.target_revision, limit_us = l.limit_us,
            certificate_expires_s = l.expires_s, certificate_since = l.since,
            delay_us = l.delay_us, delay_since = l.delay_since
        FROM listed l WHERE bands.series = l.series",
        hint "bands.series IN (SELECT series FROM listed)");
    let upsert_detectors = crate::with_rows_sql!(tx, "$1", [series bigint, body bytea],
        "INSERT INTO detectors (series, body) SELECT l.series, l.body FROM listed l CROSS JOIN bands b
        WHERE b.series = l.series ON CONFLICT (series) DO UPDATE SET body = excluded.body");

    let rows = encode_json_rows(updates.iter().map(|(series, baseline, next_update_at)| {
        let (expires_s, since) =
            baseline.certificate.map(|cert| (cert.expires_s, cert.since)).unzip();
        let delay = BaselineDelay::from_detector(&baseline.detector);
        json!({
            "series": series, "visit_at": next_update_at, "read_until_us": baseline.read_until_us,
            "target_revision": baseline.target_revision, "expires_s": expires_s, "since": since,
            "limit_us": baseline.detector.band().map(|band| band.limit),
            "delay_us": delay.map(|baseline| baseline.delay),
            "delay_since": delay.map(|baseline| baseline.since),
        })
    }));
    tx.execute(update_baselines, params![rows]).await?;

    let rows = encode_json_rows(updates.iter().map(|(series, baseline, _)| {
        json!({ "series": series, "body": encode_json_bytes(baseline.detector.encode_to_vec()) })
    }));
    tx.execute(upsert_detectors, params![rows]).await.map(drop)
}

/// Deletes the baseline of a deleted series.
pub async fn delete(tx: &mut Tx, series_id: i64) -> Result<(), StoreError> {
    tx.execute("DELETE FROM bands WHERE series = $1", params![series_id]).await?;
    tx.execute("DELETE FROM detectors WHERE series = $1", params![series_id]).await.map(drop)
}

/// Returns the normal response time range for each monitor's current target, keyed by series ID.
pub async fn load_for_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<i64, Band>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT s.id, d.body
        FROM monitors m JOIN series s ON s.organisation_id = m.organisation_id AND s.monitor_id = m.id
            JOIN bands b ON b.series = s.id AND b.target_revision = m.target_revision
            JOIN detectors d ON d.series = s.id
        WHERE m.organisation_id = $1 AND m.id ", uuids "$2", "");

    let mut baselines_by_series = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, monitor_ids]).await? {
        let id: i64 = row.get("id")?;
        baselines_by_series.extend(detector_from_row(row)?.band().map(|band| (id, band.clone())));
    }
    Ok(baselines_by_series)
}

/// Decodes the stored detector. If that fails, returns an empty detector so that the baseline is
/// relearned.
fn detector_from_row(row: &Row) -> Result<Detector, StoreError> {
    let body: Option<Vec<u8>> = row.get("body")?;
    Ok(body.and_then(|body| damage::decode("body", &body)).unwrap_or_default())
}

pub(super) fn certificate_from_row(row: &Row) -> Result<Option<ObservedCertificate>, StoreError> {
    let expires_s: Option<i64> = row.get("certificate_expires_s")?;
    let columns = expires_s.zip(row.get::<Option<Timestamp>>("certificate_since")?);
    Ok(columns.map(|(expires_s, since)| ObservedCertificate { expires_s, since }))
}

fn series_ids_to_json(series: BTreeSet<i64>) -> String {
    encode_json_rows(series.into_iter().map(|series| json!({ "series": series })))
}
