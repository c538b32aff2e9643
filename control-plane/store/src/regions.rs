//! Regions: the places from which agents check.
//!
//! Past results and incidents refer to a region. So it is never deleted, only retired. To bring it
//! back, create it again with the same name.

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::{OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;

/// A region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Region {
    pub id: RegionId,
    /// Unique in the organisation.
    pub name: String,
    pub created_at: Timestamp,
    /// When its first agent enrolled. A monitor with the regions `["*"]` uses all regions that have
    /// had an agent.
    pub first_agent_at: Option<Timestamp>,
    pub retired_at: Option<Timestamp>,
    /// `["*"]` leaves it out.
    pub is_private: bool,
    /// Agents that are not revoked.
    pub agents: i64,
}

macro_rules! select {
    ($which:literal) => {
        concat!(
            "SELECT r.*,
                (SELECT COUNT(*) FROM agents a WHERE a.organisation_id = r.organisation_id
                    AND a.region_id = r.id AND a.state <> 'revoked') AS agents
            FROM regions r WHERE r.organisation_id = $1 AND ",
            $which
        )
    };
}

/// Stores a new region. Returns [`StoreError::Conflict`] if the name is taken.
pub async fn insert(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: RegionId,
    name: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO regions
            (organisation_id, id, name, created_at, first_agent_at, retired_at)
        VALUES ($1, $2, $3, $4, NULL, NULL)";
    tx.execute(SQL, params![organisation, id, name, now]).await.map(drop)
}

/// The names of all regions that are not retired, in order.
pub async fn names(tx: &mut Tx, organisation: OrganisationId) -> Result<Vec<String>, StoreError> {
    const SQL: &str = "SELECT name FROM regions WHERE organisation_id = $1 AND retired_at IS NULL";
    let rows = tx.fetch_all(SQL, params![organisation]).await?;
    let mut names: Vec<String> =
        rows.iter().map(|row| row.get("name")).collect::<Result<_, StoreError>>()?;
    // Sort by bytes, because the order of the database depends on its collation.
    names.sort_unstable();
    Ok(names)
}

/// Stores a region unless its name exists. Returns the stored one.
pub async fn ensure(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: RegionId,
    name: &str,
    now: Timestamp,
) -> Result<Option<Region>, StoreError> {
    const SQL: &str = "INSERT INTO regions
            (organisation_id, id, name, created_at, first_agent_at, retired_at)
        VALUES ($1, $2, $3, $4, NULL, NULL) ON CONFLICT DO NOTHING";
    tx.execute(SQL, params![organisation, id, name, now]).await?;
    by_name(tx, organisation, name).await
}

/// The region with this name, retired or not.
pub async fn by_name(
    tx: &mut Tx,
    organisation: OrganisationId,
    name: &str,
) -> Result<Option<Region>, StoreError> {
    const SQL: &str = select!("r.name = $2");
    let row = tx.fetch_optional(SQL, params![organisation, name]).await?;
    row.map(|row| read(&row)).transpose()
}

/// One region, retired or not.
pub async fn get(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: RegionId,
) -> Result<Option<Region>, StoreError> {
    const SQL: &str = select!("r.id = $2");
    let row = tx.fetch_optional(SQL, params![organisation, id]).await?;
    row.map(|row| read(&row)).transpose()
}

/// A page of the regions that are not retired, by name.
pub async fn page(
    tx: &mut Tx,
    organisation: OrganisationId,
    after: &str,
    limit: i64,
) -> Result<Vec<Region>, StoreError> {
    const SQL: &str = select!("r.name > $2 AND r.retired_at IS NULL ORDER BY r.name LIMIT $3");
    let rows = tx.fetch_all(SQL, params![organisation, after, limit]).await?;
    rows.iter().map(read).collect()
}

/// How many regions an organisation has, without retired ones.
pub async fn count(tx: &mut Tx, organisation: OrganisationId) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS regions FROM regions
        WHERE organisation_id = $1 AND retired_at IS NULL";
    let row = tx.fetch_optional(SQL, params![organisation]).await?;
    row.map_or(Ok(0), |row| row.get("regions"))
}

/// Retires a region, or brings it back (`None`).
pub async fn set_retired(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: RegionId,
    retired_at: Option<Timestamp>,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE regions SET retired_at = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, id, retired_at]).await.map(drop)
}

/// One region, locked until the commit.
pub async fn lock(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: RegionId,
) -> Result<Option<Region>, StoreError> {
    const SQL: &str = "UPDATE regions SET id = id WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![organisation, id]).await?;
    get(tx, organisation, id).await
}

/// Renames a region, also in open incidents, which compare regions by name.
pub async fn rename(
    tx: &mut Tx,
    organisation: OrganisationId,
    region: &Region,
    to: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    const REGION: &str = "UPDATE regions SET name = $3 WHERE organisation_id = $1 AND id = $2";
    const FORMER: &str =
        "INSERT INTO former_region_names (organisation_id, region_id, name, until_at)
        VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
    const SUBJECT: &str = "UPDATE incidents SET subject_name = $3 WHERE organisation_id = $1
        AND subject_kind IN ('region', 'latency') AND subject_id LIKE $2 || '%'
        AND resolved_at IS NULL";
    const INCIDENTS: &str = "UPDATE incidents
        SET regions = REPLACE(regions, $2, $3), details = REPLACE(details, $2, $3)
        WHERE organisation_id = $1 AND resolved_at IS NULL AND regions LIKE '%' || $2 || '%'";
    tx.execute(REGION, params![organisation, region.id, to]).await?;
    tx.execute(FORMER, params![organisation, region.id, &region.name, now]).await?;
    tx.execute(SUBJECT, params![organisation, region.id.to_string(), to]).await?;
    let [from, to] = [&region.name, to].map(|name| format!("\"region\":\"{name}\""));
    tx.execute(INCIDENTS, params![organisation, from, to]).await.map(drop)
}

/// A name that a region had.
#[derive(Debug)]
pub struct FormerName {
    pub name: String,
    pub until_at: Timestamp,
    pub present: String,
}

/// The former names of all regions, the oldest first.
pub async fn former_names(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<Vec<FormerName>, StoreError> {
    const SQL: &str = "SELECT f.name, f.until_at, r.name AS present FROM former_region_names f
        JOIN regions r ON r.organisation_id = f.organisation_id AND r.id = f.region_id
        WHERE f.organisation_id = $1 ORDER BY f.until_at";
    let rows = tx.fetch_all(SQL, params![organisation]).await?;
    rows.iter()
        .map(|row| Ok(from_row!(row => FormerName { get: name, until_at, present; })))
        .collect()
}

/// Makes a region private from `now` on, or public.
pub async fn set_private(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: RegionId,
    is_private: bool,
    now: Timestamp,
) -> Result<(), StoreError> {
    const PRIVATE: &str = "UPDATE regions SET private_from = $3, private_until = NULL
        WHERE organisation_id = $1 AND id = $2 AND (private_from IS NULL OR private_until IS NOT NULL)";
    const PUBLIC: &str = "UPDATE regions SET private_until = $3
        WHERE organisation_id = $1 AND id = $2 AND private_from IS NOT NULL AND private_until IS NULL";
    let sql = if is_private { PRIVATE } else { PUBLIC };
    tx.execute(sql, params![organisation, id, now]).await.map(drop)
}

fn read(row: &Row) -> Result<Region, StoreError> {
    let from: Option<Timestamp> = row.get("private_from")?;
    let until: Option<Timestamp> = row.get("private_until")?;
    Ok(from_row!(row => Region {
        get: id, name, created_at, first_agent_at, retired_at, agents;
        .. is_private: from.is_some() && until.is_none(),
    }))
}
