//! Ends the verdict and the incidents of a monitor that is deleted, disabled or restored.

use super::EvaluationSummary;
use crate::store::incidents::{self, NewChange, Subject};
use crate::store::states::{self, MonitorState};
use crate::store::{StoreError, Tx, confirmations, record, uptime};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::evaluation::Outdated;
use hyperverge_control_core::incident::{Ending, end as end_incident};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Resets the monitor's verdict and region states, and resolves its incidents. Call this in the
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
    let mut recovered_at = None;
    let stops_checks = matches!(ending, Ending::Deleted | Ending::Disabled);
    for state in states::lock(tx, organisation_id, vec![monitor_id]).await? {
        recovered_at = state.recovered_at;
        let next = MonitorState {
            generation: state.generation + 1,
            verdict: Verdict::Unknown,
            scope: None,
            since: now,
            settle_until: None,
            recovered_at: None,
            recheck: None,
            ..state
        };
        states::set_verdict(tx, organisation_id, &next).await?;
        if stops_checks {
            uptime::end(tx, organisation_id, monitor_id, now).await?;
        }
        let outdated = BTreeMap::from([(monitor_id, Outdated { from: now, is_late: false })]);
        record::mark(tx, organisation_id, &outdated, false, now).await?;
        summary.verdicts += 1;
    }
    states::delete_rows(tx, organisation_id, monitor_id).await?;
    states::set_recent(tx, organisation_id, &[(monitor_id, Default::default())]).await?;
    confirmations::end(tx, organisation_id, monitor_id, now).await?;
    let (name, labels, kind) = (&spec.name, &spec.labels, SubjectKind::Monitor);
    let subject = Subject { kind, id: monitor_id.to_string(), name: name.clone() };
    // An outage, the warning before it, and the warning of a certificate.
    for of_certificates in [false, false, true] {
        let ids = vec![subject.id.clone()];
        let found = incidents::open_on(tx, organisation_id, kind, ids, of_certificates).await?;
        let Some((incident, open)) = found.into_values().next() else { continue };
        let change = end_incident(name, labels, &open, ending, now);
        let evidence = serde_json::json!({
            "name": name, "labels": labels, "ending": ending, "open": open,
        });
        summary.note(name, &change);
        let (subject, track, recovered_at) = (subject.clone(), incident.track, recovered_at.take());
        let change =
            NewChange { subject, track, incident: Some(incident), change, evidence, recovered_at };
        let incident_id = incidents::record_one(tx, organisation_id, &change, now).await?;
        if stops_checks && open.widest_down.is_some() {
            let end = record::End { incident_id, monitor_id, is_uncertain: false };
            record::hold_ends(tx, organisation_id, &[end], now).await?;
        }
    }
    Ok(summary)
}
