//! Updates all references to a monitor when it is renamed, in the same transaction.
//!
//! Each updated resource gets a new revision and an audit log entry. Historical records keep the
//! old name: resolved incidents, sent notifications, and expired silences and maintenance windows.

use crate::Problem;
use crate::resource::{self, Context};
use crate::v1::definitions::follow_rename;
use hyperverge_api_types as types;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::audit::{Diff, Field};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, StatusPageId};
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::notification::suppression::SuppressionKind;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::status_pages::STATUS_PAGES;
use hyperverge_control_store::suppressions::{MAINTENANCE_WINDOWS, SILENCES, StoredSuppression};
use hyperverge_control_store::{Record, Tx, references, states};

/// A pending rename whose affected monitors have been locked.
pub(super) struct Rename {
    monitor: MonitorId,
    from: String,
    to: String,
    dependents: Vec<Monitor>,
}

impl Rename {
    /// Prepares to rename a monitor that the caller has already locked. Returns `None` if the name
    /// is unchanged.
    pub(super) async fn lock(
        tx: &mut Tx,
        organisation: OrganisationId,
        monitor: &Monitor,
        to: &str,
    ) -> Result<Option<Self>, Problem> {
        let from = monitor.spec.name.clone();
        if from == to {
            return Ok(None);
        }

        let found = references::find_dependents(tx, organisation, &from).await?;
        let mut ids: Vec<MonitorId> = found.into_iter().map(|(id, _)| id).collect();
        // Lock in ID order, as bulk updates do, to avoid deadlocks.
        ids.sort_unstable();
        let mut dependents = Vec::new();
        for id in &ids {
            let locked = monitors::lock(tx, organisation, *id).await?;
            dependents.extend(locked.filter(|one| one.spec.depends_on.contains(&from)));
        }

        // Lock the monitor states to block the correlator, so that it never sees a mix of old and
        // new names.
        ids.push(monitor.id);
        states::lock(tx, organisation, ids).await?;
        Ok(Some(Self { monitor: monitor.id, from, to: to.to_owned(), dependents }))
    }

    /// Updates all references to the monitor. `ctx.now` must be the timestamp of the monitor's new
    /// revision.
    pub(super) async fn follow(self, at: &mut Context<'_>, keys: &Keys) -> Result<(), Problem> {
        let (organisation, names) = (at.caller.organisation, (&*self.from, &*self.to));
        for dependent in &self.dependents {
            self.in_dependent(at, keys, dependent).await?;
        }
        let found = references::find_candidates(at.tx, organisation, Some(&self.from), at.now).await?;
        for row in &found.suppressions {
            self.in_suppression(at, row).await?;
        }
        for row in &found.pages {
            self.in_page(at, row.id).await?;
        }
        follow_rename::<_, types::Objective>(at, names).await?;
        follow_rename::<_, types::ReportSchedule>(at, names).await?;
        Ok(references::rename_open_incidents(at.tx, organisation, self.monitor, names).await?)
    }

    async fn in_dependent(
        &self,
        at: &mut Context<'_>,
        keys: &Keys,
        dependent: &Monitor,
    ) -> Result<(), Problem> {
        let (organisation, id, name) = (at.caller.organisation, dependent.id, &dependent.spec.name);
        let mut spec = dependent.decrypt_spec(keys, organisation).map_err(|_| {
            let rule = format!(
                "is in `depends_on` of {name}, whose secrets cannot be decrypted; enter them again"
            );
            Problem::taken("name", rule)
        })?;

        let before = spec.depends_on.clone();
        replace_name(&mut spec.depends_on, &self.from, &self.to);
        let revision = dependent.revision + 1;
        monitors::replace(at.tx, keys, organisation, id, revision, &spec, at.now).await?;

        let changes =
            Diff::between(&Field::DependsOn(&before), &Field::DependsOn(&spec.depends_on));
        let act = AuditEvent { action: "changed", kind: "monitor", id: id.to_string(), name, changes };
        Ok(audit::record(at.tx, &at.caller, act).await?)
    }

    async fn in_suppression(
        &self,
        at: &mut Context<'_>,
        found: &StoredSuppression,
    ) -> Result<(), Problem> {
        let is_silence = found.suppression.kind == SuppressionKind::Silence;
        let table = if is_silence { &SILENCES } else { &MAINTENANCE_WINDOWS };
        let Some(before) = table.lock(at.tx, at.caller.organisation, found.id()).await? else {
            return Ok(());
        };

        let (mut row, mut names) = (before.clone(), before.suppression.matchers.monitors.clone());
        replace_name(&mut names, &self.from, &self.to);
        row.set_monitors(names, at.now);
        if row == before {
            return Ok(());
        }
        match is_silence {
            true => resource::save::<types::Silence>(at, before, row).await.map(drop),
            false => resource::save::<types::MaintenanceWindow>(at, before, row).await.map(drop),
        }
    }

    async fn in_page(&self, at: &mut Context<'_>, id: StatusPageId) -> Result<(), Problem> {
        let Some(before) = STATUS_PAGES.lock(at.tx, at.caller.organisation, id).await? else {
            return Ok(());
        };
        let mut row = before.clone();
        for part in row.page.components_mut() {
            replace_name(&mut part.monitors, &self.from, &self.to);
        }
        if row != before {
            resource::save::<types::StatusPage>(at, before, row).await?;
        }
        Ok(())
    }
}
