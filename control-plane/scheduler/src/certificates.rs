//! Opens warnings for certificates that expire soon. The rules are in
//! `hyperverge_control_core::incident::certificate`.
//!
//! Ingest flags the monitors to examine. Each run reads one page of them, and locks only the
//! monitors that need updating.

use crate::task::{TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::incident::certificate::{Certificate, Input, WarningState, plan};
use hyperverge_control_core::incident::{Incident, Track};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::certificates::{self, MonitorKey};
use hyperverge_control_store::incidents::{self, NewChange, Subject};
use hyperverge_control_store::{StoreError, Tx, states, upgrades};
use serde_json::json;

/// Maximum number of monitors examined per run.
const PAGE_SIZE: i64 = 200;

/// The pagination cursor at which the next run resumes.
#[derive(Debug, Default)]
pub(crate) struct Cursor(MonitorKey);

#[async_trait]
impl Worker for Cursor {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        // Run again immediately after a change, so that monitors sharing a certificate are
        // processed in time to be grouped into one notification.
        Ok(run_once(&context.shared, &mut self.0).await?.into())
    }
}

/// Processes the page of monitors after `cursor`. Returns `true` if an incident change needs a
/// notification.
pub async fn run_once(shared: &Shared, cursor: &mut MonitorKey) -> Result<bool, StoreError> {
    let mut tx = shared.store.read().await?;
    let page = certificates::list_tracked(&mut tx, *cursor, PAGE_SIZE).await?;
    drop(tx);
    *cursor = page.get(PAGE_SIZE as usize - 1).copied().unwrap_or_default();

    let mut summary = EvaluationSummary::default();
    for keys in page.chunk_by(|a, b| a.0 == b.0) {
        let organisation_id = keys[0].0;
        let ids = keys.iter().map(|(_, id)| *id).collect();
        let mut tx = shared.store.read().await?;
        let changes = plan_changes(&mut tx, shared, organisation_id, ids).await?;
        drop(tx);
        if !changes.is_empty() {
            let ids = changes.iter().map(|change| change.monitor_id).collect();
            summary.merge(apply_changes(shared, organisation_id, ids).await?);
        }
    }

    summary.report(shared);
    Ok(summary.queued_notifications > 0)
}

/// A planned change to a monitor's certificate warning.
struct MonitorChange {
    monitor_id: MonitorId,
    warning_state: Option<WarningState>,
    incident: Option<NewChange>,
}

async fn apply_changes(
    shared: &Shared,
    organisation_id: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<EvaluationSummary, StoreError> {
    let mut tx = shared.store.begin().await?;
    states::lock_only(&mut tx, organisation_id, ids.clone()).await?;
    let mut summary = EvaluationSummary::default();
    let mut changes = Vec::new();
    for planned_change in plan_changes(&mut tx, shared, organisation_id, ids).await? {
        certificates::set_warnings(
            &mut tx,
            (organisation_id, planned_change.monitor_id),
            planned_change.warning_state,
        )
        .await?;
        changes.extend(
            planned_change.incident.inspect(|incident| {
                summary.record_change(&incident.subject.name, &incident.change)
            }),
        );
    }

    let now = tx.now().await?;
    incidents::record_all(&mut tx, organisation_id, &changes, now).await?;
    tx.commit().await?;
    Ok(summary)
}

async fn plan_changes(
    tx: &mut Tx,
    shared: &Shared,
    organisation_id: OrganisationId,
    ids: Vec<MonitorId>,
) -> Result<Vec<MonitorChange>, StoreError> {
    let settings = shared.settings();
    let now = tx.now().await?;
    let kind = SubjectKind::Monitor;
    let is_upgraded = upgrades::applied_at(tx, upgrades::CERTIFICATE_WARNINGS).await?.is_some();
    let is_enabled = settings.certificates.warnings_enabled(is_upgraded);

    let subjects = ids.iter().map(MonitorId::to_string).collect();
    let all_open_incidents = incidents::list_open_for_monitors(tx, organisation_id, &ids).await?;
    let mut open_incidents =
        incidents::load_open_by_category(tx, organisation_id, kind, subjects, true).await?;
    let verdicts = states::load_verdicts(tx, organisation_id, ids.clone()).await?;
    let warning_states = certificates::load_warnings(tx, organisation_id, ids.clone()).await?;
    let is_relevant = |id: MonitorId, certificate: &Certificate, seen_at| {
        if let Some((_, incident)) = open_incidents.get(&id.to_string())
            && let Some(warning_state) = warning_states.get(&id)
            && certificate.misses_warning(incident, *warning_state)
        {
            return false;
        }
        verdicts
            .get(&id)
            .is_none_or(|state| !certificate.may_be_replaced(seen_at, state.since, now))
    };
    let mut observed_certs =
        certificates::load_observed_certificates(tx, organisation_id, ids.clone(), is_relevant)
            .await?;
    let specs = states::load_specs(tx, organisation_id, &ids).await?;
    let warned_ids = open_incidents.values().filter_map(|(incident, _)| incident.monitor_id());
    let warned_monitors =
        states::load_monitors(tx, organisation_id, &Vec::from_iter(warned_ids)).await?;

    let mut changes = Vec::new();
    for (monitor_id, warning_state) in warning_states {
        let Some((_, _, spec)) = specs.iter().find(|(id, ..)| *id == monitor_id) else {
            changes.push(MonitorChange { monitor_id, warning_state: None, incident: None });
            continue;
        };

        let (incident, open_incident) = open_incidents.remove(&monitor_id.to_string()).unzip();
        let warned = warned_monitors.iter().filter(|monitor| monitor.monitor_id == monitor_id);
        let regions = warned.flat_map(|monitor| &monitor.regions);
        let own_incidents =
            all_open_incidents.iter().filter(|incident| incident.monitor_id() == Some(monitor_id));
        let input = Input {
            voters: regions
                .filter(|region| region.vote_exclusion.is_none())
                .map(|entry| entry.region.clone())
                .collect(),
            spec,
            is_enabled,
            certificates: observed_certs.remove(&monitor_id).unwrap_or_default(),
            warning_state,
            open_incident: open_incident.as_ref(),
            verdict: verdicts.get(&monitor_id).map(|state| state.verdict),
            open_findings: own_incidents.map(Incident::finding).collect(),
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
        if incident.is_some() || plan.warning_state != Some(warning_state) {
            changes.push(MonitorChange { monitor_id, warning_state: plan.warning_state, incident });
        }
    }
    Ok(changes)
}
