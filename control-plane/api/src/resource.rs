//! Generic CRUD handlers for simple resources, which are stored as one row each.
//!
//! A resource implements [`CrudResource`] for its response type. Its endpoints parse the request
//! and then delegate to the corresponding function in this module.

use super::create::{Begun, Create, CreateRequest};
use super::page::{Page, PageQuery, Paged};
use super::precondition::{IfMatch, etag};
use super::returned::ClientRevision;
use super::v1::Put;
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
    pub(super) async fn owners<R: Record>(
        &mut self,
        kind: &str,
        rows: &[R],
    ) -> Result<BTreeMap<R::Id, String>, StoreError> {
        sources::load_source_names(self.tx, self.caller.organisation, kind, rows.iter().map(R::id).collect())
            .await
    }
}

/// Defines how a simple resource is stored, validated and returned. Implemented by the resource's
/// response type.
pub(super) trait View: Auditable + Serialize + Send + Sync + Sized {
    type Row: Record;
    /// The body of a create request.
    type New: Send;
    /// The body of an update request.
    type Change: Send;

    const TABLE: &'static Table<Self::Row>;
    /// The resource's name in error messages.
    const NAME: &'static str;
    /// The maximum number per organisation, and the plural name to use in the error message.
    const LIMIT: (i64, &'static str);

    /// Builds a new row from a create request.
    fn create(
        at: &mut Context<'_>,
        new: Self::New,
    ) -> impl Future<Output = Result<Self::Row, Problem>> + Send;

    /// Applies an update to `row`. Returns errors for any attempts to modify immutable fields.
    fn change(
        row: &mut Self::Row,
        change: Self::Change,
        now: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem>;

    /// Validates a new or updated row, and returns all errors.
    fn check(
        at: &mut Context<'_>,
        row: &Self::Row,
    ) -> impl Future<Output = Result<Vec<FieldProblem>, StoreError>> + Send;

    /// Converts rows to responses, preserving their order.
    fn show(
        at: &mut Context<'_>,
        rows: Vec<Self::Row>,
    ) -> impl Future<Output = Result<Vec<Self>, StoreError>> + Send;

    /// Updates anything that depends on a new or updated row, in the same transaction.
    fn follow(
        _at: &mut Context<'_>,
        _before: Option<&Self::Row>,
        _row: &Self::Row,
    ) -> impl Future<Output = Result<(), StoreError>> + Send {
        async { Ok(()) }
    }

    /// Wakes the background tasks affected by a committed change.
    fn committed(api: &Api) {
        api.shared.wake.correlator.notify_one();
    }

    /// Returns the filter passed to [`Table::count`] when enforcing the per-organisation limit.
    fn counted(_now: Timestamp) -> Vec<Value> {
        Vec::new()
    }

    /// Returns the response's `ETag`. It must start with the revision, and change whenever the
    /// response does.
    fn etag(&self) -> HeaderValue;
}

pub(super) async fn get<V: View>(
    api: &Api,
    caller: Caller,
    id: <V::Row as Record>::Id,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let row = V::TABLE.get(&mut tx, caller.organisation, id).await?;
    let view: V = show(&mut Context { tx: &mut tx, caller, now }, row).await?;
    Ok(([(ETAG, view.etag())], Json(view)).into_response())
}

/// Returns one page of resources. `filter` receives the current time and returns the filter for
/// [`Table::list`].
pub(super) async fn list<V: View>(
    api: &Api,
    caller: Caller,
    query: &PageQuery,
    filter: impl FnOnce(Timestamp) -> Vec<Value>,
) -> Result<Paged<V>, Problem> {
    let (after, limit) = (query.after_id()?, query.rows()?);
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let rows = V::TABLE.list(&mut tx, caller.organisation, after, limit, filter(now)).await?;
    let Page { items, next_cursor } = Paged::new(rows, query, |row| row.id().to_string())?.0;
    let items = V::show(&mut Context { tx: &mut tx, caller, now }, items).await?;
    Ok(Paged(Page { items, next_cursor }))
}

pub(super) async fn create<V: View>(
    api: &Api,
    caller: Caller,
    request: CreateRequest,
    body: &[u8],
    new: Draft<V::New>,
) -> Result<Response, Problem> {
    let mut create = match Create::begin(api, caller, request, body).await? {
        Begun::Fresh(create) => create,
        Begun::Replayed(response) => return Ok(response),
    };

    let now = create.now;
    let view: V = add(&mut Context { tx: &mut create.tx, caller, now }, new).await?;
    let response = create.finish(api, &view).await?;
    V::committed(api);
    Ok(response)
}

/// Applies a resource from a configuration file, updating the `existing` row or creating a new one.
pub(super) async fn put<V: View>(
    (tx, caller): (&mut Tx, Caller),
    name: String,
    present: Option<V::Row>,
    body: (
        impl FnOnce() -> Result<Draft<V::New>, Problem>,
        impl FnOnce(<V::Row as Record>::Id) -> Result<Draft<V::Change>, Problem>,
    ),
) -> Result<Put, Problem> {
    let now = tx.now().await?;
    let mut at = Context { tx, caller, now };
    let Some(present) = present else {
        let view = add::<V>(&mut at, body.0()?).await?;
        let changes = Diff::added(&view);
        record(at.tx, &caller, "created", V::NAME, &view, changes.clone()).await?;
        let id = view.audit_fields()["id"].as_str().and_then(|id| id.parse().ok());
        return Ok(Put { id, name, is_new: true, changes: changes.into() });
    };

    let id = present.id();
    let (_, changes) = revise::<V>(&mut at, present, body.1(id)?).await?;
    Ok(Put { id: Some(id.as_uuid()), name, is_new: false, changes })
}

/// Validates and inserts a new row.
pub(super) async fn add<V: View>(at: &mut Context<'_>, new: Draft<V::New>) -> Result<V, Problem> {
    let organisation = at.caller.organisation;
    let row = V::create(at, new.value).await?;
    require::<V>(at, &row, new.problems).await?;

    let (limit, counted) = V::LIMIT;
    if V::TABLE.count(at.tx, organisation, V::counted(at.now)).await? >= limit {
        let detail = format!("an organisation may have at most {limit} {counted}");
        return Err(Problem::conflict(detail));
    }

    V::TABLE.insert(at.tx, organisation, &row).await.map_err(name_taken::<V>)?;
    V::follow(at, None, &row).await?;
    show(at, Some(row)).await
}

/// Handles an update request. The revision is not incremented if nothing changes.
pub(super) async fn change<V: View>(
    api: &Api,
    caller: Caller,
    id: <V::Row as Record>::Id,
    preconditions: &IfMatch,
    (seen, change): (ClientRevision, Draft<V::Change>),
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let before = lock::<V>(&mut tx, caller, id, preconditions).await?;
    seen.require(before.revision())?;

    let now = tx.now().await?;
    let mut at = Context { tx: &mut tx, caller, now };
    let (row, _) = revise::<V>(&mut at, before, change).await?;
    let tag = etag(row.revision());
    let view: V = show(&mut at, Some(row)).await?;

    tx.commit().await?;
    V::committed(api);
    Ok(([(ETAG, tag)], Json(view)).into_response())
}

/// Validates and applies an update to a locked row. Returns the updated row and the changed fields.
pub(super) async fn revise<V: View>(
    at: &mut Context<'_>,
    before: V::Row,
    change: Draft<V::Change>,
) -> Result<(V::Row, Changes), Problem> {
    let mut row = before.clone();
    let mut problems = change.problems;
    problems.extend(V::change(&mut row, change.value, at.now)?);
    if row == before && problems.is_empty() {
        return Ok((row, Changes::new()));
    }

    require::<V>(at, &row, problems).await?;
    save::<V>(at, before, row).await
}

/// Stores a new revision of a locked row without validating it, and records the change in the audit
/// log.
pub(super) async fn save<V: View>(
    at: &mut Context<'_>,
    before: V::Row,
    mut row: V::Row,
) -> Result<(V::Row, Changes), Problem> {
    row.bump_revision(at.now);
    let caller = at.caller;
    V::TABLE.update(at.tx, caller.organisation, &row).await.map_err(name_taken::<V>)?;
    V::follow(at, Some(&before), &row).await?;

    let old: V = show(at, Some(before)).await?;
    let new: V = show(at, Some(row.clone())).await?;
    let changes = Diff::between(&old, &new);
    record(at.tx, &caller, "changed", V::NAME, &old, changes.clone()).await?;
    Ok((row, changes.into()))
}

/// Locks the row until the transaction ends. Fails with HTTP 412 if `If-Match` does not match its
/// revision.
pub(super) async fn lock<V: View>(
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
pub(super) async fn record(
    tx: &mut Tx,
    caller: &Caller,
    action: &'static str,
    kind: &str,
    view: &impl Auditable,
    changes: Diff,
) -> Result<(), StoreError> {
    let view = view.audit_fields();
    let text = |name: &str| view[name].as_str().unwrap_or_default();
    let name =
        ["name", "comment", "reason", "title"].into_iter().map(text).find(|it| !it.is_empty());
    let name = name.unwrap_or_default();
    let kind = kind.replace(' ', "-");
    audit::record(tx, caller, AuditEvent { action, kind: &kind, id: text("id").to_owned(), name, changes })
        .await
}

/// Records the deletion of a locked row in the audit log.
pub(super) async fn record_end<V: View>(
    tx: &mut Tx,
    caller: Caller,
    row: V::Row,
) -> Result<(), Problem> {
    let now = tx.now().await?;
    let view: V = show(&mut Context { tx, caller, now }, Some(row)).await?;
    Ok(record(tx, &caller, "deleted", V::NAME, &view, Diff::default()).await?)
}

async fn show<V: View>(at: &mut Context<'_>, row: Option<V::Row>) -> Result<V, Problem> {
    let views = V::show(at, row.into_iter().collect()).await?;
    views.into_iter().next().ok_or_else(|| Problem::not_found(V::NAME))
}

/// Fails if `problems` is not empty or the row is invalid.
async fn require<V: View>(
    at: &mut Context<'_>,
    row: &V::Row,
    problems: Vec<FieldProblem>,
) -> Result<(), Problem> {
    let problems = merge_problems(problems, V::check(at, row).await?);
    if problems.is_empty() { Ok(()) } else { Err(Problem::invalid(problems)) }
}

fn name_taken<V: View>(error: StoreError) -> Problem {
    match error {
        StoreError::Conflict => {
            Problem::taken("name", format!("is the name of another {}", V::NAME))
        }
        other => other.into(),
    }
}
