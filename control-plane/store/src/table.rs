//! Tables of plain resources, which people create, read and change one by one.
//!
//! The store file of a resource has its statements and columns. This file has the functions for all
//! of them.

use super::{Column, Row, StoreError, Tx, Value};
use crate::params;
use hyperverge_control_core::ids::{Id, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use uuid::Uuid;

/// A row of such a table.
pub trait Record: Clone + PartialEq + Send + Sync + 'static {
    type Id: Id + Column;

    fn id(&self) -> Self::Id;
    /// Starts at 1. It is also the ETag.
    fn revision(&self) -> i64;
    /// Makes this the next revision.
    fn revise(&mut self, now: Timestamp);
    /// Whether a change of such a row can change the channels of an open incident.
    const ROUTES_ALERTS: bool = false;
    /// The columns in the order of [`Table::insert`], without the organisation.
    fn values(&self) -> Result<Vec<Value>, StoreError>;
}

/// The statements of one table. `$1` is the organisation.
#[derive(Debug)]
pub struct Table<R: 'static> {
    /// The row with the id `$2`.
    pub get: &'static str,
    /// The same with `FOR UPDATE`.
    pub lock: &'static str,
    /// At most `$3` rows after the id `$2`. Values of a filter start at `$4`.
    pub list: &'static str,
    /// Whether lists begin with the newest row.
    pub newest_first: bool,
    /// `found`: how many rows count towards the limit. Values of a filter start at `$2`.
    pub count: &'static str,
    /// `$2` is the id. The other columns follow.
    pub insert: &'static str,
    /// Writes every column, numbered as in `insert`.
    pub update: &'static str,
    pub read: fn(&Row) -> Result<R, StoreError>,
}

impl<R: Record> Table<R> {
    /// The row with this id.
    pub async fn get(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        id: R::Id,
    ) -> Result<Option<R>, StoreError> {
        let row = tx.fetch_optional(self.get, params![organisation, id.as_uuid()]).await?;
        row.as_ref().map(self.read).transpose()
    }

    /// The row with this id, locked until the commit.
    pub async fn lock(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        id: R::Id,
    ) -> Result<Option<R>, StoreError> {
        let sql = tx.for_update(self.get, self.lock);
        let row = tx.fetch_optional(sql, params![organisation, id.as_uuid()]).await?;
        row.as_ref().map(self.read).transpose()
    }

    /// Like [`Self::lock`], if there is an id.
    pub async fn lock_some(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        id: Option<R::Id>,
    ) -> Result<Option<R>, StoreError> {
        let Some(id) = id else { return Ok(None) };
        self.lock(tx, organisation, id).await
    }

    /// A page of at most `limit` rows, after the id `after`.
    pub async fn list(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        after: Option<R::Id>,
        limit: i64,
        filter: Vec<Value>,
    ) -> Result<Vec<R>, StoreError> {
        let first = if self.newest_first { Uuid::max() } else { Uuid::nil() };
        let mut values = params![organisation, after.map_or(first, Id::as_uuid), limit];
        values.extend(filter);
        tx.fetch_all(self.list, values).await?.iter().map(self.read).collect()
    }

    /// How many rows count towards the limit.
    pub async fn count(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        filter: Vec<Value>,
    ) -> Result<i64, StoreError> {
        let mut values = params![organisation];
        values.extend(filter);
        let row = tx.fetch_optional(self.count, values).await?;
        row.map_or(Ok(0), |row| row.get("found"))
    }

    /// Adds a row. Returns [`StoreError::Conflict`] if its name is taken.
    pub async fn insert(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        row: &R,
    ) -> Result<(), StoreError> {
        self.write(tx, self.insert, organisation, row).await
    }

    /// Writes a row that [`Self::lock`] has locked. Returns [`StoreError::Conflict`] if its new
    /// name is taken.
    pub async fn update(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        row: &R,
    ) -> Result<(), StoreError> {
        self.write(tx, self.update, organisation, row).await
    }

    async fn write(
        &self,
        tx: &mut Tx,
        sql: &'static str,
        organisation: OrganisationId,
        row: &R,
    ) -> Result<(), StoreError> {
        let mut values = params![organisation];
        values.extend(row.values()?);
        tx.execute(sql, values).await?;
        if R::ROUTES_ALERTS {
            super::alerts::marks::all(tx, organisation).await?;
        }
        Ok(())
    }
}
