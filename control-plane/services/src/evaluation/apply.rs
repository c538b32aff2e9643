//! Stores the results of evaluating monitors.

use super::large::load_outage_size;
use super::{EvaluationSummary, LoadedMonitor, load};
use crate::spans::IncidentEvent;
use hyperverge_control_core::evaluation::{OutdatedHistory, evaluate};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::{EventKind, Track};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::incidents::{self, NewChange, Subject};
use hyperverge_control_store::record::RecalculationReason;
use hyperverge_control_store::states::{self, EvaluationHints, RegionStateKey};
use hyperverge_control_store::{StoreError, Tx, heartbeats, record};
use hyperverge_protocol::monitor::Kind;
use std::collections::BTreeMap;

/// Stores the evaluated region states, verdicts and incidents.
///
/// This removes the incident changes from `monitors`. The other changes stay in place, because they
/// are needed later to plan confirmation checks.
pub async fn apply(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &mut [LoadedMonitor],
    group_wait: TimeDelta,
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = write_changes(tx, organisation_id, monitors, now).await?;

    let monitors_with_warning =
        monitors.iter().filter(|monitor| monitor.changes.has_remaining_warning);
    let ids: Vec<MonitorId> =
        monitors_with_warning.map(|monitor| monitor.snapshot.state.monitor_id).collect();
    if !ids.is_empty() {
        let locked_states = states::lock(tx, organisation_id, ids).await?;
        let mut reloaded_monitors = load(tx, organisation_id, locked_states).await?;
        for monitor in &mut reloaded_monitors {
            monitor.changes = evaluate(&mut monitor.snapshot, &[], group_wait, now);
        }
        summary.merge(write_changes(tx, organisation_id, &mut reloaded_monitors, now).await?);
    }
    Ok(summary)
}

async fn write_changes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &mut [LoadedMonitor],
    now: Timestamp,
) -> Result<EvaluationSummary, StoreError> {
    let mut rows = Vec::new();
    let mut healthy_regions = Vec::new();
    let mut verdicts = Vec::new();
    let mut changes = Vec::new();
    let mut summary = EvaluationSummary::default();
    let mut outdated_history = BTreeMap::new();
    let mut recoveries = RecoveryUpdates::default();
    let mut hints = Vec::new();
    let mut deferred_until = BTreeMap::new();

    let outage_size = load_outage_size(tx, organisation_id, monitors, now).await?;
    for monitor in monitors {
        let deferrals = outage_size.defer_work(&monitor.snapshot, &mut monitor.changes, now);
        hints.push(EvaluationHints {
            monitor_id: monitor.snapshot.state.monitor_id,
            unchanged_until: deferrals.unchanged_until.unwrap_or(Timestamp::UNIX_EPOCH),
            recent_checks: monitor.changes.recent_checks.take(),
        });

        let state = &monitor.snapshot.state;
        for (region_id, row) in std::mem::take(&mut monitor.changes.rows) {
            let key = RegionStateKey { monitor_id: state.monitor_id, region_id };
            match row {
                Some(row) => rows.push((key, row)),
                None => healthy_regions.push(key),
            }
        }
        let is_job = monitor.snapshot.monitor.spec.kind == Kind::Heartbeat;
        if let Some(new_state) = monitor.changes.state.take() {
            if is_job && new_state.verdict != state.verdict {
                // Whichever task changed the verdict, the job's next deadline must be set again.
                heartbeats::schedule_next(tx, organisation_id, state.monitor_id, now).await?;
            }
            let has_changed = (new_state.verdict, new_state.scope) != (state.verdict, state.scope);
            summary.changed_verdicts += usize::from(has_changed);
            verdicts.push(new_state);
        }

        let monitor_id = state.monitor_id;
        deferred_until.extend(deferrals.regions_due_at.map(|until| (monitor_id, until)));
        // The verdict history of heartbeat monitors is never recalculated.
        if !is_job {
            outdated_history
                .extend(monitor.changes.outdated_history.map(|since| (monitor_id, since)));
        }

        let Some(new_change) = take_incident_change(monitor)? else { continue };
        recoveries.add(monitor, &new_change);
        changes.push(new_change);
    }

    states::upsert_region_states(tx, organisation_id, &rows).await?;
    states::delete_region_states(tx, organisation_id, &healthy_regions).await?;
    summary.reached_scopes = incidents::newly_reached_scopes(tx, organisation_id, &changes).await?;
    let events = incidents::record_all(tx, organisation_id, &changes, now).await?;
    summary.events = events.into_iter().zip(&changes).filter_map(IncidentEvent::new).collect();
    states::set_verdicts(tx, organisation_id, &verdicts).await?;
    states::save_evaluation_hints(tx, organisation_id, &hints).await?;

    record::mark_outdated(
        tx,
        organisation_id,
        &outdated_history,
        RecalculationReason::Evaluation(&deferred_until),
        now,
    )
    .await?;
    recoveries.store(tx, organisation_id, &outdated_history, now).await?;

    for NewChange { subject, change, .. } in &changes {
        summary.record_change(&subject.name, change);
    }
    Ok(summary)
}

/// The recovery notifications to defer or expedite because of incident changes.
#[derive(Default)]
struct RecoveryUpdates {
    resolved_incidents: Vec<record::ResolvedIncident>,
    alerting_monitor_ids: Vec<MonitorId>,
}

impl RecoveryUpdates {
    fn add(&mut self, monitor: &LoadedMonitor, new_change: &NewChange) {
        let monitor_id = monitor.snapshot.state.monitor_id;
        match &new_change.incident {
            None if new_change.change.intent.is_some_and(|intent| !intent.is_low_priority) => {
                self.alerting_monitor_ids.push(monitor_id)
            }
            Some(existing_incident) if new_change.recovered_at.is_some() => {
                let is_uncertain = monitor.changes.is_recovery_uncertain;
                self.resolved_incidents.push(record::ResolvedIncident {
                    incident_id: existing_incident.id,
                    monitor_id,
                    is_uncertain,
                });
            }
            Some(_) if new_change.change.intent.is_some_and(|intent| !intent.is_low_priority) => {
                self.alerting_monitor_ids.push(monitor_id)
            }
            _ => {}
        }
    }

    async fn store(
        mut self,
        tx: &mut Tx,
        organisation_id: OrganisationId,
        outdated_history: &BTreeMap<MonitorId, OutdatedHistory>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        self.resolved_incidents
            .retain(|resolution| outdated_history.contains_key(&resolution.monitor_id));
        record::defer_recoveries(tx, organisation_id, &self.resolved_incidents, now).await?;
        // Expedite pending recovery notifications, so that they don't arrive after the next
        // outage's alert.
        record::expedite_recoveries(tx, organisation_id, &self.alerting_monitor_ids, now).await?;
        record::prioritise_uncertain_starts(tx, organisation_id, &self.alerting_monitor_ids).await
    }
}

fn take_incident_change(monitor: &mut LoadedMonitor) -> Result<Option<NewChange>, StoreError> {
    let Some(change) = monitor.changes.change.take() else { return Ok(None) };
    let evidence = serde_json::to_value(&monitor.changes.input)
        .map_err(|error| StoreError::Column { column: "evidence", source: Box::new(error) })?;
    let evaluated_monitor = &monitor.snapshot.monitor;
    let id = evaluated_monitor.monitor_id.to_string();
    let name = evaluated_monitor.spec.name.clone();
    let subject = Subject { kind: SubjectKind::Monitor, id, name };

    let recovered_at = monitor.changes.recovered_at;
    let (track, incident) = match monitor.incident.take() {
        Some(_) if change.kind() == EventKind::Opened => (Track::Outage, None),
        incident => (Track::Verdict, incident),
    };
    Ok(Some(NewChange { subject, track, incident, change, evidence, recovered_at }))
}
