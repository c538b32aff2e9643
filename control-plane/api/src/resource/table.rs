//! Storage for resources that are one row of a [`Table`].

use super::changes::audit_write;
use super::{Access, ApiFuture, Context, Kind, Loaded, Stored, Writable};
use crate::Problem;
use crate::page::{PageQuery, Paged};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::{Record, StoreError, Table, Value, sources};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeMap;

pub(crate) trait TableResource: Writable<Row: Record> {
    const TABLE: &'static Table<Self::Row>;
    /// The maximum number per organisation.
    const LIMIT: i64;

    /// Validates a new or updated row, and returns all errors.
    fn validate(
        ctx: &mut Context<'_>,
        old_row: Option<&Self::Row>,
        row: &Self::Row,
    ) -> impl ApiFuture<Vec<FieldProblem>>;

    /// Updates anything that depends on a new or updated row, in the same transaction.
    fn after_write(
        _ctx: &mut Context<'_>,
        _old_row: Option<&Self::Row>,
        _row: &Self::Row,
    ) -> impl Future<Output = Result<(), StoreError>> + Send {
        async { Ok(()) }
    }

    /// Returns the filter passed to [`Table::count`] when enforcing the limit.
    fn count_filter(_now: Timestamp) -> Vec<Value> {
        Vec::new()
    }
}

/// Validates a row, and inserts it or stores it as the next revision of `old_row`.
pub(crate) async fn store<R: TableResource>(
    ctx: &mut Context<'_>,
    old_row: Option<R::Row>,
    draft: Draft<R::Row>,
) -> Result<Stored<R::Row>, Problem> {
    if old_row.as_ref() == Some(&draft.value) && draft.problems.is_empty() {
        return Ok(draft.value.into());
    }
    let problems = R::validate(ctx, old_row.as_ref(), &draft.value).await?;
    let row = draft.into_result(problems).map_err(Problem::invalid)?;
    write::<R>(ctx, old_row.as_ref(), row).await
}

/// Stores and audits a new revision of a locked row without validating it, for example to follow
/// the rename of a resource that it references.
pub(crate) async fn save_revision<R: TableResource>(
    ctx: &mut Context<'_>,
    old_row: R::Row,
    row: R::Row,
) -> Result<R, Problem> {
    let old = Loaded::<R>::new(ctx, old_row).await?;
    let stored = write::<R>(ctx, Some(&old.row), row).await?;
    Ok(audit_write(ctx, Some(old.view), stored).await?.view)
}

async fn write<R: TableResource>(
    ctx: &mut Context<'_>,
    old_row: Option<&R::Row>,
    mut row: R::Row,
) -> Result<Stored<R::Row>, Problem> {
    let result = if old_row.is_some() {
        row.bump_revision(ctx.now);
        R::TABLE.update(ctx.tx, ctx.organisation, &row).await
    } else {
        let count = R::TABLE.count(ctx.tx, ctx.organisation, R::count_filter(ctx.now)).await?;
        R::KIND.check_limit(count, R::LIMIT)?;
        R::TABLE.insert(ctx.tx, ctx.organisation, &row).await
    };
    result.map_err(|error| R::KIND.write_error(error))?;
    R::after_write(ctx, old_row, &row).await?;
    Ok(row.into())
}

impl Context<'_> {
    pub(crate) async fn load_row<R: Record>(
        &mut self,
        table: &Table<R>,
        id: R::Id,
        access: Access<'_>,
    ) -> Result<Option<R>, Problem> {
        Ok(match access {
            Access::Read => table.get(self.tx, self.organisation, id).await?,
            Access::Write { .. } => table.lock(self.tx, self.organisation, id).await?,
        })
    }

    /// Loads one page. `filter` contains the extra parameters of [`Table::list`].
    pub(crate) async fn load_rows<R: Record>(
        &mut self,
        table: &Table<R>,
        page: &PageQuery,
        filter: Vec<Value>,
    ) -> Result<Paged<R>, Problem> {
        let limit = page.fetch_limit()?;
        let rows = table.list(self.tx, self.organisation, page.cursor_id()?, limit, filter).await?;
        Paged::new(rows, page, |row| row.id().to_string())
    }

    /// Returns the source that manages each row, keyed by row ID.
    pub(crate) async fn load_sources<R: Record>(
        &mut self,
        kind: &Kind,
        rows: &[R],
    ) -> Result<BTreeMap<R::Id, String>, StoreError> {
        let ids = rows.iter().map(R::id).collect();
        sources::load_source_names(self.tx, self.organisation, kind.file_kind, ids).await
    }
}
