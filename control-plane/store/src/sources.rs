//! Tracks which configuration source owns each resource that is managed as code.

use super::{
    Column, Dialect, StoreError, Tx, Value, encode_json_rows, encode_json_uuid, to_json_column,
};
use crate::limits::APPLY_LOCK_TIMEOUT;
use crate::{from_row, params};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{Id, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A resource that is managed by a configuration source.
#[derive(Debug)]
pub struct ManagedResource {
    pub kind: String,
    pub resource_id: Uuid,
    pub repository: Option<String>,
    /// The files and directories that the resource was applied from. Empty if the client sent none.
    pub paths: Vec<String>,
}

/// The configuration source that manages a resource.
#[derive(Debug)]
pub struct Owner {
    pub source: String,
    /// The path of the Git remote, if the client sent one.
    pub repository: Option<String>,
}

/// Waits for the organisation's other applies, and excludes them until the transaction ends.
///
/// Row locks aren't enough, because an apply also depends on which resources don't exist.
pub async fn lock_for_apply(tx: &mut Tx, organisation: OrganisationId) -> Result<(), StoreError> {
    const SQL: &str = "SELECT pg_advisory_xact_lock(hashtextextended($1, 0))";
    // SQLite has only one writer.
    if tx.dialect() == Dialect::Sqlite {
        return Ok(());
    }

    // A queue of applies can outlast the lock and statement timeouts, so wait in several attempts.
    let started_at = clock::monotonic();
    tx.execute("SAVEPOINT apply_lock", params![]).await?;
    while let Err(error) = tx.execute(SQL, params![format!("apply/{organisation}")]).await {
        if !error.is_transient() || started_at.elapsed() >= APPLY_LOCK_TIMEOUT {
            return Err(error);
        }
        tx.execute("ROLLBACK TO apply_lock", params![]).await?;
    }
    tx.execute("RELEASE apply_lock", params![]).await.map(drop)
}

/// Records the owner of the given resources and the paths that they were applied from.
pub async fn set_owner(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    ids: &[impl Id],
    owner: &Owner,
    paths: &[String],
) -> Result<(), StoreError> {
    if ids.is_empty() {
        return Ok(());
    }

    let sql = crate::with_rows_sql!(tx, "$3", [id uuid],
        "INSERT INTO sources (organisation_id, kind, resource_id, source, repository, paths)
        SELECT $1, $2, l.id, $4, $5, $6 FROM listed l WHERE TRUE
        ON CONFLICT (organisation_id, kind, resource_id) DO UPDATE
            SET source = excluded.source, repository = excluded.repository, paths = excluded.paths
            WHERE sources.source <> excluded.source OR sources.paths <> excluded.paths
                OR sources.repository IS DISTINCT FROM excluded.repository");

    let ids = encode_json_rows(ids.iter().map(|id| json!({ "id": encode_json_uuid(*id) })));
    let repository = owner.repository.as_deref();
    let paths = to_json_column("paths", &paths)?;
    tx.execute(sql, params![organisation, kind, ids, &owner.source, repository, paths])
        .await
        .map(drop)
}

/// Returns the subset of `ids` that already have this owner and these paths.
pub async fn find_unchanged<I: Id + Column>(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    ids: Vec<I>,
    owner: &Owner,
    paths: &[String],
) -> Result<Vec<I>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT resource_id FROM sources
        WHERE organisation_id = $1 AND kind = $2 AND source = $4 AND paths = $6
            AND ($5 IS NULL OR repository = $5) AND resource_id ", uuids "$3", "");
    let repository = owner.repository.as_deref();
    let paths = to_json_column("paths", &paths)?;
    let values = params![organisation, kind, Value::ids(ids), &owner.source, repository, paths];
    tx.fetch_as(sql, values, |row| row.get("resource_id")).await
}

/// Returns each resource's source name, keyed by resource ID. Manually created resources are
/// omitted.
pub async fn load_source_names<I: Id + Column>(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    ids: Vec<I>,
) -> Result<BTreeMap<I, String>, StoreError> {
    let owners = load_owners(tx, organisation, kind, ids).await?;
    Ok(owners.into_iter().map(|(id, owner)| (id, owner.source)).collect())
}

/// Like [`load_source_names`], but includes each source's repository.
pub async fn load_owners<I: Id + Column>(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    ids: Vec<I>,
) -> Result<BTreeMap<I, Owner>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT resource_id, source, repository FROM sources
        WHERE organisation_id = $1 AND kind = $2 AND resource_id ", uuids "$3", "");
    let mut owners = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation, kind, Value::ids(ids)]).await? {
        owners
            .insert(row.get("resource_id")?, from_row!(row => Owner { get: source, repository; }));
    }
    Ok(owners)
}

/// Returns the resources managed by `source`.
pub async fn list_resources(
    tx: &mut Tx,
    organisation: OrganisationId,
    source: &str,
) -> Result<Vec<ManagedResource>, StoreError> {
    const SQL: &str = "SELECT kind, resource_id, repository, paths FROM sources
        WHERE organisation_id = $1 AND source = $2 ORDER BY kind, resource_id";
    tx.fetch_as(SQL, params![organisation, source], |row| {
        Ok(from_row!(row => ManagedResource { get: kind, resource_id, repository; json: paths; }))
    })
    .await
}

/// Counts the resources managed by each source.
///
/// Manually deleted resources are excluded, although their rows remain until the next prune.
pub async fn count_by_source(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<BTreeMap<String, i64>, StoreError> {
    const SQL: &str = "SELECT source, COUNT(*) AS found FROM sources
        WHERE organisation_id = $1 AND resource_id IN (
            SELECT id FROM monitors WHERE organisation_id = $1
            UNION ALL SELECT id FROM channels WHERE organisation_id = $1
            UNION ALL SELECT id FROM objectives WHERE organisation_id = $1
            UNION ALL SELECT id FROM report_schedules WHERE organisation_id = $1
            UNION ALL SELECT id FROM routes WHERE organisation_id = $1
            UNION ALL SELECT id FROM status_pages WHERE organisation_id = $1
            UNION ALL SELECT id FROM secrets WHERE organisation_id = $1
            UNION ALL SELECT id FROM suppressions WHERE organisation_id = $1 AND ends_at > $2)
        GROUP BY source";
    let rows = tx.fetch_all(SQL, params![organisation, now]).await?;
    rows.iter().map(|row| Ok((row.get("source")?, row.get("found")?))).collect()
}

/// Returns the paths that each source's resources were applied from.
pub async fn paths_by_source(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<String, BTreeSet<String>>, StoreError> {
    const SQL: &str = "SELECT DISTINCT source, paths FROM sources WHERE organisation_id = $1";
    let mut paths: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for row in tx.fetch_all(SQL, params![organisation]).await? {
        paths.entry(row.get("source")?).or_default().extend(row.json::<Vec<String>>("paths")?);
    }
    Ok(paths)
}

/// Renames a source, keeping its resources.
pub async fn rename(
    tx: &mut Tx,
    organisation: OrganisationId,
    old_name: &str,
    new_name: &str,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE sources SET source = $3 WHERE organisation_id = $1 AND source = $2";
    tx.execute(SQL, params![organisation, old_name, new_name]).await.map(drop)
}

/// Removes the ownership records of deleted resources.
pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: &str,
    ids: Vec<impl Id>,
) -> Result<(), StoreError> {
    let sql = crate::in_list_sql!(tx, "DELETE FROM sources
        WHERE organisation_id = $1 AND kind = $2 AND resource_id ", uuids "$3", "");
    tx.execute(sql, params![organisation, kind, Value::ids(ids)]).await.map(drop)
}

/// Transfers a resource's ownership record to its replacement.
pub async fn transfer<I: Id>(
    tx: &mut Tx,
    organisation: OrganisationId,
    old_id: I,
    new_id: I,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE sources SET resource_id = $3 WHERE organisation_id = $1 AND resource_id = $2";
    tx.execute(SQL, params![organisation, old_id.as_uuid(), new_id.as_uuid()]).await.map(drop)
}
