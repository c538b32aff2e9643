//! Counts and sorts monitors for the dashboard in SQL, so that only one page needs to be fetched.

use super::LaggingMonitors;
use super::unconfirmed::find_unconfirmed_failures;
use crate::{Dialect, Row, StoreError, Tx, Value, params};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use std::cmp::Ordering;

/// A monitor's dashboard status, most severe first. The discriminants are also used in the SQL
/// below and in pagination cursors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rank {
    Down = 0,
    Degraded = 1,
    Unknown = 2,
    /// The monitor is up, but at least one region is failing, even if that is not yet confirmed.
    BelowQuorum = 3,
    Up = 4,
    Paused = 5,
}

const RANKS: [Rank; 6] =
    [Rank::Down, Rank::Degraded, Rank::Unknown, Rank::BelowQuorum, Rank::Up, Rank::Paused];

/// A monitor's sort key: `(rank, negated failure start time, monitor ID)`.
pub type Position = (i64, i64, MonitorId);

/// Ranks monitors by status, overriding the stored verdict of paused and lagging monitors.
#[derive(Debug)]
pub struct Ranking {
    organisation_id: OrganisationId,
    paused_ids: Vec<MonitorId>,
    lagging_ids: Vec<MonitorId>,
    /// The monitors that are shown as up, but have an unconfirmed failure, sorted by ID.
    unconfirmed_ids: Vec<MonitorId>,
}

/// Builds a query over ranked monitors. It avoids joins so that the plan doesn't depend on table
/// statistics.
macro_rules! ranked_monitors_sql {
    ($tx:expr, $select:literal) => {
        match $tx.dialect() {
            Dialect::Postgres => {
                ranked_monitors_sql!("= ANY($2)", "= ANY($3)", "= ANY($4)", $select)
            }
            Dialect::Sqlite => ranked_monitors_sql!(
                "IN (SELECT unhex(value) FROM json_each($2))",
                "IN (SELECT unhex(value) FROM json_each($3))",
                "IN (SELECT unhex(value) FROM json_each($4))",
                $select
            ),
        }
    };
    ($paused:literal, $lagging:literal, $unconfirmed:literal, $select:literal) => {
        concat!(
            "WITH ranked AS (SELECT monitor_id, since, CASE WHEN monitor_id ",
            $paused,
            " THEN 5 WHEN verdict = 'down' THEN 0 WHEN verdict = 'degraded' THEN 1
                WHEN verdict <> 'up' OR monitor_id ",
            $lagging,
            " THEN 2 WHEN scope IS NOT NULL OR monitor_id ",
            $unconfirmed,
            " THEN 3 ELSE 4 END AS place
            FROM monitor_states WHERE organisation_id = $1) ",
            $select
        )
    };
}

impl Ranking {
    pub async fn load(tx: &mut Tx, organisation_id: OrganisationId) -> Result<Self, StoreError> {
        const SELECT_PAUSED: &str =
            "SELECT id FROM monitors WHERE organisation_id = $1 AND NOT enabled";
        let paused_ids =
            tx.fetch_as(SELECT_PAUSED, params![organisation_id], |row| row.get("id")).await?;
        let lagging_ids = LaggingMonitors::load(tx, organisation_id, None).await?.monitor_ids();
        let mut unconfirmed_ids = find_unconfirmed_failures(tx, organisation_id, None).await?;
        for id in lagging_ids.iter().chain(&paused_ids) {
            unconfirmed_ids.remove(id);
        }
        let unconfirmed_ids = Vec::from_iter(unconfirmed_ids);
        Ok(Self { organisation_id, paused_ids, lagging_ids, unconfirmed_ids })
    }

    /// Returns the number of monitors that are up, but have an unconfirmed failure.
    pub fn unconfirmed_count(&self) -> usize {
        self.unconfirmed_ids.len()
    }

    /// Returns the number of monitors with each rank, omitting ranks with no monitors. Monitors
    /// with only an unconfirmed failure count as [`Rank::Up`].
    pub async fn counts(&self, tx: &mut Tx) -> Result<Vec<(Rank, i64)>, StoreError> {
        let sql = ranked_monitors_sql!(
            tx,
            "SELECT CAST(place AS BIGINT) AS rank, COUNT(*) AS n FROM ranked GROUP BY place"
        );
        let parse_row = |row: &Row| Ok((row.get::<i64>("rank")?, row.get("n")?));
        let counts = tx.fetch_as(sql, self.base_params(&[]), parse_row).await?;
        let count_for_rank = |rank: &Rank| {
            counts.iter().find(|(code, _)| *code == *rank as i64).map(|(_, n)| (*rank, *n))
        };
        Ok(RANKS.iter().filter_map(count_for_rank).collect())
    }

    /// Returns the sort keys of up to `limit` monitors, starting after `cursor`.
    pub async fn page(
        &self,
        tx: &mut Tx,
        cursor: Option<Position>,
        limit: i64,
    ) -> Result<Vec<Position>, StoreError> {
        let sql = ranked_monitors_sql!(
            tx,
            "SELECT * FROM (SELECT CAST(place AS BIGINT) AS rank, CASE WHEN place < 2 THEN -since ELSE 0 END AS age,
                monitor_id FROM ranked) AS placed
            WHERE $5 < 0 OR (rank, age, monitor_id) > ($5, $6, $7) ORDER BY rank, age, monitor_id LIMIT $8"
        );
        let (rank, age, id) = cursor.unwrap_or((-1, 0, MonitorId::nil()));
        // If the unconfirmed failures after the cursor fill the page, the others can't appear on it.
        let next_ids = match rank.cmp(&(Rank::BelowQuorum as i64)) {
            Ordering::Less => &self.unconfirmed_ids[..],
            Ordering::Equal => {
                &self.unconfirmed_ids[self.unconfirmed_ids.partition_point(|other| *other <= id)..]
            }
            Ordering::Greater => &[],
        };
        let page_ids = next_ids.get(..usize::try_from(limit).unwrap_or(usize::MAX));
        let mut values = self.base_params(page_ids.unwrap_or(&self.unconfirmed_ids));
        values.extend(params![rank, age, id, limit]);
        let parse_row = |row: &Row| Ok((row.get("rank")?, row.get("age")?, row.get("monitor_id")?));
        tx.fetch_as(sql, values, parse_row).await
    }

    fn base_params(&self, unconfirmed_ids: &[MonitorId]) -> Vec<Value> {
        params![
            self.organisation_id,
            self.paused_ids.clone(),
            self.lagging_ids.clone(),
            unconfirmed_ids.to_vec()
        ]
    }
}
