//! Endpoints for listing and exporting the audit log.

use crate::caller::Admin;
use crate::input::Params;
use crate::limits::{MAX_AUDIT_EXPORT_ENTRIES, MAX_PAGE_SIZE};
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, ETAG};
use hyperverge_control_core::audit::escape_csv_cell;
use hyperverge_control_core::ids::AuditEntryId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::audit::{self, Entry, Filter};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list)).routes(routes!(export))
}

/// Filter parameters for the audit log.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct AuditQuery {
    /// Filters by actor: a user's email address, or `token <name>` for an API token.
    actor: Option<String>,
    /// Filters by resource kind, such as `monitor`.
    kind: Option<String>,
    /// Filters by resource ID or name.
    subject: Option<String>,
    /// The start of the time range.
    from: Option<ApiTimestamp>,
    /// The end of the time range.
    to: Option<ApiTimestamp>,
}

/// Format and filter parameters for an audit log export.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct ExportQuery {
    /// `jsonl` (one JSON object per line) or `csv`.
    #[param(default = "jsonl")]
    format: Option<String>,
    /// Filters by actor: a user's email address, or `token <name>` for an API token.
    actor: Option<String>,
    /// Filters by resource kind, such as `monitor`.
    kind: Option<String>,
    /// Filters by resource ID or name.
    subject: Option<String>,
    /// The start of the time range.
    from: Option<ApiTimestamp>,
    /// The end of the time range.
    to: Option<ApiTimestamp>,
}

/// An audit log entry, which records a change made by a user or API token.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = AuditEntry)]
struct EntryView {
    id: Uuid,
    at: ApiTimestamp,
    /// Who made the change: a user's email address, or `token <name>` for an API token, as it was
    /// at the time.
    actor: String,
    /// The network that the request came from. Empty for changes made by the SSO provider or
    /// directly on the server.
    origin: String,
    #[schema(example = "changed")]
    action: String,
    #[schema(example = "monitor")]
    kind: String,
    subject_id: String,
    subject: String,
    /// The changed fields, each as `[before, after]`, excluding secrets.
    #[schema(value_type = Object, example = json!({"interval": ["60s", "30s"]}))]
    changes: Map<String, Value>,
}

/// Lists audit log entries, most recent first.
#[utoipa::path(get, path = "/audit-log", tag = "people", operation_id = "list_audit_log",
    params(PageQuery, AuditQuery), responses((status = 200, body = Page<EntryView>)))]
async fn list(
    State(api): State<Api>,
    Admin(caller): Admin,
    ListQuery { page, filter: query }: ListQuery<AuditQuery>,
) -> Result<Paged<EntryView>, Problem> {
    let before_id = page.cursor_id()?.unwrap_or(AuditEntryId::max());
    let filter = build_filter(query.actor, query.kind, query.subject, query.from, query.to);
    let mut tx = api.shared.store.read().await?;
    let rows =
        audit::list_page(&mut tx, caller.organisation, &filter, before_id, page.fetch_limit()?)
            .await?;
    Ok(Paged::new(rows, &page, |entry| entry.id.to_string())?.map(EntryView::from))
}

/// Exports up to 100,000 audit log entries as a file, most recent first. If more entries match,
/// the `hyperverge-warning` header says where to continue.
#[utoipa::path(get, path = "/audit-log/export", tag = "people", operation_id = "export_audit_log",
    params(ExportQuery), responses((status = 200, body = String, content_type = "text/plain")))]
async fn export(
    State(api): State<Api>,
    Admin(caller): Admin,
    Params(query): Params<ExportQuery>,
) -> Result<Response, Problem> {
    let (extension, format_entry): (_, fn(&EntryView) -> String) = match query.format.as_deref() {
        None | Some("jsonl") => ("jsonl", to_json_line),
        Some("csv") => ("csv", to_csv_row),
        Some(_) => return Err(Problem::invalid_field("format", "must be jsonl or csv")),
    };
    let filter = build_filter(query.actor, query.kind, query.subject, query.from, query.to);

    let mut tx = api.shared.store.read().await?;
    let latest_entries =
        audit::list_page(&mut tx, caller.organisation, &filter, AuditEntryId::max(), 1).await?;
    // Entries are immutable, so the latest entry's ID can serve as the `ETag` for the whole export.
    let latest_id = latest_entries.first().map(|entry| entry.id).unwrap_or_default();
    let first_omitted =
        audit::find_after_latest(&mut tx, caller.organisation, &filter, MAX_AUDIT_EXPORT_ENTRIES)
            .await?;
    drop(tx);

    let header_row = if extension == "csv" { CSV_HEADER } else { "" };
    // Stream the entries one page at a time to keep memory use low.
    let chunks = stream::try_unfold(
        (AuditEntryId::max(), MAX_AUDIT_EXPORT_ENTRIES),
        move |(before_id, remaining_entries)| {
            let shared = api.shared.clone();
            let filter = filter.clone();
            async move {
                let mut tx = shared.store.read().await?;
                let page_size = remaining_entries.min(MAX_PAGE_SIZE);
                let entries =
                    audit::list_page(&mut tx, caller.organisation, &filter, before_id, page_size)
                        .await?;
                let next_state =
                    entries.last().map(|last_entry| (last_entry.id, remaining_entries - page_size));
                let text: String =
                    entries.into_iter().map(|entry| format_entry(&entry.into())).collect();
                Ok::<_, StoreError>(next_state.map(|state| (text, state)))
            }
        },
    );

    let headers = [
        (CONTENT_TYPE, "text/plain; charset=utf-8".to_owned()),
        (CONTENT_DISPOSITION, format!("attachment; filename=audit-log.{extension}")),
        (ETAG, format!("\"{latest_id}\"")),
    ];
    let body = stream::iter([Ok(header_row.to_owned())]).chain(chunks);
    let warning = first_omitted.map(|entry| {
        let message = format!(
            "this export stops after {MAX_AUDIT_EXPORT_ENTRIES} entries; for older entries, export \
             again up to {}",
            ApiTimestamp::from(entry.at)
        );
        [("hyperverge-warning", message)]
    });
    Ok((headers, warning, Body::from_stream(body)).into_response())
}

const CSV_HEADER: &str = "at,actor,origin,action,kind,subject_id,subject,changes\r\n";

fn to_json_line(entry: &EntryView) -> String {
    serde_json::to_string(entry).map(|line| line + "\n").unwrap_or_default()
}

fn to_csv_row(entry: &EntryView) -> String {
    let timestamp = serde_json::to_value(entry.at).unwrap_or_default();
    let changes = Value::Object(entry.changes.clone()).to_string();
    let cells = [
        timestamp.as_str().unwrap_or_default(),
        &entry.actor,
        &entry.origin,
        &entry.action,
        &entry.kind,
        &entry.subject_id,
        &entry.subject,
        &changes,
    ];
    cells.map(escape_csv_cell).join(",") + "\r\n"
}

fn build_filter(
    actor: Option<String>,
    kind: Option<String>,
    subject: Option<String>,
    from: Option<ApiTimestamp>,
    to: Option<ApiTimestamp>,
) -> Filter {
    let from = from.map_or(Timestamp::UNIX_EPOCH, Timestamp::from);
    let to = to.map_or(Timestamp::MAX, Timestamp::from);
    Filter { actor, kind, subject, from, to }
}

impl From<Entry> for EntryView {
    fn from(entry: Entry) -> Self {
        let Entry { id, at: time, actor, origin, action, kind, subject_id, subject, changes } =
            entry;
        let at = ApiTimestamp::from(time);
        Self { id: id.as_uuid(), at, actor, origin, action, kind, subject_id, subject, changes }
    }
}
