//! The API representation of status pages, and the validation that requires database access.

use super::body::{CreateStatusPage, StatusPageChange, convert_all};
use crate::precondition::{etag, etag_with_source, etag_with_state, short_hash};
use crate::resource::{self, Context, CrudResource};
use crate::{Problem, Timestamp as ApiTimestamp, limits};
use http::HeaderValue;
use hyperverge_api_types as types;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::status_page::{StatusPage, renamed_components};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::status_pages::{self, STATUS_PAGES, StoredPage, former_names};
use hyperverge_control_store::{StoreError, Table, Tx, monitors, references, regions};
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;

impl CrudResource for types::StatusPage {
    type Row = StoredPage;
    type New = CreateStatusPage;
    type Update = StatusPageChange;

    const TABLE: &'static Table<StoredPage> = &STATUS_PAGES;
    const NAME: &'static str = "status page";
    const LIMIT: (i64, &'static str) = (limits::MAX_STATUS_PAGES, "status pages");

    async fn build_row(
        ctx: &mut Context<'_>,
        request: CreateStatusPage,
    ) -> Result<StoredPage, Problem> {
        let id = hyperverge_control_base::clock::new_id();
        let now = ctx.now;
        Ok(StoredPage { id, page: request.into(), revision: 1, created_at: now, updated_at: now })
    }

    fn apply_update(
        row: &mut StoredPage,
        change: StatusPageChange,
        _: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        row.page = change.apply_to(row.page.clone());
        Ok(Vec::new())
    }

    async fn validate(
        ctx: &mut Context<'_>,
        row: &StoredPage,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let mut problems = row.page.validate();
        if !is_slug(&row.page.name) {
            // Older versions accepted any name, so only reject an invalid name if it has changed.
            let stored_row = STATUS_PAGES.get(ctx.tx, ctx.caller.organisation, row.id).await?;
            if stored_row.is_none_or(|old_row| old_row.page.name != row.page.name) {
                problems.push(FieldProblem::new("name", NAME_RULE));
            }
        }
        if !problems.is_empty() {
            return Ok(problems);
        }

        if let Some(host) = &row.page.host
            && status_pages::find_id_by_host(ctx.tx, host).await?.is_some_and(|id| id != row.id)
        {
            problems.push(FieldProblem::new("host", "is the host of another status page"));
        }

        let stored_row = STATUS_PAGES.get(ctx.tx, ctx.caller.organisation, row.id).await?;
        let stored_page = stored_row.map(|stored_page| stored_page.page).unwrap_or_default();
        problems.extend(validate_references(ctx, &row.page, &stored_page).await?);
        Ok(problems)
    }

    async fn after_write(
        ctx: &mut Context<'_>,
        old_row: Option<&StoredPage>,
        row: &StoredPage,
    ) -> Result<(), StoreError> {
        former_names::remove_redirect(ctx.tx, &row.page.name).await?;
        let Some(old_row) = old_row else { return Ok(()) };
        if old_row.page.name != row.page.name {
            former_names::add_redirect(ctx.tx, ctx.caller.organisation, old_row).await?;
        }
        let component_renames = renamed_components(&old_row.page, &row.page);
        status_pages::rename_components(ctx.tx, ctx.caller.organisation, row.id, &component_renames)
            .await
    }

    async fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<StoredPage>,
    ) -> Result<Vec<Self>, StoreError> {
        let monitor_names: BTreeSet<String> =
            rows.iter().flat_map(|row| row.page.monitor_names()).collect();
        let existing_monitors = monitors::ids_by_name(
            ctx.tx,
            ctx.caller.organisation,
            monitor_names.into_iter().collect(),
        )
        .await?;
        let is_unknown = |name: &String| !existing_monitors.contains_key(name);
        let owners = ctx.load_sources("StatusPage", &rows).await?;

        let to_response = |row: StoredPage| Self {
            source: owners.get(&row.id).cloned(),
            id: row.id.as_uuid(),
            unknown_monitors: row.page.monitor_names().into_iter().filter(is_unknown).collect(),
            name: row.page.name,
            title: row.page.title,
            published: row.page.published,
            host: row.page.host,
            networks: row.page.networks.into(),
            password: row.page.password.as_ref().map(|_| MARKER.to_owned()),
            password_changed_at: row
                .page
                .password
                .map(|password| ApiTimestamp::from(password.set_at)),
            parts: convert_all::<_, types::StatusPageComponent>(row.page.ungrouped).into(),
            groups: convert_all::<_, types::StatusPageGroup>(row.page.groups).into(),
            response_times: row.page.response_times.into(),
            maintenance: Some(row.page.maintenance.into()),
            logo: row.page.appearance.logo,
            colour: row.page.appearance.colour,
            links: row.page.appearance.links.into(),
            embed_in: row.page.appearance.embed_in,
            revision: row.revision,
            created_at: ApiTimestamp::from(row.created_at),
            updated_at: ApiTimestamp::from(row.updated_at),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn etag(&self) -> HeaderValue {
        let tag = match self.unknown_monitors.as_slice() {
            [] => etag(self.revision),
            unknown_monitors => etag_with_state(self.revision, &short_hash(unknown_monitors)),
        };
        etag_with_source(tag, self.source.as_ref())
    }
}

/// Returns an error for each unknown monitor or region that `page` references. References that are
/// already in `stored_page` are allowed.
async fn validate_references(
    ctx: &mut Context<'_>,
    page: &StatusPage,
    stored_page: &StatusPage,
) -> Result<Vec<FieldProblem>, StoreError> {
    let organisation = ctx.caller.organisation;
    let monitor_names = page.monitor_names();
    let stored_names = stored_page.monitor_names();
    references::lock_referenced_monitors(
        ctx.tx,
        organisation,
        monitor_names.difference(&stored_names).cloned().collect(),
    )
    .await?;
    let existing_monitors =
        monitors::ids_by_name(ctx.tx, organisation, monitor_names.into_iter().collect()).await?;

    let mut problems = Vec::new();
    for (field, component) in page.components_with_paths() {
        for (index, name) in component.monitors.iter().enumerate() {
            if !existing_monitors.contains_key(name) && !stored_names.contains(name) {
                let message = "names a monitor that does not exist";
                problems.push(FieldProblem::new(format!("{field}.monitors[{index}]"), message));
            }
        }
    }

    for (index, entry) in page.response_times.iter().enumerate() {
        let is_stored = stored_page
            .response_times
            .iter()
            .any(|stored_entry| stored_entry.region == entry.region);
        if !is_stored && regions::find_by_name(ctx.tx, organisation, &entry.region).await?.is_none()
        {
            let message = "names a region that does not exist";
            problems.push(FieldProblem::new(format!("response_times[{index}].region"), message));
        }
    }
    Ok(problems)
}

/// Updates the status pages that show response times for a renamed region.
pub(in crate::v1) async fn propagate_region_rename(
    tx: &mut Tx,
    caller: Caller,
    old_name: &str,
    to: &str,
) -> Result<(), Problem> {
    let organisation = caller.organisation;
    let now = tx.now().await?;
    let mut pages =
        STATUS_PAGES.list(tx, organisation, None, limits::MAX_STATUS_PAGES, Vec::new()).await?;
    pages.retain(|row| row.page.response_times.iter().any(|entry| entry.region == old_name));

    for candidate in pages {
        let Some(old_row) = STATUS_PAGES.lock(tx, organisation, candidate.id).await? else {
            continue;
        };
        let mut row = old_row.clone();
        for entry in row.page.response_times.iter_mut().filter(|entry| entry.region == old_name) {
            to.clone_into(&mut entry.region);
        }
        resource::save_revision::<types::StatusPage>(
            &mut Context { tx, caller, now },
            old_row,
            row,
        )
        .await?;
    }
    Ok(())
}
