//! Applies monitors defined in configuration files.

use super::MonitorBatch;
use super::delete::delete_locked_monitor;
use super::put::update_locked_monitor;
use super::validate_draft;
use crate::input::JsonBody;
use crate::v1::apply::{ManagedResource, UpsertOutcome};
use crate::{Api, Problem, returned};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::secrets::redact;
use hyperverge_control_store::Tx;
use hyperverge_control_store::audit::Changes;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::monitor::MonitorSpec;

pub(in crate::v1) struct Monitors;

impl Monitors {
    pub(in crate::v1) fn parse_draft(body: &JsonBody) -> Result<Draft<MonitorSpec>, Problem> {
        body.parse_create(&returned::MONITOR)
    }

    /// Returns `true` if the stored monitor already matches `draft`.
    pub(in crate::v1) fn is_unchanged(
        api: &Api,
        caller: Caller,
        monitor: &Monitor,
        draft: Draft<MonitorSpec>,
    ) -> bool {
        monitor.decrypt_spec(&api.shared.keys, caller.organisation).is_ok_and(|current_spec| {
            let draft = validate_draft(draft, Some(&current_spec));
            draft.problems.is_empty() && draft.value == current_spec
        })
    }
}

impl ManagedResource for Monitors {
    type Id = MonitorId;

    async fn upsert(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<MonitorId>,
    ) -> Result<UpsertOutcome, Problem> {
        let draft = Self::parse_draft(&body)?;
        let name = draft.value.name.clone();
        let existing_monitor = match existing_id {
            Some(id) => monitors::get(tx, caller.organisation, id).await?,
            None => None,
        };
        let Some(monitor) = existing_monitor else {
            let mut batch = MonitorBatch::default();
            let outcome = batch.add(tx, api, caller, draft).await?;
            return batch.flush(tx, api, caller).await.map(|_| outcome);
        };

        let id = Some(monitor.id);
        // For viewers, compare the redacted specifications. Otherwise, whether further validation
        // runs would reveal whether a guessed secret is correct.
        if caller.role < Role::Editor
            && draft.problems.is_empty()
            && redact(&draft.value) == monitor.spec
        {
            return Ok(UpsertOutcome {
                id: id.map(MonitorId::as_uuid),
                name,
                is_new: false,
                changes: Changes::new(),
            });
        }

        let update = update_locked_monitor(tx, api, caller, monitor, |_| Ok(draft)).await?;
        Ok(UpsertOutcome {
            id: id.map(MonitorId::as_uuid),
            name,
            is_new: false,
            changes: update.changes.into(),
        })
    }

    async fn delete(tx: &mut Tx, caller: Caller, id: MonitorId) -> Result<Option<String>, Problem> {
        let Some(monitor) = monitors::lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        delete_locked_monitor(tx, &caller, &monitor).await?;
        Ok(Some(monitor.spec.name))
    }
}
