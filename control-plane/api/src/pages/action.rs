//! Performs the actions offered by [`super::incident_link`]. They are attributed to the channel
//! whose notification contained the link.

use super::incident_link::{Chosen, Linked, NAME_CHARS};
use crate::{Api, Problem};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::suppressions::{SILENCES, StoredSuppression};
use hyperverge_control_store::{audit, incidents, monitors};

const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);

/// Returns the sanitised name entered in the form, if any.
fn given_name(chosen: &Chosen) -> Option<String> {
    let printable = |c: char| if c.is_control() { ' ' } else { c };
    let name: String = chosen.name.trim().chars().take(NAME_CHARS).map(printable).collect();
    Some(name).filter(|name| !name.trim().is_empty())
}

/// Describes the user for the incident timeline, including the channel that the link came from.
fn name(linked: &Linked, chosen: &Chosen) -> String {
    let name = given_name(chosen).unwrap_or_else(|| "somebody".to_owned());
    format!("{name} (by a link in {})", linked.channel.name)
}

pub(super) async fn acknowledge(api: &Api, linked: Linked, chosen: &Chosen) -> Result<(), Problem> {
    let who = name(&linked, chosen);
    let Linked { caller, incident, named, .. } = linked;

    let mut tx = api.shared.store.begin().await?;
    let (now, name) = (tx.now().await?, given_name(chosen));
    let by = incidents::Acknowledger { id: caller.user, description: &who, name: name.as_deref() };
    incidents::acknowledge_as(&mut tx, caller.organisation, named, by, now).await?;

    let about = ("incident", incident.id, incident.subject_name.as_str());
    audit::record_action(&mut tx, &caller, "acknowledged", about).await?;
    Ok(tx.commit().await?)
}

pub(super) async fn silence(
    api: &Api,
    linked: Linked,
    chosen: &Chosen,
    hours: u32,
) -> Result<(), Problem> {
    let who = name(&linked, chosen);
    let Linked { caller, incident, .. } = linked;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;

    // Look up the monitor's current name. A resolved incident keeps its original name, which may
    // now belong to another monitor.
    let monitor = match incident.monitor_id() {
        Some(id) => monitors::get(&mut tx, caller.organisation, id).await?,
        None => None,
    };
    let monitors = vec![monitor.map_or_else(|| incident.subject_name.clone(), |one| one.spec.name)];

    let suppression = Suppression {
        id: hyperverge_control_base::clock::new_id(),
        kind: SuppressionKind::Silence,
        text: format!("{}, silenced by {who}", incident.summary),
        matchers: Matchers { labels: Default::default(), monitors },
        incident_id: None,
        starts_at: now,
        ends_at: now.saturating_add(i64::from(hours) * HOUR_MS),
    };
    let (id, created_by) = (suppression.id, caller.user);
    let row = StoredSuppression {
        suppression,
        repeats: None,
        name_changes: Default::default(),
        revision: 1,
        created_by,
        created_at: now,
    };

    SILENCES.insert(&mut tx, caller.organisation, &row).await?;
    audit::record_action(&mut tx, &caller, "created", ("silence", id, &incident.subject_name)).await?;
    tx.commit().await?;
    api.shared.wake.correlator.notify_one();
    Ok(())
}
