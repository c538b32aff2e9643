//! Opens warnings for certificates that expire soon. The rules are in
//! `hyperverge_control_core::incident::certificate`.
//!
//! Ingest flags the monitors to examine. Each run reads one page of them, and locks only the
//! monitors that need updating.

use crate::task::{Outcome, Process, Worker};
use async_trait::async_trait;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::Track;
use hyperverge_control_core::incident::certificate::{Input, WarningState, plan};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::certificates::{self, MonitorKey};
use hyperverge_control_store::incidents::{self, NewChange, Subject};
use hyperverge_control_store::{StoreError, Tx, states, upgrades};
use serde_json::json;

/// Maximum number of monitors examined per run.
const PAGE: i64 = 200;

/// The pagination cursor at which the next run resumes.
#[derive(Debug, Default)]
pub(crate) struct Cursor(MonitorKey);

#[async_trait]
impl Worker for Cursor {
    async fn round(&mut self, process: &Process) -> Outcome {
        // Run again immediately after a change, so that all monitors sharing a certificate are
        // processed within the group wait.
        Ok(round(&process.shared, &mut self.0).await?.into())
    }
}

/// Processes the page of monitors after `cursor`. Returns `true` if an incident change needs a
/// notification.
pub async fn round(shared: &Shared, cursor: &mut MonitorKey) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let page = certificates::list_tracked(&mut tx, *cursor, PAGE).await?;
    drop(tx);
    *cursor = page.get(PAGE as usize - 1).copied().unwrap_or_default();

    let mut summary = EvaluationSummary::default();
    for keys in page.chunk_by(|a, b| a.0 == b.0) {
        let (organisation_id, ids) = (keys[0].0, keys.iter().map(|(_, id)| *id).collect());
        let mut tx = shared.store.read().await?;
        let changed = decide(&mut tx, shared, organisation_id, ids).await?;
        drop(tx);
        if !changed.is_empty() {
            let ids = changed.iter().map(|one| one.monitor_id).collect();
            summary.merge(write(shared, organisation_id, ids).await?);
        }
    }

    summary.record_metrics(&shared.metrics);
    if summary.intents > 0 {
        shared.wake.correlator.notify_one();
    }
    Ok(summary.intents > 0)
}

/// A planned change to a monitor's certificate warning.
struct MonitorChange {
    monitor_id: MonitorId,
    warned: Option<WarningState>,
    incident: Option<NewChange>,
}

async fn write(
    shared: &Shared,
    organisation_id: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<EvaluationSummary, StoreError> {
    let mut tx = shared.store.begin().await?;
    states::lock(&mut tx, organisation_id, ids.clone()).await?;
    let (mut summary, mut changes) = (EvaluationSummary::default(), Vec::new());
    for one in decide(&mut tx, shared, organisation_id, ids).await? {
        certificates::set_warnings(&mut tx, (organisation_id, one.monitor_id), one.warned).await?;
        changes.extend(one.incident.inspect(|it| summary.record_change(&it.subject.name, &it.change)));
    }

    let now = tx.now().await?;
    incidents::record_all(&mut tx, organisation_id, &changes, now).await?;
    tx.commit().await?;
    Ok(summary)
}

async fn decide(
    tx: &mut Tx,
    shared: &Shared,
    organisation_id: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<Vec<MonitorChange>, StoreError> {
    let (settings, now, kind) = (shared.settings(), tx.now().await?, SubjectKind::Monitor);
    let is_upgraded = upgrades::applied_at(tx, upgrades::CERTIFICATE_WARNINGS).await?.is_some();
    let is_on = settings.certificates.warnings_enabled(is_upgraded);

    let subjects = ids.iter().map(MonitorId::to_string).collect();
    let mut open = incidents::load_open_by_track(tx, organisation_id, kind, subjects, true).await?;
    let verdicts = states::load_verdicts(tx, organisation_id, ids.clone()).await?;
    let mut seen = certificates::load_observed(tx, organisation_id, ids.clone()).await?;
    let specs = states::load_specs(tx, organisation_id, &ids).await?;
    let warning = open.values().filter_map(|(incident, _)| incident.monitor_id());
    let watched = states::load_monitors(tx, organisation_id, &Vec::from_iter(warning)).await?;

    let mut changed = Vec::new();
    for (monitor_id, warned) in certificates::load_warnings(tx, organisation_id, ids).await? {
        let Some((_, _, spec)) = specs.iter().find(|(id, ..)| *id == monitor_id) else {
            changed.push(MonitorChange { monitor_id, warned: None, incident: None });
            continue;
        };

        let (incident, open) = open.remove(&monitor_id.to_string()).unzip();
        let seats =
            watched.iter().filter(|it| it.monitor_id == monitor_id).flat_map(|it| &it.regions);
        let input = Input {
            voters: seats.filter(|it| it.vote_exclusion.is_none()).map(|it| it.region.clone()).collect(),
            spec,
            is_enabled: is_on,
            certificates: seen.remove(&monitor_id).unwrap_or_default(),
            warning_state: warned,
            open_incident: open.as_ref(),
            is_down: verdicts.get(&monitor_id).is_some_and(|state| state.verdict == Verdict::Down),
            group_wait: settings.correlator.group_wait(),
        };

        let plan = plan(&input, now);
        let incident = plan.change.map(|change| NewChange {
            subject: Subject { kind, id: monitor_id.to_string(), name: spec.name.clone() },
            track: Track::Certificate,
            incident,
            change,
            evidence: json!({ "recorded": true }),
            recovered_at: None,
        });
        if incident.is_some() || plan.warning_state != Some(warned) {
            changed.push(MonitorChange { monitor_id, warned: plan.warning_state, incident });
        }
    }
    Ok(changed)
}
