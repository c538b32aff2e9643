//! Calculates the state of each SLO and opens or resolves its incident, using
//! `hyperverge_control_core::objective`.

use crate::table::OBJECTIVES;
use hyperverge_api_types::{ErrorBudget, ObjectiveState, Timestamp as ApiTimestamp};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{IncidentId, ObjectiveId, OrganisationId};
use hyperverge_control_core::incident::{Condition, OpenIncident};
use hyperverge_control_core::objective::burn::{self, MAX_BURN_WINDOW, RULES};
use hyperverge_control_core::objective::incident::{self, AlertContext};
use hyperverge_control_core::objective::{Budget, ObjectiveHistory, ObjectiveSpec};
use hyperverge_control_core::paging::RecipientResolver;
use hyperverge_control_core::selection::KnownMonitor;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::time_text::format_elapsed;
use hyperverge_control_services::objectives::{Audience, load_history};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::objectives::{self, StoredObjective};
use hyperverge_control_store::{StoreError, Tx, channels, definitions, monitors, uptime_history};
use std::ops::Range;
use std::time::Duration;

/// Once loading a batch has taken this long, the lease is renewed before each further SLO.
const RENEW_LEASE_AFTER: Duration = Duration::from_secs(3);
/// Maximum number of SLOs written per transaction.
const BATCH_SIZE: usize = 20;
const KIND: SubjectKind = SubjectKind::Objective;

/// Updates the SLOs of each organisation for which this process holds the lease. An error doesn't
/// stop the remaining updates.
pub async fn run_once(shared: &Shared) -> Result<(), StoreError> {
    let organisations =
        objectives::organisations_to_evaluate(&mut shared.store.read().await?).await?;
    let mut result = Ok(());
    for organisation in organisations {
        result = result.and(update_organisation(shared, organisation).await);
    }
    result
}

async fn update_organisation(
    shared: &Shared,
    organisation: OrganisationId,
) -> Result<(), StoreError> {
    let Some(mut tx) = begin_with_lease(shared, organisation).await? else { return Ok(()) };
    // Add a millisecond so that half-open ranges include changes made at this instant.
    let now = tx.now().await? + TimeDelta::MILLISECOND;
    let all_objectives: Vec<StoredObjective> =
        definitions::find(&mut tx, organisation, None).await?;

    resolve_orphaned_incidents(&mut tx, organisation, &all_objectives).await?;
    tx.commit().await?;

    let history_start =
        |objective: &StoredObjective| objective.spec.range(now).start.min(now - MAX_BURN_WINDOW);
    let earliest_start = all_objectives.iter().map(history_start).min().unwrap_or(now);
    let known_monitors = uptime_history::load_known_monitors(
        &mut shared.store.read().await?,
        organisation,
        earliest_start,
    )
    .await?;
    let recipients =
        channels::load_recipient_resolver(&mut shared.store.read().await?, organisation, now)
            .await?;

    for batch in all_objectives.chunks(BATCH_SIZE) {
        let mut histories = Vec::new();
        let started_at = clock::monotonic();
        for objective in batch {
            if started_at.elapsed() > RENEW_LEASE_AFTER {
                let Some(tx) = begin_with_lease(shared, organisation).await? else { return Ok(()) };
                tx.commit().await?;
            }
            let range = history_start(objective)..now;
            histories.push(
                load_history_and_context(
                    shared,
                    organisation,
                    &objective.spec,
                    &known_monitors,
                    &recipients,
                    &range,
                )
                .await?,
            );
        }

        let Some(mut tx) = begin_with_lease(shared, organisation).await? else { return Ok(()) };
        for (objective, (history, context)) in batch.iter().zip(&histories) {
            let StoredObjective { id, spec, .. } = objective;
            let budget = Budget::from_timeline(
                &history.corrected_timeline,
                spec.target,
                &spec.range(now),
                now,
            );
            let condition = |open_incident: Option<&OpenIncident>| {
                incident::condition(spec, &budget, history, context, open_incident, now)
            };
            let mut state = build_state(spec, history, &budget, now);
            state.incident =
                update_incident(&mut tx, organisation, *id, &spec.name, Some(&state), condition)
                    .await?
                    .map(IncidentId::as_uuid);
            objectives::save_state(&mut tx, organisation, objective, &state).await?;
        }
        tx.commit().await?;
    }
    Ok(())
}

/// Resolves the open incidents of SLOs that have been deleted.
async fn resolve_orphaned_incidents(
    tx: &mut Tx,
    organisation: OrganisationId,
    all_objectives: &[StoredObjective],
) -> Result<(), StoreError> {
    for open_incident in incidents::list_open_platform_incidents(tx, organisation).await? {
        let Some(id) =
            open_incident.subject_id.parse().ok().filter(|_| open_incident.subject_kind == KIND)
        else {
            continue;
        };
        if all_objectives.iter().all(|objective| objective.id != id) {
            let name = &open_incident.subject_name;
            update_incident(tx, organisation, id, name, None, |current_incident| {
                incident::deleted_condition(name, current_incident)
            })
            .await?;
        }
    }
    Ok(())
}

/// Loads an SLO's history and, if an alert is due, the alert's context.
async fn load_history_and_context(
    shared: &Shared,
    organisation: OrganisationId,
    spec: &ObjectiveSpec,
    known_monitors: &[KnownMonitor],
    recipients: &RecipientResolver,
    range: &Range<Timestamp>,
) -> Result<(ObjectiveHistory, AlertContext), StoreError> {
    let members = spec.selection().select(known_monitors, range);
    let mut audience = Audience::new(spec, recipients);
    let full_history =
        load_history(&shared.store, organisation, spec, &members, range, Some(&mut audience))
            .await?;

    if !full_history.should_alert(spec, range.end) {
        return Ok((full_history, AlertContext::default()));
    }

    let ids = incident::monitors_to_name(spec, &full_history, range.end);
    let specs = monitors::latest_specs(&mut shared.store.read().await?, organisation, ids).await?;
    let mut context = AlertContext { specs, ..AlertContext::default() };
    let recent_range = range.end - MAX_BURN_WINDOW..range.end;
    for (channel, mut channel_audience) in audience.split_notified_channels() {
        let channel_history = load_history(
            &shared.store,
            organisation,
            spec,
            &members,
            &recent_range,
            Some(&mut channel_audience),
        )
        .await?;
        if !channel_history.should_alert(spec, range.end) {
            context.exempt_channels.insert(channel);
        }
    }
    Ok((full_history, context))
}

/// Starts a transaction that acquires or renews the organisation's lease. Returns `None` if another
/// process holds it.
async fn begin_with_lease(
    shared: &Shared,
    organisation: OrganisationId,
) -> Result<Option<Tx>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let lease =
        OBJECTIVES.acquire_organisation_lease(&mut tx, organisation, shared.instance_id).await?;
    Ok(lease.map(|_| tx))
}

fn build_state(
    spec: &ObjectiveSpec,
    history: &ObjectiveHistory,
    budget: &Budget,
    now: Timestamp,
) -> ObjectiveState {
    let window = spec.range(now);
    let burn_rate = |burn_window| {
        (
            format_elapsed(burn_window),
            burn::burn_rate(&history.corrected_timeline, spec.target, burn_window, now),
        )
    };
    ObjectiveState {
        at: ApiTimestamp::from(now),
        from: ApiTimestamp::from(window.start),
        to: ApiTimestamp::from(window.end),
        budget: ErrorBudget {
            status: budget
                .current_status(history.corrected_timeline.state_at(now - TimeDelta::MILLISECOND))
                .into(),
            ..ErrorBudget::new(
                budget,
                spec.target,
                history.measured_timeline.time_spent(window.start..now).uptime(),
            )
        },
        curve: budget.burn_down_curve(&history.corrected_timeline, &(window.start..now)),
        burn_rates: RULES.map(|rule| burn_rate(rule.window)).into(),
        monitors: history.monitor_count,
        monitors_without_data: history.monitors_without_data,
        incident: None,
    }
}

/// Opens, updates or resolves an SLO's incident, as decided by the `condition` callback. Returns
/// the incident's ID if it is still open.
async fn update_incident(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ObjectiveId,
    name: &str,
    state: Option<&ObjectiveState>,
    condition: impl FnOnce(Option<&OpenIncident>) -> Condition,
) -> Result<Option<IncidentId>, StoreError> {
    let subject = Subject { kind: KIND, id: id.to_string(), name: name.to_owned() };
    let evidence = serde_json::json!({ "recorded": state });
    let now = tx.now().await?;
    Ok(incidents::apply_condition(tx, organisation, &subject, condition, evidence, now).await?.1)
}
