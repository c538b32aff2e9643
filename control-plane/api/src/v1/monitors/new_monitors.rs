//! Creates monitors from configuration files, validating them individually and inserting them in a
//! batch.

use super::{create, judge};
use crate::v1::apply::Put;
use crate::{Api, Problem};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::audit::{self, AuditEvent, Diff};
use hyperverge_control_store::{Tx, monitors};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::monitor::MonitorSpec;

#[derive(Default)]
pub(in crate::v1) struct NewMonitors {
    /// The organisation's total number of monitors, including pending ones. Loaded on first use.
    count: Option<i64>,
    waiting: Vec<(MonitorId, MonitorSpec, Diff)>,
}

impl NewMonitors {
    pub(in crate::v1) fn has_parent_of(&self, child: &MonitorSpec) -> bool {
        self.waiting.iter().any(|(_, spec, _)| child.depends_on.contains(&spec.name))
    }

    pub(in crate::v1) async fn add(
        &mut self,
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        draft: Draft<MonitorSpec>,
    ) -> Result<Put, Problem> {
        let count = match self.count {
            Some(count) => count,
            None => *self.count.insert(monitors::count(tx, caller.organisation).await?),
        };
        let (id, spec) = create::admit(tx, api, caller, judge(draft, None), count).await?;
        self.count = Some(count + 1);
        let (name, changes) = (spec.name.clone(), Diff::added(&spec));
        self.waiting.push((id, spec, changes.clone()));
        Ok(Put { id: Some(id.as_uuid()), name, is_new: true, changes: changes.into() })
    }

    /// Inserts the pending monitors and returns their IDs.
    pub(in crate::v1) async fn write(
        &mut self,
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
    ) -> Result<Vec<MonitorId>, Problem> {
        let mut waiting = std::mem::take(&mut self.waiting);
        if waiting.is_empty() {
            return Ok(Vec::new());
        }

        let (mut specs, mut acts) = (Vec::new(), Vec::new());
        for (id, spec, changes) in &mut waiting {
            specs.push((*id, &*spec));
            let (id, changes) = (id.to_string(), std::mem::take(changes));
            acts.push(AuditEvent { action: "created", kind: "monitor", id, name: &spec.name, changes });
        }

        create::store(tx, api, caller.organisation, &specs).await?;
        audit::record_all(tx, &caller, acts).await?;
        Ok(specs.into_iter().map(|(id, _)| id).collect())
    }
}
