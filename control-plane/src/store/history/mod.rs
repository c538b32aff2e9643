//! The past of one monitor, for `hyperverge_control_core::history`: what another policy would have
//! decided, and what the state was at a time.
//!
//! All reads have limits. What retention has deleted is missing, and the caller must say so.

mod arrivals;
mod checks;
mod company;
mod incidents;
mod past;

use super::{Row, StoreError, Tx, specs};
use crate::{from_row, params};
use hyperverge_control_core::history::{DistrustPeriod, Mark, Place, Revision, Tenure};
use uuid::Uuid;

pub(crate) use arrivals::DATED_FROM_US;
pub(in crate::store) use arrivals::arrival;
pub(crate) use arrivals::outcome;
pub use arrivals::{Span, arrivals, count, missed, undated};
pub use checks::{Check, checks};
pub use company::{
    IncidentDelivery, Joined, incident_deliveries, joins, subject_name, tells_the_beginning,
};
pub use incidents::{StoredIntent, incident_at, intents, outages};
pub(in crate::store) use past::surroundings;
pub use past::{Depth, moment, read, run_up};

/// How many specifications of one monitor are read, the newest ones.
const REVISIONS: i64 = 1_000;
/// How many assignments of one monitor are read, the newest ones.
const TENURES: i64 = 10_000;
/// How many times of distrust are read, the newest ones.
const DISTRUST_PERIODS: i64 = 1_000;

/// The specifications that were in force until `until`, in order. One that only a newer version can
/// read is left out. They name regions by their present names.
pub async fn revisions(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    until: i64,
) -> Result<Vec<Revision>, StoreError> {
    const SQL: &str = "SELECT revision, open_spec, created_at, deleted FROM monitor_revisions
        WHERE organisation_id = $1 AND monitor_id = $2 AND created_at <= $3
        ORDER BY revision DESC LIMIT $4";
    let rows = tx.fetch_all(SQL, params![organisation_id, monitor_id, until, REVISIONS]).await?;
    let mut found = Vec::with_capacity(rows.len());
    for row in rows.iter().rev() {
        let number: i64 = row.get("revision")?;
        match specs::read(row) {
            Ok(spec) => found.push(Revision {
                number,
                spec,
                created_at: row.get("created_at")?,
                deleted: row.get("deleted")?,
            }),
            Err(error) => {
                tracing::warn!(monitor = %monitor_id, revision = number, %error, "left out");
            }
        }
    }
    let former = super::regions::former_names(tx, organisation_id).await?;
    for Revision { spec, created_at, .. } in &mut found {
        for name in &mut spec.regions {
            let renamed = former.iter().find(|it| it.name == *name && *created_at < it.until_at);
            renamed.inspect(|renamed| name.clone_from(&renamed.present));
        }
    }
    Ok(found)
}

/// When these agents were distrusted, at any time from `from` to `until`.
pub async fn distrust_periods(
    tx: &mut Tx,
    organisation_id: Uuid,
    agent_ids: Vec<String>,
    from: i64,
    until: i64,
) -> Result<Vec<DistrustPeriod>, StoreError> {
    let sql = crate::among!(tx, "SELECT agent_id, lost_at, regained_at FROM discredits
        WHERE organisation_id = $1 AND lost_at <= $3
            AND (regained_at IS NULL OR regained_at >= $2) AND agent_id ", texts "$4",
        " ORDER BY lost_at DESC, agent_id LIMIT $5");
    let values = params![organisation_id, from, until, agent_ids, DISTRUST_PERIODS];
    let rows = tx.fetch_all(sql, values).await?;
    rows.iter()
        .rev()
        .map(|row| {
            Ok(DistrustPeriod {
                agent_id: row.get("agent_id")?,
                from: row.get("lost_at")?,
                until: row.get("regained_at")?,
            })
        })
        .collect()
}

/// Up to what time each of these agents had reported everything by `until`, from its batches since
/// `from`.
pub async fn marks(
    tx: &mut Tx,
    organisation_id: Uuid,
    agent_ids: Vec<String>,
    from: i64,
    until: i64,
) -> Result<Vec<Mark>, StoreError> {
    let sql = crate::among!(tx, "SELECT agent_id, MAX(received_at) AS received_at,
            MAX(complete_through) AS through
        FROM agent_batches WHERE received_at BETWEEN $2 AND $3 AND organisation_id = $1
            AND complete_through IS NOT NULL AND agent_id ", texts "$4",
        " GROUP BY agent_id ORDER BY received_at, agent_id");
    let rows = tx.fetch_all(sql, params![organisation_id, from, until, agent_ids]).await?;
    rows.iter()
        .map(|row| {
            Ok(Mark {
                agent_id: row.get("agent_id")?,
                received_at: row.get("received_at")?,
                through: row.get("through")?,
            })
        })
        .collect()
}

/// Every region that the organisation has or had, by name.
pub async fn places(tx: &mut Tx, organisation_id: Uuid) -> Result<Vec<Place>, StoreError> {
    const SQL: &str = "SELECT * FROM regions WHERE organisation_id = $1 ORDER BY name";
    let rows = tx.fetch_all(SQL, params![organisation_id]).await?;
    rows.iter()
        .map(|row| {
            Ok(from_row!(row => Place {
                get: id, name, first_agent_at, retired_at, private_from, private_until;
            }))
        })
        .collect()
}

/// The agents that were assigned at any time from `from` to `until`, in order.
pub async fn tenures(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    from: i64,
    until: i64,
) -> Result<Vec<Tenure>, StoreError> {
    const SQL: &str = "SELECT region_id, agent_id, revision, first_slot, anchor_ms, interval_ms,
            first_due_ms, assigned_at, ended_at, predecessor_through
        FROM assignments
        WHERE organisation_id = $1 AND monitor_id = $2 AND assigned_at <= $4
            AND (ended_at IS NULL OR ended_at >= $3)
        ORDER BY assigned_at DESC, first_slot DESC LIMIT $5";
    let values = params![organisation_id, monitor_id, from, until, TENURES];
    tx.fetch_all(SQL, values).await?.iter().rev().map(tenure).collect()
}

fn tenure(row: &Row) -> Result<Tenure, StoreError> {
    Ok(from_row!(row => Tenure {
        get: region_id, agent_id, revision, first_slot, assigned_at, ended_at, predecessor_through;
        .. slots: super::assignments::slots(row)?,
    }))
}
