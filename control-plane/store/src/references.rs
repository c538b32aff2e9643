//! Finds what names a monitor, and renames the subjects of open incidents.
//!
//! LIKE finds candidates, and the parsed row decides, because other texts may equal the name. A name
//! has no character that LIKE treats as a pattern.

use super::status_pages::{STATUS_PAGES, StoredPage};
use super::suppressions::{SILENCES, StoredSuppression};
use super::{StoreError, Tx, specs};
use crate::{limits, params};
use hyperverge_control_core::ids::{Id, MonitorId, OrganisationId};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// Stands for every name.
const ANY_NAME: &str = "%";

/// The status pages, and the silences and maintenance windows that have not ended.
#[derive(Debug)]
pub struct Candidates {
    pub pages: Vec<StoredPage>,
    pub suppressions: Vec<StoredSuppression>,
}

/// The rows that may name the monitor `name`, or without a name, any monitor.
pub async fn candidates(
    tx: &mut Tx,
    organisation: OrganisationId,
    name: Option<&str>,
    now: Timestamp,
) -> Result<Candidates, StoreError> {
    const PAGES: &str = "SELECT * FROM status_pages
        WHERE organisation_id = $1 AND parts LIKE $2 ORDER BY id LIMIT $3";
    const SUPPRESSIONS: &str = "SELECT * FROM suppressions
        WHERE organisation_id = $1 AND matchers LIKE $2 AND ends_at > $3 ORDER BY id LIMIT $4";
    let pattern = pattern(name.unwrap_or(ANY_NAME));
    let pages = tx.fetch_all(PAGES, params![organisation, &pattern, limits::STATUS_PAGES]).await?;
    let pages = pages.iter().map(STATUS_PAGES.read).collect::<Result<_, _>>()?;
    let limit = limits::SILENCES + limits::MAINTENANCE_WINDOWS;
    let rows = tx.fetch_all(SUPPRESSIONS, params![organisation, pattern, now, limit]).await?;
    Ok(Candidates {
        pages,
        suppressions: rows.iter().map(SILENCES.read).collect::<Result<_, _>>()?,
    })
}

/// The other monitors that depend on the one with this name, as id and name, by name.
pub async fn dependents(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: &str,
) -> Result<Vec<(MonitorId, String)>, StoreError> {
    const SQL: &str = "SELECT id, open_spec FROM monitors
        WHERE organisation_id = $1 AND name <> $2 AND open_spec LIKE $3 ORDER BY name";
    let mut found = Vec::new();
    for row in &tx.fetch_all(SQL, params![organisation, monitor, pattern(monitor)]).await? {
        let spec = specs::read(row)?;
        if spec.depends_on.iter().any(|name| name == monitor) {
            found.push((row.get("id")?, spec.name));
        }
    }
    Ok(found)
}

/// The `depends_on` of each monitor that has one, by name.
pub async fn parents(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<String, Vec<String>>, StoreError> {
    const SQL: &str =
        "SELECT open_spec FROM monitors WHERE organisation_id = $1 AND open_spec LIKE $2";
    let rows = tx.fetch_all(SQL, params![organisation, pattern("depends_on")]).await?;
    rows.iter().map(|row| specs::read(row).map(|spec| (spec.name, spec.depends_on))).collect()
}

/// Keeps these monitors from being renamed or deleted until the commit, because a rename cannot see
/// a reference that is not committed. Pass only new references: a rename locks the rows of stored
/// ones, and the two would wait for each other.
pub async fn hold(
    tx: &mut Tx,
    organisation: OrganisationId,
    names: Vec<String>,
) -> Result<(), StoreError> {
    const PLAIN: &str = "SELECT id FROM monitors
        WHERE organisation_id = $1 AND name IN (SELECT value FROM json_each($2))";
    const LOCKING: &str = "SELECT id FROM monitors
        WHERE organisation_id = $1 AND name = ANY($2) ORDER BY id FOR KEY SHARE";
    if names.is_empty() {
        return Ok(());
    }
    let sql = tx.for_update(PLAIN, LOCKING);
    tx.fetch_all(sql, params![organisation, names]).await.map(drop)
}

/// Gives the new name to the monitor's open incidents, and to the open groups that it causes.
/// Lock the monitor's state first.
pub async fn rename_open_incidents(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: MonitorId,
    (from, to): (&str, &str),
) -> Result<(), StoreError> {
    // A summary begins with the name.
    const INCIDENTS: &str = "UPDATE incidents SET subject_name = $3,
            summary = $3 || SUBSTR(summary, LENGTH(subject_name) + 1)
        WHERE organisation_id = $1 AND subject_kind = 'monitor' AND subject_id = $2
            AND resolved_at IS NULL";
    const GROUPS: &str = "UPDATE incident_groups SET cause_value = $3,
            summary = CASE WHEN summary LIKE $2 || ' is %'
                THEN $3 || SUBSTR(summary, LENGTH($2) + 1)
                ELSE REPLACE(summary, ' depend on ' || $2, ' depend on ' || $3) END
        WHERE organisation_id = $1 AND state = 'open' AND cause_kind = 'parent' AND cause_value = $2";
    tx.execute(INCIDENTS, params![organisation, monitor.to_string(), to]).await?;
    tx.execute(GROUPS, params![organisation, from, to]).await.map(drop)
}

pub(super) fn pattern(name: &str) -> String {
    format!("%\"{name}\"%")
}

/// Gives the present name of an objective or a channel to its open incident.
pub async fn rename_subject(
    tx: &mut Tx,
    organisation: OrganisationId,
    (kind, id): (SubjectKind, impl Id),
    name: &str,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE incidents SET subject_name = $4
        WHERE organisation_id = $1 AND subject_kind = $2 AND subject_id = $3 AND resolved_at IS NULL";
    tx.execute(SQL, params![organisation, kind.to_string(), id.to_string(), name]).await.map(drop)
}
