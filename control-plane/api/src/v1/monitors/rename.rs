//! Updates all references to a monitor when it is renamed, in the same transaction.
//!
//! Each updated resource gets a new revision and an audit log entry. Historical records keep the
//! old name: resolved incidents, sent notifications, and expired silences and maintenance windows.

use crate::Problem;
use crate::resource::Context;
use crate::resource::table::{self};
use crate::v1::definitions::propagate_rename;
use hyperverge_api_types as types;
use hyperverge_control_core::audit::{Diff, Field};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, StatusPageId};
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::status_pages::STATUS_PAGES;
use hyperverge_control_store::suppressions::{MAINTENANCE_WINDOWS, SILENCES, StoredSuppression};
use hyperverge_control_store::{Record, Tx, references, restored, states};

/// A pending rename whose affected monitors have been locked.
pub(super) struct PendingRename {
    monitor_id: MonitorId,
    old_name: String,
    new_name: String,
    dependents: Vec<Monitor>,
}

impl PendingRename {
    /// Prepares to rename a monitor that the caller has already locked. Returns `None` if the name
    /// is unchanged.
    pub(super) async fn prepare(
        tx: &mut Tx,
        organisation: OrganisationId,
        monitor: &Monitor,
        new_name: &str,
    ) -> Result<Option<Self>, Problem> {
        let old_name = monitor.spec.name.clone();
        if old_name == new_name {
            return Ok(None);
        }

        let candidates = references::find_dependents(tx, organisation, &old_name).await?;
        let mut ids: Vec<MonitorId> = candidates.into_iter().map(|(id, _)| id).collect();
        // Lock in ID order, as bulk updates do, to avoid deadlocks.
        ids.sort_unstable();
        let mut dependents = Vec::new();
        for id in &ids {
            let locked_monitor = monitors::lock(tx, organisation, *id).await?;
            dependents.extend(
                locked_monitor.filter(|dependent| dependent.spec.depends_on.contains(&old_name)),
            );
        }

        // Lock the monitor states, so that incident evaluation never sees a mix of old and new
        // names.
        ids.push(monitor.id);
        states::lock_only(tx, organisation, ids).await?;
        Ok(Some(Self {
            monitor_id: monitor.id,
            old_name,
            new_name: new_name.to_owned(),
            dependents,
        }))
    }

    /// Updates all references to the monitor. `ctx.now` must be the timestamp of the monitor's new
    /// revision.
    pub(super) async fn update_references(self, ctx: &mut Context<'_>) -> Result<(), Problem> {
        let organisation = ctx.organisation;
        let names = (&*self.old_name, &*self.new_name);
        for dependent in &self.dependents {
            self.update_dependent(ctx, dependent).await?;
        }
        let candidates =
            references::find_candidates(ctx.tx, organisation, Some(&self.old_name), ctx.now)
                .await?;
        for row in &candidates.suppressions {
            self.update_suppression(ctx, row).await?;
        }
        for row in &candidates.pages {
            self.update_status_page(ctx, row.id).await?;
        }
        propagate_rename::<_, types::Objective>(ctx, names).await?;
        propagate_rename::<_, types::ReportSchedule>(ctx, names).await?;
        Ok(references::rename_open_incidents(ctx.tx, organisation, self.monitor_id, names).await?)
    }

    async fn update_dependent(
        &self,
        ctx: &mut Context<'_>,
        dependent: &Monitor,
    ) -> Result<(), Problem> {
        let organisation = ctx.organisation;
        let keys = &ctx.api.shared.keys;
        let id = dependent.id;
        let name = &dependent.spec.name;
        let mut spec = dependent.decrypt_spec(keys, organisation).map_err(|_| {
            let message = format!(
                "cannot be changed, because the dependent monitor {name} has secrets that \
                 cannot be decrypted; re-enter those secrets first"
            );
            Problem::field_conflict("name", message)
        })?;

        let old_dependencies = spec.depends_on.clone();
        replace_name(&mut spec.depends_on, &self.old_name, &self.new_name);
        let revision = restored::next_revision(ctx.tx, dependent).await?;
        monitors::replace(ctx.tx, keys, organisation, id, revision, &spec, ctx.now).await?;

        let changes = Diff::between(
            &Field::DependsOn(&old_dependencies),
            &Field::DependsOn(&spec.depends_on),
        );
        let entry =
            AuditEvent { action: "changed", kind: "monitor", id: id.to_string(), name, changes };
        Ok(audit::record(ctx.tx, &ctx.caller, entry).await?)
    }

    async fn update_suppression(
        &self,
        ctx: &mut Context<'_>,
        candidate: &StoredSuppression,
    ) -> Result<(), Problem> {
        let is_silence = candidate.suppression.kind == SuppressionKind::Silence;
        let table = if is_silence { &SILENCES } else { &MAINTENANCE_WINDOWS };
        let Some(old_row) = table.lock(ctx.tx, ctx.organisation, candidate.id()).await? else {
            return Ok(());
        };

        let mut row = old_row.clone();
        let mut names = old_row.suppression.matchers.monitors.clone();
        replace_name(&mut names, &self.old_name, &self.new_name);
        row.set_monitors(names, ctx.now);
        if row == old_row {
            return Ok(());
        }
        if is_silence {
            table::save_revision::<types::Silence>(ctx, old_row, row).await.map(drop)
        } else {
            table::save_revision::<types::MaintenanceWindow>(ctx, old_row, row).await.map(drop)
        }
    }

    async fn update_status_page(
        &self,
        ctx: &mut Context<'_>,
        id: StatusPageId,
    ) -> Result<(), Problem> {
        let Some(old_row) = STATUS_PAGES.lock(ctx.tx, ctx.organisation, id).await? else {
            return Ok(());
        };
        let mut row = old_row.clone();
        for component in row.page.components_mut() {
            replace_name(&mut component.monitors, &self.old_name, &self.new_name);
        }
        if row != old_row {
            table::save_revision::<types::StatusPage>(ctx, old_row, row).await?;
        }
        Ok(())
    }
}
