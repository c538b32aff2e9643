//! Storage for monitors and their revisions (step 1 of the pipeline).
//!
//! Creating a monitor also creates its first revision and a `monitor_states` row, which must be
//! locked to change the verdict. A revision's secrets are kept only while an agent may need them.

use super::specs::{self, EncodedSpec};
use super::{
    Row, StoreError, Tx, assignments, encode_json_bytes, encode_json_rows, encode_json_uuid,
};
use crate::{from_row, params, spec_cache};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::evaluation::is_same_check;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::secrets::redact;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::vantage::FleetMonitor;
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of recently deleted monitors to scan when looking up a name.
const MAX_DELETED_MONITORS_SCANNED: i64 = 10_000;

/// A stored monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Monitor {
    pub id: MonitorId,
    /// Revision number, starting at 1 and incremented on each change.
    pub revision: i64,
    /// The specification, with each secret replaced by a placeholder.
    pub spec: MonitorSpec,
    /// The encrypted full specification, or `None` if it contains no secrets.
    pub sealed_spec: Option<Vec<u8>>,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub verdict: String,
    /// How widespread the current failure is, or `None` if no region is failing.
    pub scope: Option<String>,
    /// Whether the monitor is up although a region's latest check failed. Only set by
    /// [`crate::states::apply_display_verdicts`].
    pub is_failing_unconfirmed: bool,
    /// The configuration source that manages this monitor as code, if any.
    pub source: Option<String>,
}

impl Monitor {
    /// Returns the specification with its secrets decrypted.
    pub fn decrypt_spec(
        &self,
        keys: &Keys,
        organisation: OrganisationId,
    ) -> Result<MonitorSpec, StoreError> {
        let Some(ciphertext) = &self.sealed_spec else { return Ok(self.spec.clone()) };
        let json = specs::decrypt(keys, organisation, self.id, "", Some(ciphertext))?;
        serde_json::from_str(&json)
            .map_err(|error| StoreError::Column { column: "sealed_spec", source: Box::new(error) })
    }
}

macro_rules! select {
    ($condition:literal) => {
        concat!(
            "SELECT m.id, m.revision, m.open_spec, m.sealed_spec, m.created_at, m.updated_at,
                s.verdict, s.scope, o.source
            FROM monitors m JOIN monitor_states s
                ON s.organisation_id = m.organisation_id AND s.monitor_id = m.id
            LEFT JOIN sources o ON o.organisation_id = m.organisation_id
                AND o.kind = 'Monitor' AND o.resource_id = m.id
            WHERE m.organisation_id = $1 AND ",
            $condition
        )
    };
}

/// A new revision of a monitor.
struct NewRevision {
    monitor_id: MonitorId,
    number: i64,
    /// The earlier revision whose check continues, if any.
    check_revision: Option<i64>,
    redacted_spec: String,
    encrypted_spec: Option<Vec<u8>>,
}

/// Stores revisions and queues their monitors for planning.
async fn add_revisions(
    tx: &mut Tx,
    organisation: OrganisationId,
    revisions: Vec<NewRevision>,
    is_deletion: bool,
    now: Timestamp,
) -> Result<(), StoreError> {
    let sql = crate::with_rows_sql!(tx, "$2",
        [id uuid, revision bigint, check_revision bigint, spec text, filled bytea],
        "INSERT INTO monitor_revisions
            (organisation_id, monitor_id, revision, check_revision, open_spec, sealed_spec, created_at, deleted)
        SELECT $1, l.id, l.revision, l.check_revision, l.spec, l.filled, $3, $4 FROM listed l");

    let monitors_to_plan: Vec<_> =
        revisions.iter().map(|revision| (revision.monitor_id, revision.number)).collect();
    let rows = revisions.into_iter().map(|revision| {
        let id = encode_json_uuid(revision.monitor_id);
        let encrypted_spec = revision.encrypted_spec.map(encode_json_bytes);
        json!({
            "id": id, "revision": revision.number, "check_revision": revision.check_revision,
            "spec": revision.redacted_spec, "filled": encrypted_spec,
        })
    });

    tx.execute(sql, params![organisation, encode_json_rows(rows), now, is_deletion]).await?;
    assignments::enqueue_for_planning(tx, organisation, &monitors_to_plan).await
}

/// Stores a new monitor. Returns [`StoreError::Conflict`] if the name is taken.
pub async fn insert(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    id: MonitorId,
    spec: &MonitorSpec,
    now: Timestamp,
) -> Result<(), StoreError> {
    insert_all(tx, keys, organisation, &[(id, spec)], now).await
}

/// Batch version of [`insert`].
pub async fn insert_all(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    monitors: &[(MonitorId, &MonitorSpec)],
    now: Timestamp,
) -> Result<(), StoreError> {
    let insert_monitors = crate::with_rows_sql!(tx, "$2", [id uuid, name text, spec text, sealed bytea, enabled boolean, host text],
        "INSERT INTO monitors (organisation_id, id, name, revision, open_spec, sealed_spec,
            enabled, host, created_at, updated_at)
        SELECT $1, l.id, l.name, 1, l.spec, l.sealed, l.enabled, l.host, $3, $3 FROM listed l");
    let insert_states = crate::with_rows_sql!(tx, "$2", [id uuid],
        "INSERT INTO monitor_states (organisation_id, monitor_id, generation, verdict, since)
        SELECT $1, l.id, 1, 'unknown', $3 FROM listed l");

    let mut rows = Vec::new();
    let mut revisions = Vec::new();
    for &(id, spec) in monitors {
        let EncodedSpec { redacted, encrypted, resolved, host } =
            specs::encode(tx, keys, organisation, id, spec).await?;
        rows.push(json!({
            "id": encode_json_uuid(id), "name": spec.name, "spec": redacted,
            "sealed": encrypted.map(encode_json_bytes), "enabled": spec.enabled,
            "host": host,
        }));
        revisions.push(NewRevision {
            monitor_id: id,
            number: 1,
            check_revision: None,
            redacted_spec: redacted,
            encrypted_spec: resolved,
        });
    }

    tx.execute(insert_monitors, params![organisation, encode_json_rows(rows.into_iter()), now])
        .await?;
    let ids = monitors.iter().map(|(id, _)| json!({ "id": encode_json_uuid(*id) }));
    tx.execute(insert_states, params![organisation, encode_json_rows(ids), now]).await?;
    add_revisions(tx, organisation, revisions, false, now).await
}

/// Looks up a monitor by ID.
pub async fn get(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: MonitorId,
) -> Result<Option<Monitor>, StoreError> {
    const SQL: &str = select!("m.id = $2");
    tx.fetch_optional_as(SQL, params![organisation, id], monitor_from_row).await
}

/// Looks up a monitor by name.
pub async fn find_by_name(
    tx: &mut Tx,
    organisation: OrganisationId,
    name: &str,
) -> Result<Option<Monitor>, StoreError> {
    const SQL: &str = select!("m.name = $2");
    tx.fetch_optional_as(SQL, params![organisation, name], monitor_from_row).await
}

/// Loads a monitor and locks it against concurrent changes until the transaction ends.
pub async fn lock(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: MonitorId,
) -> Result<Option<Monitor>, StoreError> {
    if lock_all(tx, organisation, vec![id]).await?.is_empty() {
        return Ok(None);
    }
    get(tx, organisation, id).await
}

/// Locks monitors in ID order, and returns the ID and name of each monitor that exists.
pub async fn lock_all(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<Vec<(MonitorId, String)>, StoreError> {
    let select = crate::in_list_sql!(tx, "SELECT id, name FROM monitors
        WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id");
    let select_for_update = crate::in_list_sql!(tx, "SELECT id, name FROM monitors
        WHERE organisation_id = $1 AND id ", uuids "$2", " ORDER BY id FOR UPDATE");
    tx.fetch_as(tx.for_update(select, select_for_update), params![organisation, ids], |row| {
        Ok((row.get("id")?, row.get("name")?))
    })
    .await
}

/// Returns a page of monitors in name order, starting after `after_name`.
pub async fn list_page(
    tx: &mut Tx,
    organisation: OrganisationId,
    after_name: &str,
    limit: i64,
) -> Result<Vec<Monitor>, StoreError> {
    const SQL: &str = select!("m.name > $2 ORDER BY m.name LIMIT $3");
    tx.fetch_as(SQL, params![organisation, after_name, limit], monitor_from_row).await
}

/// Returns the monitors with the given IDs, ordered by name.
pub async fn get_many(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<Vec<Monitor>, StoreError> {
    // This query avoids two slow plans:
    //
    // - Ordering by `name || ''` stops SQLite from scanning the whole name index.
    // - Using subqueries instead of joins stops PostgreSQL from scanning all states for each
    //   monitor. It would do so while its statistics are stale after a large configuration apply.
    let sql = crate::in_list_sql!(tx, "SELECT m.id, m.revision, m.open_spec, m.sealed_spec, m.created_at, m.updated_at,
            (SELECT verdict FROM monitor_states WHERE organisation_id = $1 AND monitor_id = m.id) AS verdict,
            (SELECT scope FROM monitor_states WHERE organisation_id = $1 AND monitor_id = m.id) AS scope,
            (SELECT source FROM sources
                WHERE organisation_id = $1 AND kind = 'Monitor' AND resource_id = m.id) AS source
        FROM monitors m WHERE m.organisation_id = $1 AND m.id ", uuids "$2", " ORDER BY m.name || ''");
    tx.fetch_as(sql, params![organisation, ids], monitor_from_row).await
}

/// Returns the ID and name of each monitor that explicitly lists `region`, ordered by name.
pub async fn referencing_region(
    tx: &mut Tx,
    organisation: OrganisationId,
    region: &str,
) -> Result<Vec<(MonitorId, String)>, StoreError> {
    find_referencing(tx, organisation, region, |spec| &spec.regions).await
}

/// Returns the ID and name of each monitor that notifies `channel`, ordered by name.
pub async fn referencing_channel(
    tx: &mut Tx,
    organisation: OrganisationId,
    channel: &str,
) -> Result<Vec<(MonitorId, String)>, StoreError> {
    find_referencing(tx, organisation, channel, |spec| &spec.notify).await
}

async fn find_referencing(
    tx: &mut Tx,
    organisation: OrganisationId,
    referenced_name: &str,
    get_references: fn(&MonitorSpec) -> &Vec<String>,
) -> Result<Vec<(MonitorId, String)>, StoreError> {
    // `LIKE` only finds candidates, because a label may contain the same string, so each
    // specification is checked below. Names never contain `LIKE` wildcards.
    const SQL: &str = "SELECT id, name, open_spec FROM monitors
        WHERE organisation_id = $1 AND open_spec LIKE $2 ORDER BY name";

    let rows = tx.fetch_all(SQL, params![organisation, format!("%\"{referenced_name}\"%")]).await?;
    let mut names = Vec::new();
    for row in &rows {
        if get_references(&specs::redacted_from_row(row)?)
            .iter()
            .any(|name| name == referenced_name)
        {
            names.push((row.get("id")?, row.get("name")?));
        }
    }
    Ok(names)
}

/// Returns `true` if the monitor exists or has been deleted.
pub async fn ever_existed(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: MonitorId,
) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT revision FROM monitor_revisions
        WHERE organisation_id = $1 AND monitor_id = $2 LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![organisation, id]).await?.is_some())
}

/// Returns the current name of each monitor that exists.
pub async fn names_by_id(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, String>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, name FROM monitors
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation, ids]).await?;
    rows.iter().map(|row| Ok((row.get("id")?, row.get("name")?))).collect()
}

/// Returns the number of monitors in an organisation.
pub async fn count(tx: &mut Tx, organisation: OrganisationId) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS monitors FROM monitors WHERE organisation_id = $1";
    let row = tx.fetch_optional(SQL, params![organisation]).await?;
    row.map_or(Ok(0), |row| row.get("monitors"))
}

/// Counts the monitors whose `(organisation ID, monitor ID)` key is at or after the given key.
pub async fn count_from(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: MonitorId,
) -> Result<i64, StoreError> {
    const SQL: &str =
        "SELECT COUNT(*) AS monitors FROM monitors WHERE (organisation_id, id) >= ($1, $2)";
    let row = tx.fetch_optional(SQL, params![organisation, id]).await?;
    row.map_or(Ok(0), |row| row.get("monitors"))
}

/// Stores the next revision of a monitor. Returns [`StoreError::Conflict`] if the new name is
/// taken.
pub async fn replace(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    id: MonitorId,
    revision: i64,
    spec: &MonitorSpec,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE monitors
        SET name = $3, revision = $4, open_spec = $5, sealed_spec = $6, enabled = $7,
            updated_at = $8, host = $9
        WHERE organisation_id = $1 AND id = $2";
    const SET_TARGET_REVISION: &str =
        "UPDATE monitors SET target_revision = $3 WHERE organisation_id = $1 AND id = $2";

    // Redact before comparing, because a new key isn't a new target. The stored specification may
    // have been redacted by another release's rules.
    let has_same_target = |stored: Monitor| {
        let stored_spec = stored.decrypt_spec(keys, organisation).unwrap_or(stored.spec);
        redact(&stored_spec).has_same_target(&redact(spec))
    };
    if get(tx, organisation, id)
        .await?
        .is_some_and(|stored_monitor| !has_same_target(stored_monitor))
    {
        tx.execute(SET_TARGET_REVISION, params![organisation, id, revision]).await?;
        let series = super::series::list_for_monitor(tx, organisation, id, None).await?;
        super::latency::baselines::request_update(
            tx,
            series.iter().map(|entry| entry.id).collect(),
        )
        .await?;
    }

    let EncodedSpec { redacted, encrypted, resolved, host } =
        specs::encode(tx, keys, organisation, id, spec).await?;
    let new_json = specs::decrypt(keys, organisation, id, &redacted, resolved.as_deref())?;
    let check_revision = find_continued_check(tx, keys, organisation, id, &new_json).await?;
    let name = &spec.name;
    let enabled = spec.enabled;
    let values =
        params![organisation, id, name, revision, &redacted, encrypted, enabled, now, host];
    tx.execute(SQL, values).await?;

    super::states::request_evaluation(tx, organisation, vec![id]).await?;
    super::alerts::marks::enqueue_monitor_incidents(tx, organisation, id).await?;
    let revisions = vec![NewRevision {
        monitor_id: id,
        number: revision,
        check_revision,
        redacted_spec: redacted,
        encrypted_spec: resolved,
    }];
    add_revisions(tx, organisation, revisions, false, now).await
}

/// Returns the first revision of the monitor's current check, if `new_json` specifies the same
/// check. A revision that can't be read counts as a different check, so that an edit can fix it.
async fn find_continued_check(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    id: MonitorId,
    new_json: &str,
) -> Result<Option<i64>, StoreError> {
    let current = assignments::load_monitors(tx, organisation, vec![id]).await?.pop();
    Ok(current.and_then(|current| {
        let old_spec =
            serde_json::from_str(&current.decrypt_spec(keys, organisation).ok()?).ok()?;
        let new_spec = serde_json::from_str(new_json).ok()?;
        is_same_check(&old_spec, &new_spec).then_some(current.check_revision)
    }))
}

/// Deletes a monitor and its current state. Its results, incidents and revisions are kept so that
/// users can still view them.
pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: &Monitor,
    now: Timestamp,
) -> Result<(), StoreError> {
    delete_all(tx, organisation, std::slice::from_ref(monitor), now).await
}

/// Batch version of [`delete`].
pub async fn delete_all(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitors: &[Monitor],
    now: Timestamp,
) -> Result<(), StoreError> {
    let ids: Vec<MonitorId> = monitors.iter().map(|monitor| monitor.id).collect();
    for sql in [
        crate::in_list_sql!(tx, "DELETE FROM monitors
            WHERE organisation_id = $1 AND id ", uuids "$2", ""),
        crate::in_list_sql!(tx, "DELETE FROM monitor_states
            WHERE organisation_id = $1 AND monitor_id ", uuids "$2", ""),
        crate::in_list_sql!(tx, "DELETE FROM region_states
            WHERE organisation_id = $1 AND monitor_id ", uuids "$2", ""),
        crate::in_list_sql!(tx, "DELETE FROM heartbeats
            WHERE organisation_id = $1 AND monitor_id ", uuids "$2", ""),
        crate::in_list_sql!(tx, "DELETE FROM comparisons
            WHERE organisation_id = $1 AND monitor_id ", uuids "$2", ""),
        crate::in_list_sql!(tx, "DELETE FROM secret_uses
            WHERE organisation_id = $1 AND owner_id ", uuids "$2", ""),
        crate::in_list_sql!(tx, "DELETE FROM heartbeat_reports
            WHERE organisation_id = $1 AND monitor_id ", uuids "$2", ""),
    ] {
        tx.execute(sql, params![organisation, ids.clone()]).await?;
    }

    let mut revisions = Vec::new();
    for monitor in monitors {
        let number = monitor.revision + 1;
        let redacted_spec = super::to_json_column("open_spec", &monitor.spec)?;
        revisions.push(NewRevision {
            monitor_id: monitor.id,
            number,
            check_revision: None,
            redacted_spec,
            encrypted_spec: None,
        });
    }
    add_revisions(tx, organisation, revisions, true, now).await
}

/// Returns the latest specification of each monitor, including deleted monitors.
///
/// Specifications that only a newer release can parse are skipped, so that they don't block
/// notifications.
pub async fn latest_specs(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, Arc<MonitorSpec>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT r.monitor_id, r.open_spec FROM monitor_revisions r
        WHERE r.organisation_id = $1 AND r.revision = (SELECT MAX(n.revision)
                FROM monitor_revisions n WHERE n.organisation_id = r.organisation_id
                    AND n.monitor_id = r.monitor_id)
            AND r.monitor_id ", uuids "$2", "");
    let rows = tx.fetch_all(sql, params![organisation, ids]).await?;

    let mut specs = BTreeMap::new();
    for row in &rows {
        if let Some(spec) = row.read_or_report(spec_cache::get_or_parse) {
            specs.insert(row.get("monitor_id")?, spec);
        }
    }
    Ok(specs)
}

/// Resolves monitor names to IDs.
pub async fn ids_by_name(
    tx: &mut Tx,
    organisation: OrganisationId,
    names: Vec<String>,
) -> Result<BTreeMap<String, MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, name FROM monitors
        WHERE organisation_id = $1 AND name ", texts "$2", "");
    let rows = tx.fetch_all(sql, params![organisation, names]).await?;
    rows.iter().map(|row| Ok((row.get("name")?, row.get("id")?))).collect()
}

/// Returns `(name, (ID, revision))` for each of the given monitors.
pub async fn revisions_by_name(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<Vec<(String, (MonitorId, i64))>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT name, id, revision FROM monitors
        WHERE organisation_id = $1 AND id ", uuids "$2", "");
    let parse_row = |row: &Row| Ok((row.get("name")?, (row.get("id")?, row.get("revision")?)));
    tx.fetch_as(sql, params![organisation, ids], parse_row).await
}

/// Resolves names to the most recently deleted monitor with each name, ignoring deletions before
/// `since`.
pub async fn deleted_ids_by_name(
    tx: &mut Tx,
    organisation: OrganisationId,
    names: &[String],
    since: Timestamp,
) -> Result<BTreeMap<String, MonitorId>, StoreError> {
    const SQL: &str = "SELECT monitor_id, open_spec FROM monitor_revisions
        WHERE organisation_id = $1 AND deleted AND created_at >= $2 ORDER BY created_at DESC LIMIT $3";
    let mut ids = BTreeMap::new();
    if names.is_empty() {
        return Ok(ids);
    }

    for row in
        &tx.fetch_all(SQL, params![organisation, since, MAX_DELETED_MONITORS_SCANNED]).await?
    {
        if let Some(spec) =
            row.read_or_report(specs::redacted_from_row).filter(|spec| names.contains(&spec.name))
        {
            ids.entry(spec.name).or_insert(row.get("monitor_id")?);
        }
    }
    Ok(ids)
}

/// Returns all enabled monitors whose specification this release can parse.
pub async fn load_all_enabled(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<MonitorId, FleetMonitor>, StoreError> {
    let ids = super::samples::all_monitor_ids(tx, organisation).await?;
    load_enabled(tx, organisation, ids).await
}

/// Loads the given monitors, skipping any that are disabled.
pub async fn load_enabled(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, FleetMonitor>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, revision, open_spec FROM monitors
        WHERE organisation_id = $1 AND enabled AND id ", uuids "$2", "");
    let parse_row = |row: &Row| {
        let id: MonitorId = row.get("id")?;
        let revision: i64 = row.get("revision")?;
        let spec = row.read_or_report(spec_cache::get_or_parse);
        Ok(spec.map(|spec| (id, FleetMonitor::new(revision, spec))))
    };
    Ok(tx
        .fetch_as(sql, params![organisation, ids], parse_row)
        .await?
        .into_iter()
        .flatten()
        .collect())
}

fn monitor_from_row(row: &Row) -> Result<Monitor, StoreError> {
    Ok(from_row!(row => Monitor {
        get: id, revision, sealed_spec, created_at, updated_at, verdict, scope, source;
        .. spec: specs::redacted_from_row(row)?,
        is_failing_unconfirmed: false,
    }))
}
