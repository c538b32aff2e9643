//! Corrects a monitor's incidents to match its recalculated verdict history.

use super::compute::Computed;
use hyperverge_control_base::roles::Role;
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_core::incident::{
    Change, CorrectedSpan, DetectionDelay, ClosureReason, MissedOutage, Incident, Track, correct_span, resolve_retroactively,
    backfill_incident, open_retroactively,
};
use hyperverge_control_core::record::{
    RecomputeCause, ExistingIncident, Outage, IncidentRepair, end_time_repairs, plan_repairs,
};
use hyperverge_control_core::recovery::ResolutionOutcome;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::incidents::{self, NewChange, Subject};
use hyperverge_control_store::record::{self, ClaimedMark};
use hyperverge_control_store::{StoreError, Tx, presence};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::ops::Range;

pub(super) struct Repairer<'a> {
    pub(super) claimed: &'a ClaimedMark,
    pub(super) computed: &'a Computed,
    /// The existing incidents as they were before any repairs, keyed by ID.
    pub(super) stored: &'a BTreeMap<IncidentId, Incident>,
    pub(super) group_wait_ms: TimeDelta,
    pub(super) now: Timestamp,
    pub(super) summary: &'a mut EvaluationSummary,
}

impl<'a> Repairer<'a> {
    fn planned(&self, known: &[ExistingIncident]) -> Vec<IncidentRepair<'a>> {
        let (Computed { window, outages, failures, .. }, cause) =
            (self.computed, self.claimed.mark.cause);
        let mut planned: Vec<IncidentRepair<'a>> = end_time_repairs((failures, outages), known, window, cause);
        planned.extend(plan_repairs(outages, known, window, cause));
        planned
    }

    pub(super) async fn repair(
        mut self,
        tx: &mut Tx,
        known: &[ExistingIncident],
    ) -> Result<(), StoreError> {
        for repair in self.planned(known) {
            match repair {
                IncidentRepair::CreateMissing(outage) => self.add(tx, outage).await?,
                IncidentRepair::Split { recovered_at, end, next } => {
                    self.split(tx, (recovered_at, end), next).await?
                }
                IncidentRepair::UpdateSpan { incident_id, started_at, recovered_at } => {
                    self.correct(tx, incident_id, (started_at, recovered_at)).await?;
                }
            }
        }
        Ok(())
    }

    /// Corrects the start and end times of resolved incidents, skipping all other repairs.
    pub(super) async fn repair_ended(
        self,
        tx: &mut Tx,
        known: &[ExistingIncident],
    ) -> Result<(), StoreError> {
        for repair in self.planned(known) {
            if let IncidentRepair::UpdateSpan { incident_id, started_at, recovered_at } = repair
                && known.iter().any(|one| one.id == incident_id && one.ended_at.is_some())
            {
                self.correct(tx, incident_id, (started_at, recovered_at)).await?;
            }
        }
        Ok(())
    }

    async fn correct(
        &self,
        tx: &mut Tx,
        id: IncidentId,
        (started_at, recovered_at): (Option<Timestamp>, Option<Timestamp>),
    ) -> Result<(), StoreError> {
        let ClaimedMark { organisation_id, mark, .. } = *self.claimed;
        let Some(incident) = self.stored.get(&id) else { return Ok(()) };
        if incident.resolved_at.is_none() && let Some(recovery_time) = recovered_at {
            record::set_recovered_at(tx, self.claimed, recovery_time).await?;
        }

        let span = incident.started_at..recovered_at.unwrap_or(self.now);
        let delay = self.delay(tx, &span).await?;
        let mut outages = self.computed.outages.iter();
        let is_all_up = outages.any(|it| it.ended_at == recovered_at && it.all_up_at.is_some());
        let Some(mut span) = correct_span(incident, (started_at, recovered_at), is_all_up, delay)
        else {
            return Ok(());
        };

        if mark.cause == RecomputeCause::Upgrade {
            // For an incident from before the upgrade, only fill in the recovery time.
            let (started_at, summary) = (incident.started_at, incident.summary.clone());
            let recovered_at = span.recovered_at.filter(|at| *at > started_at);
            span = CorrectedSpan { started_at, recovered_at, summary, event: None, ..span };
        }
        record::correct_incident(tx, organisation_id, id, &span, self.now).await
    }

    /// Creates an already resolved incident for an outage that live evaluation missed.
    async fn add(&mut self, tx: &mut Tx, outage: &Outage) -> Result<(), StoreError> {
        let Outage { started_at, ended_at, ref worst, end: Some(end), .. } = *outage else {
            return Ok(());
        };

        let (spec, span) = (&self.computed.newest.spec, started_at..ended_at.unwrap_or(self.now));
        let delay = self.delay(tx, &span).await?.or(outage.is_notifiable().then_some(DetectionDelay::RecoveredFirst));
        let is_deleted =
            self.computed.newest.deleted && self.computed.newest.created_at == span.end;
        let end = if is_deleted { ResolutionOutcome::Unrecovered(ClosureReason::Deleted) } else { end };
        let found = MissedOutage { spec, span, worst_evaluation: worst, delay, end };
        let Some((input, opened, resolved)) = backfill_incident(&found, self.group_wait_ms, self.now)
        else {
            return Ok(());
        };

        let id = self.write(tx, (Track::Verdict, None), (opened, json!(input)), ended_at).await?;
        let incident = incidents::get(tx, self.claimed.organisation_id, id).await?;
        self.write(tx, (Track::Verdict, incident), (resolved, recorded()), ended_at).await.map(drop)
    }

    /// Resolves the open incident and opens a new incident for `next`, which live evaluation then
    /// takes over.
    async fn split(
        &mut self,
        tx: &mut Tx,
        (at, end): (Timestamp, ResolutionOutcome),
        next: &Outage,
    ) -> Result<(), StoreError> {
        let ClaimedMark { organisation_id, monitor_id, .. } = *self.claimed;
        let (spec, id) = (&self.computed.newest.spec, monitor_id.to_string());
        let open = incidents::lock_open(tx, organisation_id, SubjectKind::Monitor, &id).await?;
        let opened = open_retroactively(spec, &next.worst, next.started_at, self.group_wait_ms, self.now);
        let Some(((incident, open), (input, opened))) = open.zip(opened) else { return Ok(()) };
        let Some(ended) = resolve_retroactively(spec, &open, (&(at..next.started_at), end), self.now) else {
            return Ok(());
        };

        let track = incident.track;
        self.write(tx, (track, Some(incident)), (ended, recorded()), Some(at)).await?;
        self.write(tx, (track, None), (opened, json!(input)), None).await.map(drop)
    }

    /// Stores an incident change with its evidence, and returns the incident's ID.
    async fn write(
        &mut self,
        tx: &mut Tx,
        (track, incident): (Track, Option<Incident>),
        (change, evidence): (Change, Value),
        recovered_at: Option<Timestamp>,
    ) -> Result<IncidentId, StoreError> {
        let (id, name) =
            (self.claimed.monitor_id.to_string(), self.computed.newest.spec.name.clone());
        self.summary.record_change(&name, &change);
        let subject = Subject { kind: SubjectKind::Monitor, id, name };
        let new = NewChange { subject, track, incident, change, evidence, recovered_at };
        incidents::record_one(tx, self.claimed.organisation_id, &new, self.now).await
    }

    /// Returns the reason why the results in `span` arrived late, or `None` if they were on time.
    async fn delay(&self, tx: &mut Tx, span: &Range<Timestamp>) -> Result<Option<DetectionDelay>, StoreError> {
        if self.claimed.mark.cause != RecomputeCause::LateResults {
            return Ok(None);
        }
        let absences = presence::downtime_periods(tx, Role::Gateway, span.start, self.now).await?;
        let was_absent = absences.iter().any(|it| it.start < span.end && span.start < it.end);
        Ok(Some(if was_absent { DetectionDelay::ControlPlaneDown } else { DetectionDelay::AgentsDisconnected }))
    }
}

/// Returns the evidence for a change derived from the verdict history.
fn recorded() -> Value {
    json!({ "recorded": true })
}
