//! Finds the certificates and domain registrations that expire soon.

use super::results::{latest_checks_sql, max_due_time};
use super::{Row, StoreError, Tx};
use crate::bulk_reads::deserialize_nullable_bytes;
use crate::{damage, fetch_bulk_by_monitor, from_row, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::certificate::{expiries_by_host, target_host};
use hyperverge_control_core::time::Timestamp;
use hyperverge_protocol::date::parse_rfc3339;
use hyperverge_protocol::outcome::{Details, TlsFacts};
use hyperverge_protocol::probes::{FactValue, domain};
use hyperverge_protocol::wire;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The earliest expiry that any of an enabled monitor's regions observes on one host.
#[derive(Debug, Clone)]
pub struct MonitorExpiry {
    pub id: MonitorId,
    pub name: String,
    pub host: String,
    pub expires_at: Timestamp,
}

/// Returns the certificates that expire by `until`, for each monitor and each host that it checks.
pub async fn list_certificates(
    tx: &mut Tx,
    organisation: OrganisationId,
    until: Timestamp,
) -> Result<Vec<MonitorExpiry>, StoreError> {
    // A baseline keeps its certificate while the target is down, but only the last one that it saw.
    // Warnings also cover a host whose servers present different certificates.
    // An offline region's certificate is outdated if another region has since seen a renewal.
    const SQL: &str = "WITH seen AS (
            SELECT s.monitor_id, b.certificate_expires_s * 1000 AS expires_at, b.target_revision,
                EXISTS (SELECT 1 FROM series t CROSS JOIN bands n
                    WHERE t.organisation_id = $1 AND t.monitor_id = s.monitor_id AND n.series = t.id
                        AND n.certificate_expires_s > b.certificate_expires_s
                        AND n.certificate_since * 1000 > COALESCE(
                            (SELECT MAX(due_us) FROM checks WHERE series = s.id AND due_us <= $4), b.read_until_us)
                ) AS is_outdated
            FROM bands b CROSS JOIN series s
            WHERE b.certificate_expires_s <= $3 AND s.id = b.series AND s.organisation_id = $1
                AND EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = $1
                    AND a.monitor_id = s.monitor_id AND a.region_id = s.region_id
                    AND a.ended_at IS NULL)
        )
        SELECT m.id, m.name, m.open_spec, MIN(o.expires_at) AS expires_at
        FROM (
            SELECT monitor_id, expires_at, target_revision FROM seen WHERE NOT is_outdated
            UNION ALL SELECT monitor_id, expires_at, NULL FROM expiring_certificates
            WHERE organisation_id = $1 AND warnings > 0 AND expires_at <= $2
                AND (monitor_id, expires_at) NOT IN
                    (SELECT monitor_id, expires_at FROM seen WHERE is_outdated)
        ) o CROSS JOIN monitors m
        WHERE m.organisation_id = $1 AND m.id = o.monitor_id AND m.enabled
            AND COALESCE(o.target_revision, m.target_revision) = m.target_revision
        GROUP BY m.organisation_id, m.id";
    let parse_row = |row: &Row| {
        let host = host_in_spec(&row.get::<String>("open_spec")?);
        Ok(from_row!(row => MonitorExpiry { get: id, name, expires_at; .. host: host, }))
    };
    let values = params![organisation, until, until.as_secs(), max_due_time(tx).await?];
    let monitors: Vec<MonitorExpiry> = tx.fetch_as(SQL, values, parse_row).await?;
    let ids = monitors.iter().map(|monitor| monitor.id).collect();
    let mut handshakes = load_handshakes(tx, organisation, ids).await?;

    let mut expiries = Vec::new();
    for monitor in monitors {
        let handshakes = handshakes.remove(&monitor.id).unwrap_or_default();
        let mut by_host = expiries_by_host(monitor.expires_at, handshakes);
        if by_host.is_empty() {
            by_host.insert(monitor.host.clone(), monitor.expires_at);
        }
        for (host, expires_at) in by_host.into_iter().filter(|(_, at)| *at <= until) {
            expiries.push(MonitorExpiry { host, expires_at, ..monitor.clone() });
        }
    }
    Ok(expiries)
}

/// Returns the latest TLS handshake in each region that checks the monitors, and that of the latest
/// passing check, because a failed check may not reach every host.
async fn load_handshakes(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, Vec<TlsFacts>>, StoreError> {
    #[derive(Deserialize)]
    struct CheckRow {
        #[serde(rename = "due_us")]
        _due: i64,
        #[serde(deserialize_with = "deserialize_nullable_bytes")]
        details: Option<Vec<u8>>,
        id: MonitorId,
    }

    macro_rules! select {
        ($filter:literal) => {
            latest_checks_sql!(
                tx,
                "c.due_us",
                bytes["c.details"],
                uuids["s.monitor_id"],
                "series s CROSS JOIN monitors m",
                $filter,
                "s.organisation_id = $1 AND m.organisation_id = $1 AND m.id = s.monitor_id
                    AND EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = $1
                        AND a.monitor_id = s.monitor_id AND a.region_id = s.region_id
                        AND a.ended_at IS NULL)"
            )
        };
    }

    let latest = select!("+revision >= m.target_revision AND certificate_expires_s IS NOT NULL");
    // Outcomes 1 and 2 are `ok` and `degraded`.
    let latest_passed = select!("+revision >= m.target_revision AND +outcome IN (1, 2)");
    let until = max_due_time(tx).await?;

    let mut handshakes: BTreeMap<MonitorId, Vec<TlsFacts>> = BTreeMap::new();
    for sql in [latest, latest_passed] {
        let values = params![organisation, until];
        let rows: Vec<CheckRow> = fetch_bulk_by_monitor(tx, sql, values, ids.clone()).await?;
        for CheckRow { details, id, .. } in rows {
            handshakes.entry(id).or_default().extend(decode_details(details).tls);
        }
    }
    Ok(handshakes)
}

/// Returns the domain monitors whose registrations expire by `until`.
pub async fn list_domains(
    tx: &mut Tx,
    organisation: OrganisationId,
    until: Timestamp,
) -> Result<Vec<MonitorExpiry>, StoreError> {
    #[derive(Deserialize)]
    struct CheckRow {
        name: String,
        spec: String,
        #[serde(deserialize_with = "deserialize_nullable_bytes")]
        details: Option<Vec<u8>>,
        id: MonitorId,
    }

    // The pattern avoids parsing every specification. Any other match has no expiry date.
    const SELECT_MONITORS: &str = r#"SELECT id FROM monitors
        WHERE organisation_id = $1 AND enabled AND open_spec LIKE '%"kind":"domain"%'"#;
    // Only read checks in which the registry responded: ok (1), degraded (2) or these failures.
    let select_checks = latest_checks_sql!(
        tx,
        "m.name, m.open_spec",
        bytes["c.details"],
        uuids["s.monitor_id"],
        "series s CROSS JOIN monitors m",
        "+revision >= m.target_revision
            AND (outcome IN (1, 2) OR reason IN ('domain_ends', 'domain_suspended', 'assertion'))",
        "s.organisation_id = $1 AND m.organisation_id = $1 AND m.id = s.monitor_id
            AND EXISTS (SELECT 1 FROM assignments a WHERE a.organisation_id = $1
                AND a.monitor_id = s.monitor_id AND a.region_id = s.region_id
                AND a.ended_at IS NULL)"
    );

    let ids = tx.fetch_as(SELECT_MONITORS, params![organisation], |row| row.get("id")).await?;
    let values = params![organisation, max_due_time(tx).await?];
    let rows: Vec<CheckRow> = fetch_bulk_by_monitor(tx, select_checks, values, ids).await?;

    let mut monitors: BTreeMap<MonitorId, MonitorExpiry> = BTreeMap::new();
    for CheckRow { name, spec, details, id } in rows {
        let expiry = domain_expiry(&decode_details(details));
        if let Some(expires_at) = expiry.filter(|at| *at <= until) {
            let host = host_in_spec(&spec);
            let monitor =
                monitors.entry(id).or_insert(MonitorExpiry { id, name, host, expires_at });
            monitor.expires_at = monitor.expires_at.min(expires_at);
        }
    }
    Ok(monitors.into_values().collect())
}

/// Returns the host of a specification's target. The `host` column can be a proxy instead.
fn host_in_spec(spec_json: &str) -> String {
    #[derive(Default, Deserialize)]
    struct Spec {
        target: String,
    }

    target_host(&serde_json::from_str::<Spec>(spec_json).unwrap_or_default().target)
}

fn decode_details(bytes: Option<Vec<u8>>) -> Details {
    let details = bytes.and_then(|bytes| damage::decode::<wire::Details>("details", &bytes));
    Details::from_wire(&details.unwrap_or_default())
}

fn domain_expiry(details: &Details) -> Option<Timestamp> {
    let FactValue::Text(date) = details.facts.get(&domain::EXPIRES)? else { return None };
    parse_rfc3339(date).map(Timestamp::from_millis)
}
