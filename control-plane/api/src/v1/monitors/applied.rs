//! Applies monitors defined in configuration files.

use super::NewMonitors;
use super::delete::end;
use super::judge;
use super::put::revise;
use crate::input::JsonBody;
use crate::v1::apply::{Applied, Put};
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
    pub(in crate::v1) fn draft(body: &JsonBody) -> Result<Draft<MonitorSpec>, Problem> {
        body.copied(&returned::MONITOR)
    }

    /// Returns `true` if the stored monitor already matches `draft`.
    pub(in crate::v1) fn is_unchanged(
        api: &Api,
        caller: Caller,
        monitor: &Monitor,
        draft: Draft<MonitorSpec>,
    ) -> bool {
        monitor.decrypt_spec(&api.shared.keys, caller.organisation).is_ok_and(|present| {
            let draft = judge(draft, Some(&present));
            draft.problems.is_empty() && draft.value == present
        })
    }
}

impl Applied for Monitors {
    type Id = MonitorId;

    async fn put(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        present: Option<MonitorId>,
    ) -> Result<Put, Problem> {
        let draft = Self::draft(&body)?;
        let name = draft.value.name.clone();
        let known = match present {
            Some(id) => monitors::get(tx, caller.organisation, id).await?,
            None => None,
        };
        let Some(monitor) = known else {
            let mut new = NewMonitors::default();
            let put = new.add(tx, api, caller, draft).await?;
            return new.write(tx, api, caller).await.map(|_| put);
        };

        let id = Some(monitor.id);
        // For viewers, compare the redacted specifications. Otherwise, whether further validation
        // runs would reveal whether a guessed secret is correct.
        if caller.role < Role::Editor
            && draft.problems.is_empty()
            && redact(&draft.value) == monitor.spec
        {
            return Ok(Put {
                id: id.map(MonitorId::as_uuid),
                name,
                is_new: false,
                changes: Changes::new(),
            });
        }

        let revised = revise(tx, api, caller, monitor, |_| Ok(draft)).await?;
        Ok(Put {
            id: id.map(MonitorId::as_uuid),
            name,
            is_new: false,
            changes: revised.changes.into(),
        })
    }

    async fn end(tx: &mut Tx, caller: Caller, id: MonitorId) -> Result<Option<String>, Problem> {
        let Some(monitor) = monitors::lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        end(tx, &caller, &monitor).await?;
        Ok(Some(monitor.spec.name))
    }
}
