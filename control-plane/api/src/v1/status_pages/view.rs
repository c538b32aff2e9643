//! The API representation of status pages, and the validation that requires database access.

use super::body::{CreateStatusPage, convert_all};
use super::{KIND, password};
use crate::input::JsonBody;
use crate::resource::table::{self, TableResource};
use crate::resource::{
    Context, Identity, Input, Kind, Resource, ResourceRequest, SourceFilter, Stored, Writable,
};
use crate::{Problem, Timestamp as ApiTimestamp, limits, teams};
use hyperverge_api_types as types;
use hyperverge_control_base::clock;
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::status_page::{PagePassword, StatusPage, renamed_components};
use hyperverge_control_store::status_pages::{self, STATUS_PAGES, StoredPage, former_names};
use hyperverge_control_store::{
    StoreError, Table, monitors, organisations, references, regions, status_subscribers,
};
use hyperverge_protocol::json::merge_problems;
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::{Map, Value};
use std::collections::BTreeSet;

impl Resource for types::StatusPage {
    type Row = StoredPage;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.name, revision: self.revision }
    }

    fn has_live_state(&self) -> bool {
        self.source.is_some() || self.subscribers.is_some() || !self.unknown_monitors.is_empty()
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        let monitor_names: BTreeSet<String> =
            rows.iter().flat_map(|row| row.page.monitor_names()).collect();
        let existing_monitors =
            monitors::ids_by_name(ctx.tx, ctx.organisation, monitor_names.into_iter().collect())
                .await?;
        let is_unknown = |name: &String| !existing_monitors.contains_key(name);
        let owners = ctx.load_sources(Self::KIND, &rows).await?;
        let ids = rows.iter().map(|row| row.id).collect();
        let subscribers = status_subscribers::count(ctx.tx, ctx.organisation, ids).await?;

        let to_response = |row: StoredPage| Self {
            source: owners.get(&row.id).cloned(),
            id: row.id.as_uuid(),
            subscribers: subscribers.get(&row.id).copied(),
            unknown_monitors: row.page.monitor_names().into_iter().filter(is_unknown).collect(),
            name: row.page.name,
            team: row.team,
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
            outage_delay: row.page.appearance.outage_delay,
            revision: row.revision,
            created_at: ApiTimestamp::from(row.created_at),
            updated_at: ApiTimestamp::from(row.updated_at),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        status_pages::delete(ctx.tx, ctx.organisation, row.id).await?;
        Ok(true)
    }
}

impl Writable for types::StatusPage {
    type Request = CreateStatusPage;
    type Prepared = PagePassword;

    async fn prepare(
        request: &ResourceRequest,
        body: &JsonBody,
    ) -> Result<Option<Self::Prepared>, Problem> {
        password::prepare(request, body).await
    }

    /// A request without a password keeps the current one, so `null` must become an explicit removal.
    fn adjust_patch(_: &mut Value, patch: &mut Map<String, Value>) {
        if patch.get("password").is_some_and(Value::is_null) {
            patch.insert("remove_password".to_owned(), true.into());
        }
    }

    fn kept_by_put(&self, _: &Value) -> &'static [&'static str] {
        &["networks"]
    }

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let mut draft = input.draft;
        let stored_team = old_row.as_ref().and_then(|row| row.team.as_ref());
        let team = teams::resolve_owner(draft.value.team.as_deref(), stored_team, input.is_patch)?;
        let stored_password = old_row.as_ref().and_then(|row| row.page.password.as_ref());
        let password = password::resolve(ctx, &mut draft, stored_password, input.prepared).await?;
        let draft = draft.map(|request| {
            let page = StatusPage { password, ..request.into() };
            match &old_row {
                Some(old_row) => StoredPage { page, team, ..*old_row },
                None => StoredPage {
                    id: clock::new_id(),
                    page,
                    team,
                    revision: 1,
                    created_at: ctx.now,
                    updated_at: ctx.now,
                },
            }
        });
        table::store::<Self>(ctx, old_row, draft).await
    }
}

impl TableResource for types::StatusPage {
    type Filter = SourceFilter;

    const TABLE: &'static Table<Self::Row> = &STATUS_PAGES;
    const LIMIT: i64 = limits::MAX_STATUS_PAGES;

    async fn validate(
        ctx: &mut Context<'_>,
        old_row: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let stored_page = old_row.map(|old_row| old_row.page.clone()).unwrap_or_default();
        let mut problems = row.page.validate();
        // Older versions accepted any name, so only reject an invalid name if it has changed.
        if !is_slug(&row.page.name)
            && old_row.is_none_or(|old_row| old_row.page.name != row.page.name)
        {
            problems.push(FieldProblem::new("name", NAME_RULE));
        }
        if let Some(host) = &row.page.host
            && row.page.host != stored_page.host
        {
            problems = merge_problems(validate_new_domain(ctx, host).await?, problems);
        }
        if !problems.is_empty() {
            return Ok(problems);
        }

        if let Some(host) = &row.page.host
            && status_pages::find_id_by_host(ctx.tx, host).await?.is_some_and(|id| id != row.id)
        {
            problems.push(FieldProblem::new("host", "is already used by another status page"));
        }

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
            former_names::add_redirect(ctx.tx, ctx.organisation, old_row).await?;
        }
        let component_renames = renamed_components(&old_row.page, &row.page);
        status_pages::rename_components(ctx.tx, ctx.organisation, row.id, &component_renames).await
    }
}

/// Checks that the caller may give `host` to a page. A custom domain stops serving the API, and
/// others may rely on that name, so team editors and hosted organisations can only use domains
/// that the operator lists.
async fn validate_new_domain(
    ctx: &mut Context<'_>,
    host: &str,
) -> Result<Vec<FieldProblem>, Problem> {
    let settings = ctx.api.shared.settings();
    if ctx.caller.is_team_editor && settings.server.page_hosts.is_empty() {
        return Err(Problem::forbidden(
            "a custom domain affects all teams; ask an editor to set the page's `host`, or the \
             operator to list the domain in `[server] page_hosts`",
        ));
    }
    let needs_listing = settings.server.page_hosts.is_empty()
        && !settings.server.console_on_page_hosts
        && organisations::primary_id(ctx.tx).await?.is_some_and(|id| id != ctx.organisation);
    if !needs_listing && settings.server.allows_page_host(host) {
        return Ok(Vec::new());
    }
    let message = if needs_listing {
        "must be in `[server] page_hosts`; ask the operator to list it, together with the domains \
         that other pages already use"
    } else {
        "must be in `[server] page_hosts`; ask the operator to add it"
    };
    Ok(vec![FieldProblem::new("host", message)])
}

/// Returns an error for each unknown monitor or region that `page` references. References that are
/// already in `stored_page` are allowed.
async fn validate_references(
    ctx: &mut Context<'_>,
    page: &StatusPage,
    stored_page: &StatusPage,
) -> Result<Vec<FieldProblem>, StoreError> {
    let organisation = ctx.organisation;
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
            if problems.len() < limits::MAX_ERRORS_PER_RESOURCE
                && !existing_monitors.contains_key(name)
                && !stored_names.contains(name)
            {
                let field = format!("{field}.monitors[{index}]");
                problems.push(
                    crate::v1::monitors::KIND
                        .unknown_reference(ctx.tx, organisation, &field, name)
                        .await?,
                );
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
            let field = format!("response_times[{index}].region");
            problems.push(
                crate::v1::regions::KIND
                    .unknown_reference(ctx.tx, organisation, &field, &entry.region)
                    .await?,
            );
        }
    }
    Ok(problems)
}

/// Updates the status pages that show response times for a renamed region.
pub(in crate::v1) async fn propagate_region_rename(
    ctx: &mut Context<'_>,
    old_name: &str,
    to: &str,
) -> Result<(), Problem> {
    let mut pages = STATUS_PAGES
        .list(ctx.tx, ctx.organisation, None, limits::MAX_STATUS_PAGES, Vec::new())
        .await?;
    pages.retain(|row| row.page.response_times.iter().any(|entry| entry.region == old_name));

    for candidate in pages {
        let Some(old_row) = STATUS_PAGES.lock(ctx.tx, ctx.organisation, candidate.id).await? else {
            continue;
        };
        let mut row = old_row.clone();
        for entry in row.page.response_times.iter_mut().filter(|entry| entry.region == old_name) {
            to.clone_into(&mut entry.region);
        }
        table::save_revision::<types::StatusPage>(ctx, old_row, row).await?;
    }
    Ok(())
}
