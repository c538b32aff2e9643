//! `GET /monitors/{id}/references`: lists the resources that would be affected by deleting a
//! monitor.

use crate::caller::Viewer;
use crate::input::Id;
use crate::limits::MAX_LISTED_DEPENDENTS;
use crate::resource::{Context, Saved};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::{Monitor, MonitorReference, MonitorReferences};
use hyperverge_control_core::ids::{self, MonitorId, OrganisationId};
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_core::{objective::ObjectiveSpec, report::ScheduleSpec};
use hyperverge_control_store::definitions::{self, Definition, Spec};
use hyperverge_control_store::{StoreError, Tx, monitors, references as stored};
use std::collections::BTreeSet;

/// Lists the resources that reference a monitor: status pages, unexpired maintenance windows and
/// silences, SLOs, report schedules and dependent monitors. Check this list before deleting a
/// monitor.
#[utoipa::path(get, path = "/monitors/{id}/references", tag = "monitors", operation_id = "list_monitor_references",
    params(("id" = Uuid, Path, description = "The monitor ID")),
    responses((status = 200, body = MonitorReferences)))]
pub(super) async fn references(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<MonitorId>,
) -> Result<Json<MonitorReferences>, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let monitor = monitors::get(&mut tx, organisation, id).await?;
    let name = monitor.ok_or_else(|| Problem::not_found("monitor"))?.spec.name;

    let referrers = Referrers::load(&mut tx, organisation, Some(&name)).await?;
    let dependents = stored::find_dependents(&mut tx, organisation, &name).await?;
    let truncated = dependents.len() > MAX_LISTED_DEPENDENTS;
    let dependents = dependents.into_iter().take(MAX_LISTED_DEPENDENTS);
    let dependents = dependents.map(|(id, name)| new_reference("monitor", id, name));
    let items = referrers.for_monitor(&name).cloned().chain(dependents).collect();
    Ok(Json(MonitorReferences { items, truncated }))
}

/// Warns about the resources that are affected when a monitor leaves a team, or when a team editor
/// reuses the name of a deleted monitor.
pub(super) async fn team_warnings(
    ctx: &mut Context<'_>,
    saved: &Saved<Monitor>,
) -> Result<Vec<String>, StoreError> {
    let is_new = ctx.caller.is_team_editor && saved.view.revision == 1;
    if !is_new && saved.former_team.is_none() {
        return Ok(Vec::new());
    }

    let name = saved.view.spec.name.as_str();
    let referrers = Referrers::load(ctx.tx, ctx.organisation, Some(name)).await?;
    let Some(team) = &saved.former_team else {
        return Ok(referrers.reused_name_warnings(name));
    };
    let mut warnings = vec![format!(
        "team {team}'s routes, SLOs, reports, silences and maintenance windows no longer cover \
         this monitor, even if they list it"
    )];
    warnings.extend(referrers.for_monitor(name).map(MonitorReference::warning));
    Ok(warnings)
}

/// Non-monitor resources, each paired with the monitor names that it references.
pub(in crate::v1) struct Referrers(Vec<(MonitorReference, BTreeSet<String>)>);

impl Referrers {
    /// Loads the resources that might reference the monitor called `name`, or all resources if
    /// `name` is `None`.
    pub(in crate::v1) async fn load(
        tx: &mut Tx,
        organisation: OrganisationId,
        name: Option<&str>,
    ) -> Result<Self, StoreError> {
        let now = tx.now().await?;
        let candidates = stored::find_candidates(tx, organisation, name, now).await?;
        let pages = candidates.pages.into_iter().map(|row| {
            let monitors = row.page.monitor_names();
            (new_reference("status-page", row.id, row.page.name), monitors)
        });
        let suppressions = candidates.suppressions.into_iter().map(|row| {
            let suppression = row.suppression;
            let kind = match suppression.kind {
                SuppressionKind::Silence => "silence",
                SuppressionKind::Maintenance => "maintenance-window",
            };
            (
                new_reference(kind, suppression.id, suppression.text),
                suppression.matchers.monitors.into_iter().collect(),
            )
        });

        let mut referrers = Self(pages.chain(suppressions).collect());
        referrers
            .add::<ObjectiveSpec>("objective", definitions::find(tx, organisation, name).await?);
        referrers.add::<ScheduleSpec>(
            "report-schedule",
            definitions::find(tx, organisation, name).await?,
        );
        Ok(referrers)
    }

    fn add<S: Spec>(&mut self, kind: &str, rows: Vec<Definition<S>>) {
        for Definition { id, mut spec, .. } in rows {
            let monitors = spec.monitors_mut().drain(..).collect();
            self.0.push((new_reference(kind, id, spec.name().to_owned()), monitors));
        }
    }

    /// Returns the resources that reference the monitor called `name`.
    pub(in crate::v1) fn for_monitor(&self, name: &str) -> impl Iterator<Item = &MonitorReference> {
        self.0.iter().filter(move |(_, names)| names.contains(name)).map(|(resource, _)| resource)
    }

    /// Returns a warning for each resource that will include a new monitor called `name`.
    pub(in crate::v1) fn reused_name_warnings(&self, name: &str) -> Vec<String> {
        let warning = |MonitorReference { kind, name, .. }: &MonitorReference| {
            format!("the {} \"{name}\" already lists this monitor's name", kind.replace('-', " "))
        };
        self.for_monitor(name).map(warning).collect()
    }
}

fn new_reference(kind: &str, id: impl ids::Id, name: String) -> MonitorReference {
    MonitorReference { kind: kind.to_owned(), id: id.as_uuid(), name }
}
