//! Calculates the state of each SLO and opens or resolves its incident, using
//! `hyperverge_control_core::objective`.

use crate::table::OBJECTIVES;
use hyperverge_api_types::{ErrorBudget, ObjectiveState, Timestamp as ApiTimestamp};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, IncidentId, ObjectiveId, OrganisationId};
use hyperverge_control_core::incident::{Condition, OpenIncident};
use hyperverge_control_core::objective::burn::{self, MAX_BURN_WINDOW, RULES};
use hyperverge_control_core::objective::{Budget, ObjectiveHistory, ObjectiveSpec, incident};
use hyperverge_control_core::paging::RecipientResolver;
use hyperverge_control_core::selection::KnownMonitor;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::time_text::format_elapsed;
use hyperverge_control_services::objectives::{Audience, load_history};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::objectives::{self, StoredObjective};
use hyperverge_control_store::{StoreError, Tx, channels, definitions, pasts};
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

/// Once loading a batch has taken this long, the lease is renewed before each further SLO.
const RENEWAL: Duration = Duration::from_secs(3);
/// Maximum number of SLOs written per transaction.
const WRITTEN: usize = 20;
const KIND: SubjectKind = SubjectKind::Objective;

/// Updates the SLOs of each organisation whose lease this process holds, continuing after errors.
pub async fn round(shared: &Shared) -> Result<(), StoreError> {
    let organisations = objectives::organisations_to_evaluate(&mut shared.store.read().await?).await?;
    let mut outcome = Ok(());
    for organisation in organisations {
        outcome = outcome.and(update(shared, organisation).await);
    }
    outcome
}

async fn update(shared: &Shared, organisation: OrganisationId) -> Result<(), StoreError> {
    let Some(mut tx) = leased(shared, organisation).await? else { return Ok(()) };
    // Add a millisecond so that half-open ranges include changes made at this instant.
    let now = tx.now().await? + TimeDelta::MILLISECOND;
    let all: Vec<StoredObjective> = definitions::find(&mut tx, organisation, None).await?;

    for open in incidents::open_platform_incidents(&mut tx, organisation).await? {
        let Some(id) = open.subject_id.parse().ok().filter(|_| open.subject_kind == KIND) else {
            continue;
        };
        if all.iter().all(|it| it.id != id) {
            let name = &open.subject_name;
            follow(&mut tx, organisation, (id, name), None, |it| incident::deleted_condition(name, it))
                .await?;
        }
    }
    tx.commit().await?;

    let start = |it: &StoredObjective| it.spec.range(now).start.min(now - MAX_BURN_WINDOW);
    let since = all.iter().map(start).min().unwrap_or(now);
    let known = pasts::load_known_monitors(&mut shared.store.read().await?, organisation, since).await?;
    let recipients =
        channels::load_recipient_resolver(&mut shared.store.read().await?, organisation, now).await?;

    for some in all.chunks(WRITTEN) {
        let (mut found, began) = (Vec::new(), clock::monotonic());
        for objective in some {
            if began.elapsed() > RENEWAL {
                let Some(tx) = leased(shared, organisation).await? else { return Ok(()) };
                tx.commit().await?;
            }
            let range = start(objective)..now;
            found.push(
                read(shared, organisation, &objective.spec, (&known, &recipients), &range).await?,
            );
        }

        let Some(mut tx) = leased(shared, organisation).await? else { return Ok(()) };
        for (objective, (past, spared)) in some.iter().zip(&found) {
            let StoredObjective { id, spec, .. } = objective;
            let budget = Budget::from_timeline(&past.corrected, spec.target, &spec.range(now), now);
            let condition = |open: Option<&OpenIncident>| {
                incident::condition((spec, &budget), (past, spared), open, now)
            };
            let mut state = state(spec, past, &budget, now);
            state.incident =
                follow(&mut tx, organisation, (*id, &spec.name), Some(&state), condition)
                    .await?
                    .map(IncidentId::as_uuid);
            objectives::save_state(&mut tx, organisation, objective, &state).await?;
        }
        tx.commit().await?;
    }
    Ok(())
}

/// Loads an SLO's history. Also returns the channels that are exempt from its alert because they
/// already know about the underlying outages.
async fn read(
    shared: &Shared,
    organisation: OrganisationId,
    spec: &ObjectiveSpec,
    (known, recipients): (&[KnownMonitor], &RecipientResolver),
    range: &Range<Timestamp>,
) -> Result<(ObjectiveHistory, BTreeSet<ChannelId>), StoreError> {
    let (members, mut audience) =
        (spec.selection().select(known, range), Audience::new(spec, recipients));
    let whole =
        load_history(&shared.store, organisation, (spec, &members), range, Some(&mut audience)).await?;

    let (mut spared, recent) = (BTreeSet::new(), range.end - MAX_BURN_WINDOW..range.end);
    let informed = if whole.should_alert(spec, range.end) { audience.split_notified_channels() } else { Vec::new() };
    for (channel, mut alone) in informed {
        let own =
            load_history(&shared.store, organisation, (spec, &members), &recent, Some(&mut alone)).await?;
        spared.extend((!own.should_alert(spec, range.end)).then_some(channel));
    }
    Ok((whole, spared))
}

/// Starts a transaction that acquires or renews the organisation's lease. Returns `None` if another
/// process holds it.
async fn leased(shared: &Shared, organisation: OrganisationId) -> Result<Option<Tx>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let lease = OBJECTIVES.lease_of(&mut tx, organisation, shared.instance_id).await?;
    Ok(lease.map(|_| tx))
}

fn state(
    spec: &ObjectiveSpec,
    past: &ObjectiveHistory,
    budget: &Budget,
    now: Timestamp,
) -> ObjectiveState {
    let window = spec.range(now);
    let rate = |ms| (format_elapsed(ms), burn::burn_rate(&past.corrected, spec.target, ms, now));
    ObjectiveState {
        at: ApiTimestamp::from(now),
        from: ApiTimestamp::from(window.start),
        to: ApiTimestamp::from(window.end),
        budget: ErrorBudget {
            status: budget.current_status(past.corrected.state_at(now - TimeDelta::MILLISECOND)).into(),
            ..ErrorBudget::new(budget, past.measured.time_spent(window.start..now).uptime())
        },
        curve: budget.burn_down_curve(&past.corrected, &(window.start..now)),
        burn_rates: RULES.map(|rule| rate(rule.window)).into(),
        monitors: past.monitor_count,
        monitors_without_data: past.monitors_without_data,
        incident: None,
    }
}

/// Applies `condition` to the SLO's incident, and returns the incident's ID if it is still open.
async fn follow(
    tx: &mut Tx,
    organisation: OrganisationId,
    (id, name): (ObjectiveId, &str),
    state: Option<&ObjectiveState>,
    condition: impl FnOnce(Option<&OpenIncident>) -> Condition,
) -> Result<Option<IncidentId>, StoreError> {
    let subject = Subject { kind: KIND, id: id.to_string(), name: name.to_owned() };
    let (evidence, now) = (serde_json::json!({ "recorded": state }), tx.now().await?);
    Ok(incidents::apply_condition(tx, organisation, &subject, condition, evidence, now).await?.1)
}
