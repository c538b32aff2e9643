//! Corrects a monitor's incidents to match its recalculated verdict history.

use super::compute::ComputedSegment;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::incident::{
    Change, CorrectedSpan, DetectionDelay, Incident, IncidentCloseReason, MissedOutage, Track,
    backfill_incident, confirm_late, correct_span, open_retroactively, resolve_retroactively,
};
use hyperverge_control_core::record::{
    ExistingIncident, IncidentRepair, Outage, RecomputeCause, earlier_span_repairs,
    end_time_repairs, plan_repairs,
};
use hyperverge_control_core::recovery::ResolutionOutcome;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::incidents::{self, NewChange, Subject};
use hyperverge_control_store::record::{self, ClaimedRecalculation};
use hyperverge_control_store::{StoreError, Tx, presence};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) struct IncidentRepairer<'a> {
    pub(super) claim: &'a ClaimedRecalculation,
    pub(super) segment: &'a ComputedSegment,
    /// The existing incidents as they were before any repairs, keyed by ID.
    pub(super) stored_incidents: &'a BTreeMap<IncidentId, Incident>,
    pub(super) group_wait: TimeDelta,
    pub(super) now: Timestamp,
    pub(super) summary: &'a mut EvaluationSummary,
}

impl<'a> IncidentRepairer<'a> {
    fn plan_repairs(&self, existing_incidents: &[ExistingIncident]) -> Vec<IncidentRepair<'a>> {
        let ComputedSegment { window, outages, earlier_outages, failures, .. } = self.segment;
        let cause = self.claim.mark.cause;
        let mut repairs: Vec<IncidentRepair<'a>> =
            end_time_repairs(failures, outages, existing_incidents, window, cause);
        repairs.extend(earlier_span_repairs(earlier_outages, outages, existing_incidents, window));
        repairs.extend(plan_repairs(outages, existing_incidents, window, cause));
        repairs
    }

    pub(super) async fn repair(
        mut self,
        tx: &mut Tx,
        existing_incidents: &[ExistingIncident],
    ) -> Result<(), StoreError> {
        for repair in self.plan_repairs(existing_incidents) {
            match repair {
                IncidentRepair::CreateMissing(outage) => {
                    self.add_missed_incident(tx, outage).await?
                }
                IncidentRepair::Split { recovered_at, end, next } => {
                    self.split_incident(tx, recovered_at, end, next).await?
                }
                IncidentRepair::UpdateSpan { incident_id, started_at, recovered_at } => {
                    self.correct_incident_times(tx, incident_id, started_at, recovered_at).await?;
                }
                IncidentRepair::SendDroppedAlert(id) => self.send_dropped_alert(tx, id).await?,
            }
        }
        Ok(())
    }

    /// Corrects the times of resolved incidents, and the start of an open incident whose alert is
    /// waiting for it. All other repairs need complete results.
    pub(super) async fn repair_awaited_times(
        self,
        tx: &mut Tx,
        existing_incidents: &[ExistingIncident],
    ) -> Result<(), StoreError> {
        for repair in self.plan_repairs(existing_incidents) {
            let IncidentRepair::UpdateSpan { incident_id, started_at, recovered_at } = repair
            else {
                continue;
            };
            let Some(incident) = self.stored_incidents.get(&incident_id) else { continue };
            if incident.ended_at().is_some() {
                self.correct_incident_times(tx, incident_id, started_at, recovered_at).await?;
            } else if self.segment.is_start_awaited {
                let earlier_start = started_at.filter(|at| *at < incident.started_at);
                self.correct_incident_times(tx, incident_id, earlier_start, None).await?;
            }
        }
        Ok(())
    }

    async fn correct_incident_times(
        &self,
        tx: &mut Tx,
        id: IncidentId,
        started_at: Option<Timestamp>,
        recovered_at: Option<Timestamp>,
    ) -> Result<(), StoreError> {
        let ClaimedRecalculation { organisation_id, mark, .. } = *self.claim;
        let Some(incident) = self.stored_incidents.get(&id) else { return Ok(()) };
        if incident.resolved_at.is_none() && recovered_at.is_some() {
            record::set_recovered_at(tx, self.claim, recovered_at).await?;
        }

        let span = incident.started_at..recovered_at.unwrap_or(self.now);
        let delay = self.delay_reason(tx, &span).await?;
        let mut outages = self.segment.outages.iter();
        let all_regions_up =
            outages.any(|outage| outage.ended_at == recovered_at && outage.all_up_at.is_some());
        let Some(mut span) =
            correct_span(incident, started_at, recovered_at, all_regions_up, delay)
        else {
            return Ok(());
        };

        if mark.cause == RecomputeCause::Upgrade {
            // For an incident from before the upgrade, only fill in the recovery time.
            let started_at = incident.started_at;
            let summary = incident.summary.clone();
            let recovered_at = span.recovered_at.filter(|at| *at > started_at);
            span = CorrectedSpan { started_at, recovered_at, summary, event: None, ..span };
        }
        record::correct_incident(tx, organisation_id, id, &span, self.now).await
    }

    /// Queues a resolved incident's dropped alert again, as a notification that comes late.
    async fn send_dropped_alert(&mut self, tx: &mut Tx, id: IncidentId) -> Result<(), StoreError> {
        let organisation_id = self.claim.organisation_id;
        // Reload the incident, because an earlier repair may have corrected its times.
        let Some(incident) = incidents::get(tx, organisation_id, id).await? else { return Ok(()) };
        let span = incident.started_at..incident.ended_at().unwrap_or(self.now);
        let delay = self.delay_reason(tx, &span).await?.unwrap_or(DetectionDelay::RecoveredFirst);

        let correction = confirm_late(&incident, delay);
        record::correct_incident(tx, organisation_id, id, &correction, self.now).await?;
        self.summary.queued_notifications += 1;
        record::requeue_alert(tx, organisation_id, id, self.now + self.group_wait).await
    }

    /// Creates an already resolved incident for an outage that live evaluation missed.
    async fn add_missed_incident(
        &mut self,
        tx: &mut Tx,
        outage: &Outage,
    ) -> Result<(), StoreError> {
        let Outage { started_at, ended_at, ref worst_evaluation, outcome: Some(end), .. } = *outage
        else {
            return Ok(());
        };

        let spec = &self.segment.latest_revision.spec;
        let span = started_at..ended_at.unwrap_or(self.now);
        let delay = self
            .delay_reason(tx, &span)
            .await?
            .or(outage.is_notifiable().then_some(DetectionDelay::RecoveredFirst));
        let is_deleted = self.segment.latest_revision.deleted
            && self.segment.latest_revision.created_at == span.end;
        let resolution = if is_deleted {
            ResolutionOutcome::Unrecovered(IncidentCloseReason::Deleted)
        } else {
            end
        };
        let missed_outage =
            MissedOutage { spec, span, worst_evaluation, delay, outcome: resolution };
        let Some((input, opening_change, resolving_change)) =
            backfill_incident(&missed_outage, self.group_wait, self.now)
        else {
            return Ok(());
        };

        let id = self
            .store_change(tx, Track::Verdict, None, opening_change, json!(input), ended_at)
            .await?;
        let incident = incidents::get(tx, self.claim.organisation_id, id).await?;
        self.store_change(
            tx,
            Track::Verdict,
            incident,
            resolving_change,
            history_evidence(),
            ended_at,
        )
        .await
        .map(drop)
    }

    /// Resolves the open incident and opens a new incident for `next_outage`. Live evaluation then
    /// keeps the new incident up to date.
    async fn split_incident(
        &mut self,
        tx: &mut Tx,
        recovered_at: Timestamp,
        resolution: ResolutionOutcome,
        next_outage: &Outage,
    ) -> Result<(), StoreError> {
        let ClaimedRecalculation { organisation_id, monitor_id, .. } = *self.claim;
        let spec = &self.segment.latest_revision.spec;
        let id = monitor_id.to_string();
        let locked_incident =
            incidents::lock_open(tx, organisation_id, SubjectKind::Monitor, &id).await?;
        let planned_opening = open_retroactively(
            spec,
            &next_outage.worst_evaluation,
            next_outage.started_at,
            self.group_wait,
            self.now,
        );
        let Some(((incident, open_incident), (input, opening_change))) =
            locked_incident.zip(planned_opening)
        else {
            return Ok(());
        };
        let Some(resolving_change) = resolve_retroactively(
            spec,
            &open_incident,
            &(recovered_at..next_outage.started_at),
            resolution,
            self.now,
        ) else {
            return Ok(());
        };

        let track = incident.track;
        self.store_change(
            tx,
            track,
            Some(incident),
            resolving_change,
            history_evidence(),
            Some(recovered_at),
        )
        .await?;
        // The stored recovery time belonged to the incident that was just resolved.
        record::set_recovered_at(tx, self.claim, next_outage.ended_at).await?;
        self.store_change(tx, track, None, opening_change, json!(input), None).await.map(drop)
    }

    /// Stores an incident change with its evidence, and returns the incident's ID.
    async fn store_change(
        &mut self,
        tx: &mut Tx,
        track: Track,
        incident: Option<Incident>,
        change: Change,
        evidence: Value,
        recovered_at: Option<Timestamp>,
    ) -> Result<IncidentId, StoreError> {
        let id = self.claim.monitor_id.to_string();
        let name = self.segment.latest_revision.spec.name.clone();
        self.summary.record_change(&name, &change);
        let subject = Subject { kind: SubjectKind::Monitor, id, name };
        let new_change = NewChange { subject, track, incident, change, evidence, recovered_at };
        incidents::record_change(tx, self.claim.organisation_id, &new_change, self.now).await
    }

    /// Returns the reason why the results in `span` arrived late, or `None` if they were on time.
    async fn delay_reason(
        &self,
        tx: &mut Tx,
        span: &Range<Timestamp>,
    ) -> Result<Option<DetectionDelay>, StoreError> {
        if self.claim.mark.cause != RecomputeCause::LateResults {
            return Ok(None);
        }
        let downtimes = presence::downtime_periods(tx, Role::Gateway, span.start, self.now).await?;
        let was_gateway_down =
            downtimes.iter().any(|downtime| downtime.start < span.end && span.start < downtime.end);
        Ok(Some(if was_gateway_down {
            DetectionDelay::ControlPlaneDown
        } else {
            DetectionDelay::AgentsDisconnected
        }))
    }
}

/// Returns the JSON that marks an incident change as the result of recalculating the monitor's
/// history.
fn history_evidence() -> Value {
    json!({ "recorded": true })
}
