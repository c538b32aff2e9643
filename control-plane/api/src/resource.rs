//! Generic CRUD handlers for simple resources, which are stored as one row each.
//!
//! A resource implements [`CrudResource`] for its response type. Its endpoints parse the request
//! and then delegate to the corresponding function in this module.

use super::create::{BeginOutcome, CreateOperation, CreateRequest};
use super::page::{Page, PageQuery, Paged};
use super::precondition::{IfMatch, etag};
use super::returned::ClientRevision;
use super::v1::UpsertOutcome;
use super::{Api, Problem};
use axum::Json;
use axum::response::{IntoResponse, Response};
use http::HeaderValue;
use http::header::ETAG;
use hyperverge_control_core::audit::{Auditable, Diff};
use hyperverge_control_core::ids::Id as _;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::audit::{self, AuditEvent, Changes};
use hyperverge_control_store::{Record, StoreError, Table, Tx, Value, sources};
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use std::collections::BTreeMap;

/// The transaction, caller and current time of a request.
pub(super) struct Context<'a> {
    pub tx: &'a mut Tx,
    pub caller: Caller,
    pub now: Timestamp,
}

impl Context<'_> {
    /// Returns the source that manages each row, keyed by row ID. `kind` is the resource kind as
    /// written in configuration files.
    pub(super) async fn load_sources<R: Record>(
        &mut self,
        kind: &str,
        rows: &[R],
    ) -> Result<BTreeMap<R::Id, String>, StoreError> {
        sources::load_source_names(
            self.tx,
            self.caller.organisation,
            kind,
            rows.iter().map(R::id).collect(),
        )
        .await
    }
}

/// Defines how a simple resource is stored, validated and returned. Implemented by the resource's
/// response type.
pub(super) trait CrudResource: Auditable + Serialize + Send + Sync + Sized {
    type Row: Record;
    /// The body of a create request.
    type New: Send;
    /// The body of an update request.
    type Update: Send;

    const TABLE: &'static Table<Self::Row>;
    /// The resource's name in error messages.
    const NAME: &'static str;
    /// The maximum number per organisation, and the plural name to use in the error message.
    const LIMIT: (i64, &'static str);

    /// Builds a new row from a create request.
    fn build_row(
        ctx: &mut Context<'_>,
        request: Self::New,
    ) -> impl Future<Output = Result<Self::Row, Problem>> + Send;

    /// Applies an update to `row`. Returns errors for any attempts to modify immutable fields.
    fn apply_update(
        row: &mut Self::Row,
        update: Self::Update,
        now: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem>;

    /// Validates a new or updated row, and returns all errors.
    fn validate(
        ctx: &mut Context<'_>,
        row: &Self::Row,
    ) -> impl Future<Output = Result<Vec<FieldProblem>, StoreError>> + Send;

    /// Converts rows to responses, preserving their order.
    fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<Self::Row>,
    ) -> impl Future<Output = Result<Vec<Self>, StoreError>> + Send;

    /// Updates anything that depends on a new or updated row, in the same transaction.
    fn after_write(
        _ctx: &mut Context<'_>,
        _old_row: Option<&Self::Row>,
        _row: &Self::Row,
    ) -> impl Future<Output = Result<(), StoreError>> + Send {
        async { Ok(()) }
    }

    /// Wakes the background tasks affected by a committed change.
    fn after_commit(api: &Api) {
        api.shared.wake_signals.correlator.notify_one();
    }

    /// Returns the filter passed to [`Table::count`] when enforcing the per-organisation limit.
    fn count_filter(_now: Timestamp) -> Vec<Value> {
        Vec::new()
    }

    /// Returns the response's `ETag`. It must start with the revision, and change whenever the
    /// response does.
    fn etag(&self) -> HeaderValue;
}

pub(super) async fn get<V: CrudResource>(
    api: &Api,
    caller: Caller,
    id: <V::Row as Record>::Id,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let row = V::TABLE.get(&mut tx, caller.organisation, id).await?;
    let view: V = row_to_response(&mut Context { tx: &mut tx, caller, now }, row).await?;
    Ok(([(ETAG, view.etag())], Json(view)).into_response())
}

/// Returns one page of resources. `filter` receives the current time and returns the filter for
/// [`Table::list`].
pub(super) async fn list<V: CrudResource>(
    api: &Api,
    caller: Caller,
    query: &PageQuery,
    filter: impl FnOnce(Timestamp) -> Vec<Value>,
) -> Result<Paged<V>, Problem> {
    let after_id = query.cursor_id()?;
    let limit = query.fetch_limit()?;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let rows = V::TABLE.list(&mut tx, caller.organisation, after_id, limit, filter(now)).await?;
    let Page { items, next_cursor } = Paged::new(rows, query, |row| row.id().to_string())?.0;
    let items = V::from_rows(&mut Context { tx: &mut tx, caller, now }, items).await?;
    Ok(Paged(Page { items, next_cursor }))
}

pub(super) async fn create<V: CrudResource>(
    api: &Api,
    caller: Caller,
    request: CreateRequest,
    body: &[u8],
    draft: Draft<V::New>,
) -> Result<Response, Problem> {
    let mut operation = match CreateOperation::begin(api, caller, request, body).await? {
        BeginOutcome::Started(operation) => operation,
        BeginOutcome::Replayed(response) => return Ok(response),
    };

    let now = operation.now;
    let view: V = insert(&mut Context { tx: &mut operation.tx, caller, now }, draft).await?;
    let response = operation.finish(api, &view).await?;
    V::after_commit(api);
    Ok(response)
}

/// Applies a resource from a configuration file, updating `existing_row` or creating a new row.
pub(super) async fn upsert<V: CrudResource>(
    tx: &mut Tx,
    caller: Caller,
    name: String,
    existing_row: Option<V::Row>,
    parsers: (
        impl FnOnce() -> Result<Draft<V::New>, Problem>,
        impl FnOnce(<V::Row as Record>::Id) -> Result<Draft<V::Update>, Problem>,
    ),
) -> Result<UpsertOutcome, Problem> {
    let now = tx.now().await?;
    let mut ctx = Context { tx, caller, now };
    let Some(existing_row) = existing_row else {
        let view = insert::<V>(&mut ctx, parsers.0()?).await?;
        let changes = Diff::added(&view);
        audit_change(ctx.tx, &caller, "created", V::NAME, &view, changes.clone()).await?;
        let id = view.audit_fields()["id"].as_str().and_then(|id| id.parse().ok());
        return Ok(UpsertOutcome { id, name, is_new: true, changes: changes.into() });
    };

    let id = existing_row.id();
    let (_, changes) = update_locked_row::<V>(&mut ctx, existing_row, parsers.1(id)?).await?;
    Ok(UpsertOutcome { id: Some(id.as_uuid()), name, is_new: false, changes })
}

/// Validates and inserts a new row.
pub(super) async fn insert<V: CrudResource>(
    ctx: &mut Context<'_>,
    draft: Draft<V::New>,
) -> Result<V, Problem> {
    let organisation = ctx.caller.organisation;
    let row = V::build_row(ctx, draft.value).await?;
    ensure_valid::<V>(ctx, &row, draft.problems).await?;

    let (limit, plural) = V::LIMIT;
    if V::TABLE.count(ctx.tx, organisation, V::count_filter(ctx.now)).await? >= limit {
        let detail = format!("an organisation may have at most {limit} {plural}");
        return Err(Problem::conflict(detail));
    }

    V::TABLE.insert(ctx.tx, organisation, &row).await.map_err(map_name_conflict::<V>)?;
    V::after_write(ctx, None, &row).await?;
    row_to_response(ctx, Some(row)).await
}

/// Handles an update request. The revision is not incremented if nothing changes.
pub(super) async fn update<V: CrudResource>(
    api: &Api,
    caller: Caller,
    id: <V::Row as Record>::Id,
    preconditions: &IfMatch,
    (client_revision, patch): (ClientRevision, Draft<V::Update>),
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let old_row = lock::<V>(&mut tx, caller, id, preconditions).await?;
    client_revision.require(old_row.revision())?;

    let now = tx.now().await?;
    let mut ctx = Context { tx: &mut tx, caller, now };
    let (row, _) = update_locked_row::<V>(&mut ctx, old_row, patch).await?;
    let tag = etag(row.revision());
    let view: V = row_to_response(&mut ctx, Some(row)).await?;

    tx.commit().await?;
    V::after_commit(api);
    Ok(([(ETAG, tag)], Json(view)).into_response())
}

/// Validates and applies an update to a locked row. Returns the updated row and the changed fields.
pub(super) async fn update_locked_row<V: CrudResource>(
    ctx: &mut Context<'_>,
    old_row: V::Row,
    patch: Draft<V::Update>,
) -> Result<(V::Row, Changes), Problem> {
    let mut row = old_row.clone();
    let mut problems = patch.problems;
    problems.extend(V::apply_update(&mut row, patch.value, ctx.now)?);
    if row == old_row && problems.is_empty() {
        return Ok((row, Changes::new()));
    }

    ensure_valid::<V>(ctx, &row, problems).await?;
    save_revision::<V>(ctx, old_row, row).await
}

/// Stores a new revision of a locked row without validating it, and records the change in the audit
/// log.
pub(super) async fn save_revision<V: CrudResource>(
    ctx: &mut Context<'_>,
    old_row: V::Row,
    mut row: V::Row,
) -> Result<(V::Row, Changes), Problem> {
    row.bump_revision(ctx.now);
    let caller = ctx.caller;
    V::TABLE.update(ctx.tx, caller.organisation, &row).await.map_err(map_name_conflict::<V>)?;
    V::after_write(ctx, Some(&old_row), &row).await?;

    let old_resource: V = row_to_response(ctx, Some(old_row)).await?;
    let new_resource: V = row_to_response(ctx, Some(row.clone())).await?;
    let changes = Diff::between(&old_resource, &new_resource);
    audit_change(ctx.tx, &caller, "changed", V::NAME, &old_resource, changes.clone()).await?;
    Ok((row, changes.into()))
}

/// Locks the row until the transaction ends. Fails with HTTP 412 if `If-Match` does not match its
/// revision.
pub(super) async fn lock<V: CrudResource>(
    tx: &mut Tx,
    caller: Caller,
    id: <V::Row as Record>::Id,
    preconditions: &IfMatch,
) -> Result<V::Row, Problem> {
    let row = V::TABLE.lock(tx, caller.organisation, id).await?;
    let row = row.ok_or_else(|| Problem::not_found(V::NAME))?;
    preconditions.require(row.revision())?;
    Ok(row)
}

/// Records an action on `view` in the audit log.
pub(super) async fn audit_change(
    tx: &mut Tx,
    caller: &Caller,
    action: &'static str,
    kind: &str,
    view: &impl Auditable,
    changes: Diff,
) -> Result<(), StoreError> {
    let fields = view.audit_fields();
    let string_field = |name: &str| fields[name].as_str().unwrap_or_default();
    let name = ["name", "comment", "reason", "title"]
        .into_iter()
        .map(string_field)
        .find(|value| !value.is_empty());
    let name = name.unwrap_or_default();
    let kind = kind.replace(' ', "-");
    audit::record(
        tx,
        caller,
        AuditEvent { action, kind: &kind, id: string_field("id").to_owned(), name, changes },
    )
    .await
}

/// Records the deletion of a locked row in the audit log.
pub(super) async fn audit_deletion<V: CrudResource>(
    tx: &mut Tx,
    caller: Caller,
    row: V::Row,
) -> Result<(), Problem> {
    let now = tx.now().await?;
    let view: V = row_to_response(&mut Context { tx, caller, now }, Some(row)).await?;
    Ok(audit_change(tx, &caller, "deleted", V::NAME, &view, Diff::default()).await?)
}

async fn row_to_response<V: CrudResource>(
    ctx: &mut Context<'_>,
    row: Option<V::Row>,
) -> Result<V, Problem> {
    let views = V::from_rows(ctx, row.into_iter().collect()).await?;
    views.into_iter().next().ok_or_else(|| Problem::not_found(V::NAME))
}

/// Fails if `problems` is not empty or the row is invalid.
async fn ensure_valid<V: CrudResource>(
    ctx: &mut Context<'_>,
    row: &V::Row,
    problems: Vec<FieldProblem>,
) -> Result<(), Problem> {
    let problems = merge_problems(problems, V::validate(ctx, row).await?);
    if problems.is_empty() { Ok(()) } else { Err(Problem::invalid(problems)) }
}

fn map_name_conflict<V: CrudResource>(error: StoreError) -> Problem {
    match error {
        StoreError::Conflict => {
            Problem::field_conflict("name", format!("is the name of another {}", V::NAME))
        }
        other => other.into(),
    }
}
