//! Tracks monitors whose certificates expire soon, and loads the certificates from their latest
//! checks.

use super::history::decode_outcome;
use super::{Row, StoreError, Tx};
use crate::{damage, params, results};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::certificate::{Certificate, TRACKING_WINDOW, WarningState};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Outcome;
use hyperverge_protocol::wire::Details;
use std::collections::{BTreeMap, BTreeSet};

/// An `(organisation ID, monitor ID)` pair.
pub type MonitorKey = (OrganisationId, MonitorId);
/// The certificate observed in each region, keyed by region name.
pub type CertificatesByRegion = BTreeMap<String, Option<Certificate>>;

/// Starts tracking each monitor that has a result with a certificate close to expiry.
pub async fn track_expiring(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    results: &[NewResult],
    now: Timestamp,
) -> Result<(), StoreError> {
    let expiring_results = results.iter().filter(|row| {
        earliest_certificate(row.outcome, row.certificate_expires_s, row.details.as_deref())
            .is_some_and(|certificate| certificate.expires_at <= now + TRACKING_WINDOW)
    });
    let ids: BTreeSet<MonitorId> = expiring_results.map(|row| row.monitor_id).collect();
    if ids.is_empty() {
        return Ok(());
    }

    let sql = crate::in_list_sql!(tx, "INSERT INTO expiring_certificates (organisation_id, monitor_id)
        SELECT organisation_id, id FROM monitors WHERE organisation_id = $1 AND id ", uuids "$2",
        " ORDER BY id ON CONFLICT DO NOTHING");
    tx.execute(sql, params![organisation_id, Vec::from_iter(ids)]).await.map(drop)
}

/// Returns up to `limit` monitors whose certificates expire soon, starting after `after_key`.
pub async fn list_tracked(
    tx: &mut Tx,
    after_key: MonitorKey,
    limit: i64,
) -> Result<Vec<MonitorKey>, StoreError> {
    const SQL: &str = "SELECT organisation_id, monitor_id FROM expiring_certificates
        WHERE (organisation_id, monitor_id) > ($1, $2) ORDER BY organisation_id, monitor_id LIMIT $3";
    tx.fetch_as(SQL, params![after_key.0, after_key.1, limit], |row| {
        Ok((row.get("organisation_id")?, row.get("monitor_id")?))
    })
    .await
}

/// Returns the expiry warnings already issued, keyed by monitor ID.
pub async fn load_warnings(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, WarningState>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT * FROM expiring_certificates
        WHERE organisation_id = $1 AND monitor_id ", uuids "$2", "");
    let parse_row = |row: &Row| {
        let warnings =
            WarningState { expires_at: row.get("expires_at")?, count: row.get("warnings")? };
        Ok((row.get("monitor_id")?, warnings))
    };
    tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?.iter().map(parse_row).collect()
}

/// Stores a monitor's expiry warnings, or stops tracking the monitor if `warnings` is `None`.
pub async fn set_warnings(
    tx: &mut Tx,
    (organisation_id, monitor_id): MonitorKey,
    warnings: Option<WarningState>,
) -> Result<(), StoreError> {
    const UPDATE: &str = "UPDATE expiring_certificates SET expires_at = $3, warnings = $4
        WHERE organisation_id = $1 AND monitor_id = $2";
    const DELETE: &str =
        "DELETE FROM expiring_certificates WHERE organisation_id = $1 AND monitor_id = $2";

    let mut values = params![organisation_id, monitor_id];
    values.extend(warnings.into_iter().flat_map(|state| params![state.expires_at, state.count]));
    tx.execute(if warnings.is_some() { UPDATE } else { DELETE }, values).await.map(drop)
}

/// Returns the earliest-expiring certificate from each region's last three checks, keyed by monitor
/// ID.
///
/// Several checks are used because servers behind one host name may present different certificates.
/// `is_relevant` can leave out a check, given its certificate and when it was due.
pub async fn load_observed_certificates(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
    is_relevant: impl Fn(MonitorId, &Certificate, Timestamp) -> bool,
) -> Result<BTreeMap<MonitorId, CertificatesByRegion>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT s.monitor_id, g.name AS region, c.outcome,
            c.certificate_expires_s, c.details, c.due_us / 1000 AS due_at
        FROM assignments a
            JOIN regions g ON g.organisation_id = a.organisation_id AND g.id = a.region_id
            JOIN series s ON s.organisation_id = a.organisation_id
                AND s.monitor_id = a.monitor_id AND s.region_id = a.region_id
            JOIN checks c ON c.series = s.id AND c.revision BETWEEN COALESCE(a.check_revision, a.revision) AND a.revision
                AND c.due_us >= COALESCE((SELECT n.due_us FROM checks n WHERE n.series = s.id
                    AND n.due_us <= $3 ORDER BY n.due_us DESC LIMIT 1 OFFSET 2), 0) AND c.due_us <= $3
        WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND a.monitor_id ", uuids "$2", "");

    let mut certificates_by_monitor: BTreeMap<MonitorId, CertificatesByRegion> = BTreeMap::new();
    let until = results::max_due_time(tx).await?;
    for row in &tx.fetch_all(sql, params![organisation_id, monitor_ids, until]).await? {
        let details = row.get::<Option<Vec<u8>>>("details")?;
        let outcome = row.get("outcome")?;
        let certificate =
            earliest_certificate(outcome, row.get("certificate_expires_s")?, details.as_deref());
        if let Some(certificate) = &certificate
            && !is_relevant(row.get("monitor_id")?, certificate, row.get("due_at")?)
        {
            continue;
        }
        if certificate.is_some() || has_passed(outcome) {
            let regions = certificates_by_monitor.entry(row.get("monitor_id")?).or_default();
            let earliest_expiring = regions.entry(row.get("region")?).or_default();
            *earliest_expiring = earliest_expiring.take().into_iter().chain(certificate).min();
        }
    }
    Ok(certificates_by_monitor)
}

fn has_passed(outcome: i64) -> bool {
    matches!(decode_outcome(outcome), Outcome::Ok | Outcome::Degraded)
}

/// Returns the first certificate to expire among those that a check needed.
fn earliest_certificate(
    outcome: i64,
    leaf_expires_s: Option<i64>,
    details: Option<&[u8]>,
) -> Option<Certificate> {
    let leaf_expires_s = leaf_expires_s?;
    let tls = details.and_then(|bytes| damage::decode::<Details>("details", bytes)?.tls);
    let tls = tls.unwrap_or_default();
    let is_intermediate = (1..leaf_expires_s).contains(&tls.chain_expires_s);
    let expires_s = if is_intermediate { tls.chain_expires_s } else { leaf_expires_s };
    let lifetime = TimeDelta::from_millis(tls.lifetime_s.saturating_mul(1_000));
    let to_time = |secs: i64| Timestamp::from_millis(secs.saturating_mul(1_000));
    Some(Certificate {
        expires_at: to_time(expires_s),
        lifetime: lifetime.is_positive().then_some(lifetime),
        is_intermediate,
        host: tls.host,
        other_hosts: tls
            .other_hosts
            .into_iter()
            .map(|(host, secs)| (host, to_time(secs)))
            .collect(),
        has_check_failed: !has_passed(outcome),
    })
}
