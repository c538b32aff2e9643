//! Ends a monitor that is deleted or disabled, or that other regions check from now on.

use super::EvaluationSummary;
use crate::store::incidents::{self, Subject};
use crate::store::states::{self, MonitorState};
use crate::store::{StoreError, Tx, confirmations, uptime};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::{Ending, end as end_incident};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::monitor::MonitorSpec;
use uuid::Uuid;

/// Resets the monitor's verdict and region states, and resolves its incident. Call this in the
/// transaction of the change, before the row of a deleted monitor is removed. Wake the correlator
/// after the commit if [`EvaluationSummary::intents`] is above 0.
pub async fn end(
    tx: &mut Tx,
    organisation_id: Uuid,
    monitor_id: Uuid,
    spec: &MonitorSpec,
    ending: Ending,
    now: i64,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    for state in states::lock(tx, organisation_id, vec![monitor_id]).await? {
        let next = MonitorState {
            generation: state.generation + 1,
            verdict: Verdict::Unknown,
            scope: None,
            since: now,
            settle_until: None,
            ..state
        };
        states::set_verdict(tx, organisation_id, &next).await?;
        if matches!(ending, Ending::Deleted | Ending::Disabled) {
            uptime::end(tx, organisation_id, monitor_id, now).await?;
        }
        summary.verdicts += 1;
    }
    states::delete_rows(tx, organisation_id, monitor_id).await?;
    confirmations::end(tx, organisation_id, monitor_id, now).await?;
    let subject_id = monitor_id.to_string();
    let found = incidents::open_of(tx, organisation_id, SubjectKind::Monitor, &subject_id).await?;
    let Some((incident, open)) = found else { return Ok(summary) };
    let (name, labels) = (&spec.name, &spec.labels);
    let change = end_incident(name, labels, &open, ending, now);
    let subject = Subject { kind: SubjectKind::Monitor, id: subject_id, name: name.clone() };
    let evidence = serde_json::json!({
        "name": name, "labels": labels, "ending": ending, "open": open,
    });
    incidents::record(tx, organisation_id, &subject, Some(&incident), &change, &evidence, now)
        .await?;
    summary.note(name, &change);
    Ok(summary)
}
