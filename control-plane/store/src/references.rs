//! Finds references to monitors by name, and propagates renames to open incidents.
//!
//! `LIKE` only finds candidates, which must be parsed and checked because an unrelated string may
//! equal the name. Names never contain `LIKE` wildcards.

use super::status_pages::{STATUS_PAGES, StoredPage};
use super::suppressions::{SILENCES, StoredSuppression};
use super::{StoreError, Tx, specs};
use crate::{limits, params};
use hyperverge_control_core::ids::{Id, MonitorId, OrganisationId};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A `LIKE` wildcard that matches any name.
const ANY_NAME: &str = "%";

/// Status pages, and unexpired silences and maintenance windows, that may reference a monitor.
#[derive(Debug)]
pub struct Candidates {
    pub pages: Vec<StoredPage>,
    pub suppressions: Vec<StoredSuppression>,
}

/// Returns the resources that may reference the monitor `name`, or any monitor if `name` is `None`.
pub async fn find_candidates(
    tx: &mut Tx,
    organisation: OrganisationId,
    name: Option<&str>,
    now: Timestamp,
) -> Result<Candidates, StoreError> {
    const SELECT_PAGES: &str = "SELECT * FROM status_pages
        WHERE organisation_id = $1 AND parts LIKE $2 ORDER BY id LIMIT $3";
    const SELECT_SUPPRESSIONS: &str = "SELECT * FROM suppressions
        WHERE organisation_id = $1 AND matchers LIKE $2 AND ends_at > $3 ORDER BY id LIMIT $4";

    let pattern = like_pattern(name.unwrap_or(ANY_NAME));
    let pages = tx
        .fetch_all(SELECT_PAGES, params![organisation, &pattern, limits::MAX_STATUS_PAGES])
        .await?;
    let pages = pages.iter().map(STATUS_PAGES.read).collect::<Result<_, _>>()?;

    let limit = limits::MAX_SILENCES + limits::MAX_MAINTENANCE_WINDOWS;
    let rows =
        tx.fetch_all(SELECT_SUPPRESSIONS, params![organisation, pattern, now, limit]).await?;
    Ok(Candidates {
        pages,
        suppressions: rows.iter().map(SILENCES.read).collect::<Result<_, _>>()?,
    })
}

/// The first pattern selects the index `monitors_dependents`.
const SELECT_DEPENDENTS: &str = r#"SELECT id, open_spec FROM monitors
    WHERE organisation_id = $1 AND open_spec LIKE '%"depends_on"%'
        AND name <> $2 AND open_spec LIKE $3 ORDER BY name"#;

/// Returns the ID and name of each monitor that depends on the named monitor, ordered by name.
pub async fn find_dependents(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: &str,
) -> Result<Vec<(MonitorId, String)>, StoreError> {
    let values = params![organisation, monitor, like_pattern(monitor)];
    let mut dependents = Vec::new();
    for row in &tx.fetch_all(SELECT_DEPENDENTS, values).await? {
        let spec = specs::redacted_from_row(row)?;
        if spec.depends_on.iter().any(|name| name == monitor) {
            dependents.push((row.get("id")?, spec.name));
        }
    }
    Ok(dependents)
}

/// Returns the `depends_on` list of each monitor that has dependencies, keyed by monitor name.
pub async fn load_dependencies(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<String, Vec<String>>, StoreError> {
    const SQL: &str = r#"SELECT open_spec FROM monitors
        WHERE organisation_id = $1 AND open_spec LIKE '%"depends_on"%'"#;
    let rows = tx.fetch_all(SQL, params![organisation]).await?;
    rows.iter()
        .map(|row| specs::redacted_from_row(row).map(|spec| (spec.name, spec.depends_on)))
        .collect()
}

/// Prevents the named monitors from being renamed or deleted until the transaction ends.
///
/// Without the lock, a concurrent rename would miss this transaction's uncommitted references.
///
/// Only pass newly referenced monitors. Passing others could deadlock, because a rename locks the
/// rows that already reference the monitor.
pub async fn lock_referenced_monitors(
    tx: &mut Tx,
    organisation: OrganisationId,
    names: Vec<String>,
) -> Result<(), StoreError> {
    const SELECT: &str = "SELECT id FROM monitors
        WHERE organisation_id = $1 AND name IN (SELECT value FROM json_each($2))";
    const SELECT_FOR_KEY_SHARE: &str = "SELECT id FROM monitors
        WHERE organisation_id = $1 AND name = ANY($2) ORDER BY id FOR KEY SHARE";
    if names.is_empty() {
        return Ok(());
    }
    let sql = tx.for_update(SELECT, SELECT_FOR_KEY_SHARE);
    tx.fetch_all(sql, params![organisation, names]).await.map(drop)
}

/// Applies a monitor's new name to its open incidents and to the open groups that it caused.
///
/// The caller must have locked the monitor's state.
pub async fn rename_open_incidents(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: MonitorId,
    (old_name, new_name): (&str, &str),
) -> Result<(), StoreError> {
    // An incident's summary starts with the monitor name, so replace that prefix too.
    const UPDATE_INCIDENTS: &str = "UPDATE incidents SET subject_name = $3,
            summary = $3 || SUBSTR(summary, LENGTH(subject_name) + 1)
        WHERE organisation_id = $1 AND subject_kind = 'monitor' AND subject_id = $2
            AND resolved_at IS NULL";
    const UPDATE_GROUPS: &str = "UPDATE incident_groups SET cause_value = $3,
            summary = CASE WHEN summary LIKE $2 || ' is %'
                THEN $3 || SUBSTR(summary, LENGTH($2) + 1)
                ELSE REPLACE(summary, ' depend on ' || $2, ' depend on ' || $3) END
        WHERE organisation_id = $1 AND state = 'open' AND cause_kind = 'parent' AND cause_value = $2";
    tx.execute(UPDATE_INCIDENTS, params![organisation, monitor.to_string(), new_name]).await?;
    tx.execute(UPDATE_GROUPS, params![organisation, old_name, new_name]).await.map(drop)
}

pub(super) fn like_pattern(name: &str) -> String {
    format!("%\"{name}\"%")
}

/// Applies an SLO's or channel's new name to its open incident.
pub async fn rename_subject(
    tx: &mut Tx,
    organisation: OrganisationId,
    kind: SubjectKind,
    id: impl Id,
    name: &str,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE incidents SET subject_name = $4
        WHERE organisation_id = $1 AND subject_kind = $2 AND subject_id = $3 AND resolved_at IS NULL";
    tx.execute(SQL, params![organisation, kind.to_string(), id.to_string(), name]).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Store;

    #[tokio::test]
    async fn search_for_dependents_skips_monitors_without_dependencies() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&format!("sqlite://{}/db", dir.path().display())).await.unwrap();
        let mut tx = store.read().await.unwrap();

        let explain = format!("EXPLAIN QUERY PLAN {SELECT_DEPENDENTS}").leak();
        let rows = tx.fetch_all(explain, params![OrganisationId::nil(), "", ""]).await.unwrap();

        let plan: String = rows[0].get("detail").unwrap();
        assert!(plan.contains("monitors_dependents"), "{plan}");
    }
}
