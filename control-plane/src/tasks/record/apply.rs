//! Writes computed records, and makes the incidents of their monitors follow them.

use super::compute::{Computed, Step};
use crate::evaluation::EvaluationSummary;
use crate::roles::Role;
use crate::store::incidents::{self, NewChange, Subject};
use crate::store::record::{self, Claimed};
use crate::store::{StoreError, Tx, presence, states, suppressions};
use hyperverge_control_core::incident::{CorrectedSpan, Delay, FoundOutage, corrected, found_late};
use hyperverge_control_core::record::{Cause, Mark, Outage, Repair, repairs};
use hyperverge_control_core::subject::SubjectKind;
use serde_json::json;
use std::ops::Range;
use uuid::Uuid;

/// Writes the steps of one organisation, which are in the order of their monitors.
pub(super) async fn apply(
    tx: &mut Tx,
    steps: &[(Claimed, Step)],
    group_wait_ms: i64,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    let Some((Claimed { organisation_id, .. }, _)) = steps.first() else { return Ok(summary) };
    let computed = steps.iter().filter(|(_, step)| matches!(step, Step::Computed(_)));
    states::lock(tx, *organisation_id, computed.map(|(one, _)| one.monitor_id).collect()).await?;
    let now = tx.now().await?;
    let mut complete = Vec::new();
    for (claimed, step) in steps {
        if !record::still_claimed(tx, claimed).await? {
            continue;
        }
        let mark = claimed.mark;
        let remainder = match step {
            Step::Waits => Some((mark, mark.retry_at(now))),
            Step::Empty => None,
            Step::Computed(computed) => {
                let Computed { window, rewrite, .. } = &**computed;
                record::write(tx, claimed, &window.range, rewrite, now).await?;
                let repairer = Repairer { claimed, computed, group_wait_ms, now };
                repairer.repair(tx, &mut summary).await?;
                let due = |rest: &Mark| if window.is_last() { rest.retry_at(now) } else { now };
                mark.remainder(window, rewrite).map(|rest| (rest, due(&rest)))
            }
        };
        let is_whole = matches!(step, Step::Computed(it) if it.window.is_last());
        if mark.cause == Cause::Late && (is_whole || remainder.is_none()) {
            complete.push(claimed.monitor_id);
        }
        record::finish(tx, claimed, remainder).await?;
    }
    summary.intents += record::release_ends(tx, *organisation_id, &complete, now).await? as usize;
    Ok(summary)
}

struct Repairer<'a> {
    claimed: &'a Claimed,
    computed: &'a Computed,
    group_wait_ms: i64,
    now: i64,
}

impl Repairer<'_> {
    async fn repair(&self, tx: &mut Tx, summary: &mut EvaluationSummary) -> Result<(), StoreError> {
        let Computed { window, outages, .. } = self.computed;
        let Some(first) = outages.first() else { return Ok(()) };
        let range = first.started_at..self.now;
        let known = record::known_incidents(tx, self.claimed, &range).await?;
        for repair in repairs(outages, &known, window, self.claimed.mark.cause) {
            match repair {
                Repair::Missing(outage) => self.add(tx, outage, summary).await?,
                Repair::Span { incident_id, started_at, recovered_at } => {
                    self.correct(tx, incident_id, (started_at, recovered_at)).await?;
                }
            }
        }
        Ok(())
    }

    async fn correct(
        &self,
        tx: &mut Tx,
        id: Uuid,
        (started_at, recovered_at): (Option<i64>, Option<i64>),
    ) -> Result<(), StoreError> {
        let Claimed { organisation_id, mark, .. } = *self.claimed;
        let Some(incident) = incidents::get(tx, organisation_id, id).await? else { return Ok(()) };
        if let Some(at) = recovered_at.filter(|_| incident.resolved_at.is_none()) {
            record::set_recovered(tx, self.claimed, at).await?;
        }
        let span = incident.started_at..recovered_at.unwrap_or(self.now);
        let delay = self.delay(tx, &span).await?;
        let Some(mut span) = corrected(&incident, (started_at, recovered_at), delay) else {
            return Ok(());
        };
        if mark.cause == Cause::Upgrade {
            // An older incident only gains its end.
            let (started_at, summary) = (incident.started_at, incident.summary);
            let recovered_at = span.recovered_at.filter(|at| *at > started_at);
            span = CorrectedSpan { started_at, recovered_at, summary, event: None };
        }
        record::correct(tx, organisation_id, id, &span, self.now).await
    }

    /// Adds the resolved incident of an outage that the live verdict has missed.
    async fn add(
        &self,
        tx: &mut Tx,
        outage: &Outage,
        summary: &mut EvaluationSummary,
    ) -> Result<(), StoreError> {
        let Claimed { organisation_id, monitor_id, .. } = *self.claimed;
        let (spec, now) = (&self.computed.spec, self.now);
        let span = outage.started_at..outage.ended_at.unwrap_or(now);
        let covered = suppressions::covering(tx, organisation_id, monitor_id, &span).await?;
        let is_suppressed = covered.iter().any(|it| it.start <= span.start && span.end <= it.end);
        let (delay, recovered_at) = (self.delay(tx, &span).await?, Some(span.end));
        let found = FoundOutage { spec, span, worst: &outage.worst, delay, is_suppressed };
        let Some((input, opened, resolved)) = found_late(&found, self.group_wait_ms, now) else {
            return Ok(());
        };
        let (id, name) = (monitor_id.to_string(), spec.name.clone());
        let subject = Subject { kind: SubjectKind::Monitor, id, name };
        summary.note(&spec.name, &opened);
        let evidence = json!(input);
        let mut new = NewChange { subject, incident: None, change: opened, evidence, recovered_at };
        let id = incidents::record_one(tx, organisation_id, &new, now).await?;
        new.incident = incidents::get(tx, organisation_id, id).await?;
        (new.change, new.evidence) = (resolved, json!({ "recorded": true }));
        summary.note(&spec.name, &new.change);
        incidents::record_one(tx, organisation_id, &new, now).await.map(drop)
    }

    /// Why the results of `span` came late, if they did.
    async fn delay(&self, tx: &mut Tx, span: &Range<i64>) -> Result<Option<Delay>, StoreError> {
        if self.claimed.mark.cause != Cause::Late {
            return Ok(None);
        }
        let absences = presence::absences(tx, Role::Gateway, span.start, self.now).await?;
        let was_absent = absences.iter().any(|it| it.start < span.end && span.start < it.end);
        Ok(Some(if was_absent { Delay::Absence } else { Delay::Connection }))
    }
}
