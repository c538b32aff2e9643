//! Writes the decisions about monitors.

use super::{EvaluationSummary, LoadedMonitor};
use crate::store::incidents::{self, NewChange, Subject};
use crate::store::states::{self, Place};
use crate::store::{StoreError, Tx};
use hyperverge_control_core::subject::SubjectKind;
use uuid::Uuid;

/// Writes region states, verdicts and incidents. Takes the incident changes out of `monitors`, and
/// leaves the rest for the decision about confirmation checks.
pub(crate) async fn apply(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitors: &mut [LoadedMonitor],
    now: i64,
) -> Result<EvaluationSummary, StoreError> {
    let (mut rows, mut steady, mut verdicts) = (Vec::new(), Vec::new(), Vec::new());
    let (mut changes, mut summary) = (Vec::new(), EvaluationSummary::default());
    for monitor in monitors {
        let state = &monitor.snapshot.state;
        for (region_id, row) in std::mem::take(&mut monitor.changes.rows) {
            let place = Place { monitor_id: state.monitor_id, region_id };
            match row {
                Some(row) => rows.push((place, row)),
                None => steady.push(place),
            }
        }
        if let Some(next) = monitor.changes.state.take() {
            let changed = (next.verdict, next.scope) != (state.verdict, state.scope);
            summary.verdicts += usize::from(changed);
            verdicts.push(next);
        }
        changes.extend(incident_change(monitor)?);
    }
    states::put_rows(tx, organisation_id, &rows).await?;
    states::delete_rows_at(tx, organisation_id, &steady).await?;
    summary.reached = incidents::newly_reached(tx, organisation_id, &changes).await?;
    incidents::record_all(tx, organisation_id, &changes, now).await?;
    states::set_verdicts(tx, organisation_id, &verdicts).await?;
    for NewChange { subject, change, .. } in &changes {
        summary.note(&subject.name, change);
    }
    Ok(summary)
}

fn incident_change(monitor: &mut LoadedMonitor) -> Result<Option<NewChange>, StoreError> {
    let Some(change) = monitor.changes.change.take() else { return Ok(None) };
    let evidence = serde_json::to_value(&monitor.changes.input)
        .map_err(|error| StoreError::Column { column: "evidence", source: Box::new(error) })?;
    let watched = &monitor.snapshot.monitor;
    let (id, name) = (watched.monitor_id.to_string(), watched.spec.name.clone());
    let subject = Subject { kind: SubjectKind::Monitor, id, name };
    Ok(Some(NewChange { subject, incident: monitor.incident.take(), change, evidence }))
}
