//! Carries out the buttons of [`super::incident_link`], in the name of the channel whose
//! notification had the link.

use super::incident_link::{Chosen, Linked, NAME_CHARS};
use crate::api::{Api, Problem};
use crate::store::suppressions::{SILENCES, StoredSuppression};
use crate::store::{audit, incidents, monitors};
use hyperverge_control_core::notification::suppression::{Matchers, Suppression, SuppressionKind};

const HOUR_MS: i64 = 3_600_000;

/// The person's name in a timeline: the name that they entered, and the channel of the link.
fn name(linked: &Linked, chosen: &Chosen) -> String {
    let printable = |c: char| if c.is_control() { ' ' } else { c };
    let name: String = chosen.name.trim().chars().take(NAME_CHARS).map(printable).collect();
    let name = if name.is_empty() { "somebody" } else { &name };
    format!("{name} (by a link in {})", linked.channel.name)
}

pub(super) async fn acknowledge(api: &Api, linked: Linked, chosen: &Chosen) -> Result<(), Problem> {
    let who = name(&linked, chosen);
    let Linked { caller, incident, .. } = linked;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let by = (caller.user, who.as_str());
    incidents::acknowledge_as(&mut tx, caller.organisation, incident.id, by, now).await?;
    let about = ("incident", incident.id, incident.subject_name.as_str());
    audit::note(&mut tx, &caller, "acknowledged", about).await?;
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
    // A resolved incident keeps the name of its time, which another monitor may have now.
    let monitor = match incident.monitor_id() {
        Some(id) => monitors::get(&mut tx, caller.organisation, id).await?,
        None => None,
    };
    let monitors = vec![monitor.map_or_else(|| incident.subject_name.clone(), |one| one.spec.name)];
    let suppression = Suppression {
        id: crate::clock::new_id(),
        kind: SuppressionKind::Silence,
        text: format!("{}, silenced by {who}", incident.summary),
        matchers: Matchers { labels: Default::default(), monitors },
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
    audit::note(&mut tx, &caller, "created", ("silence", id, &incident.subject_name)).await?;
    tx.commit().await?;
    api.shared.wake.correlator.notify_one();
    Ok(())
}
