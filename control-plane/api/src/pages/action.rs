//! Performs the actions offered by [`super::incident_link`]. They are attributed to the channel
//! whose notification contained the link.

use super::incident_link::{ActionForm, MAX_NAME_CHARS, ResolvedLink};
use crate::{Api, Problem, limits};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::suppressions::{SILENCES, StoredSuppression};
use hyperverge_control_store::{Record, StoreError, Tx, audit, incidents, params};
use std::collections::BTreeSet;

/// The result of silencing monitors through a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SilenceOutcome {
    Saved,
    /// The organisation already has the maximum number of silences.
    LimitReached,
}

/// Returns the sanitised name entered in the form, if any.
fn submitted_name(form: &ActionForm) -> Option<String> {
    let replace_control = |c: char| if c.is_control() { ' ' } else { c };
    let name: String = form.name.trim().chars().take(MAX_NAME_CHARS).map(replace_control).collect();
    Some(name).filter(|name| !name.trim().is_empty())
}

/// Describes the user for the incident timeline, including the channel that the link came from.
fn describe_actor(link: &ResolvedLink, form: &ActionForm) -> String {
    let name = submitted_name(form).unwrap_or_else(|| "someone".to_owned());
    format!("{name} (via alert link in {})", link.channel.name)
}

pub(super) async fn acknowledge(
    api: &Api,
    link: &ResolvedLink,
    form: &ActionForm,
) -> Result<(), Problem> {
    acknowledge_as(api, link, &describe_actor(link, form), submitted_name(form).as_deref()).await
}

/// `description` appears in the timeline, and `name` also on the pages of other channels' links.
pub(super) async fn acknowledge_as(
    api: &Api,
    link: &ResolvedLink,
    description: &str,
    name: Option<&str>,
) -> Result<(), Problem> {
    let ResolvedLink { caller, incident, linked_incident_id, open_incidents, .. } = link;

    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let acknowledger = incidents::Acknowledger { id: caller.actor, description, name };
    let members = incidents::AlertMembers::new(*linked_incident_id, open_incidents);
    incidents::acknowledge_as(&mut tx, caller.organisation, members, acknowledger, now).await?;

    let target = ("incident", incident.id, incident.subject_name.as_str());
    audit::record_action(&mut tx, caller, "acknowledged", target).await?;
    Ok(tx.commit().await?)
}

/// Returns the active silences that were created with the channel's links and list one of `incidents`.
pub(super) async fn list_own_silences(
    tx: &mut Tx,
    caller: &Caller,
    incidents: &[Incident],
) -> Result<Vec<StoredSuppression>, StoreError> {
    let is_active = params![true, tx.now().await?];
    let mut silences =
        SILENCES.list(tx, caller.organisation, None, limits::MAX_SILENCES, is_active).await?;
    silences.retain(|silence| {
        let monitors = &silence.suppression.matchers.monitors;
        silence.created_by == caller.actor
            && incidents.iter().any(|incident| monitors.contains(&incident.subject_name))
    });
    Ok(silences)
}

/// Silences the link's monitors for `duration` from now, or unsilences them if it is zero. This
/// replaces the channel's earlier silences for those monitors, so that a link never stacks silences.
pub(super) async fn silence(
    api: &Api,
    link: &ResolvedLink,
    form: &ActionForm,
    duration: TimeDelta,
) -> Result<SilenceOutcome, Problem> {
    let ResolvedLink { caller, incident, open_incidents, .. } = link;
    // An open incident always has its monitor's current name.
    let names: BTreeSet<String> =
        open_incidents.iter().map(|incident| incident.subject_name.clone()).collect();
    let matchers = Matchers { monitors: Vec::from_iter(names), ..Matchers::default() };

    let mut tx = api.shared.store.begin().await?;
    let mut silences = list_own_silences(&mut tx, caller, open_incidents).await?;
    let now = tx.now().await?;
    let mut needs_new_silence = duration > TimeDelta::ZERO;
    for row in &mut silences {
        let listed = &row.suppression.matchers.monitors;
        needs_new_silence &= !matchers.monitors.iter().all(|name| listed.contains(name));
        row.expire(now + duration);
        row.bump_revision(now);
        SILENCES.update(&mut tx, caller.organisation, row).await?;
        let action = if duration > TimeDelta::ZERO { "changed" } else { "deleted" };
        let target = ("silence", row.id(), incident.subject_name.as_str());
        audit::record_action(&mut tx, caller, action, target).await?;
    }

    if needs_new_silence {
        if SILENCES.count(&mut tx, caller.organisation, params![now]).await? >= limits::MAX_SILENCES
        {
            return Ok(SilenceOutcome::LimitReached);
        }
        let row = StoredSuppression {
            suppression: Suppression {
                id: hyperverge_control_base::clock::new_id(),
                kind: SuppressionKind::Silence,
                text: format!("{}, silenced by {}", incident.summary, describe_actor(link, form)),
                matchers,
                incident_id: None,
                starts_at: now,
                ends_at: now + duration,
            },
            recurrence: None,
            name_changes: Default::default(),
            updated_at: None,
            revision: 1,
            created_by: caller.actor,
            created_at: now,
        };
        SILENCES.insert(&mut tx, caller.organisation, &row).await?;
        let target = ("silence", row.id(), incident.subject_name.as_str());
        audit::record_action(&mut tx, caller, "created", target).await?;
    }
    tx.commit().await?;
    api.shared.wake_signals.correlator.notify_one();
    Ok(SilenceOutcome::Saved)
}
