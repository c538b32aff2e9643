//! Announces the incidents whose intents are due, and compares their alerts.

use super::alerts::{self, Request};
use super::fleet::LazyFleet;
use super::{apply, load, lock, neighbours};
use crate::limits::COMPARED_MEMBERS;
use hyperverge_control_base::clock;
use hyperverge_control_core::paging::{self, Input, Mark, PagingChanges, Surroundings, decide};
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::{StoreError, Tx, channels, groups};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Decides about the intents that wait. Returns what it has written, and how many deliveries it stored.
pub(super) async fn round(
    tx: &mut Tx,
    organisation_id: Uuid,
    seen: &mut LazyFleet,
    public_url: &str,
    now: i64,
) -> Result<(PagingChanges, u64), StoreError> {
    let mut snapshot = load::load(tx, organisation_id, seen, now).await?;
    let mut input = snapshot.input(now);
    input.population =
        neighbours::count_neighbours(tx, organisation_id, &snapshot, &input, seen, now).await?;
    if lock::lock_and_renew(tx, organisation_id, &mut snapshot, now).await? {
        input = Input { population: input.population, ..snapshot.input(now) };
    }
    let plan = paging::plan(&input, now);
    if plan.is_empty() {
        return Ok((PagingChanges::default(), 0));
    }
    let mut former = BTreeMap::new();
    if !plan.forms.is_empty() {
        let led = groups::all_led_by(
            tx,
            organisation_id,
            plan.forms.iter().map(|form| form.lead).collect(),
        )
        .await?;
        former.extend(led.iter().map(|group| ((group.lead_incident_id, group.quiet), group.id)));
    }
    let recipients = &channels::recipients(tx, organisation_id, now).await?;
    let around = Surroundings { recipients, former, with_evidence: true };
    let mut changes = decide(&snapshot, &input, plan, around, &mut clock::new_id, now);
    drop((snapshot, input));
    apply::apply(tx, organisation_id, &changes, now).await?;
    let incidents = mark_large_groups(tx, organisation_id, &changes, now).await?;
    if incidents.is_empty() {
        return Ok((changes, 0));
    }
    let evidence = std::mem::take(&mut changes.evidence);
    let request = Request { incidents, announced_since: Some(now), evidence, public_url };
    Ok((changes, alerts::settle(tx, organisation_id, request, now).await?))
}

/// A comparison reads a whole group. So large ones, and many small ones, are left to the task `follow_ups`,
/// which holds no lock meanwhile. Returns the other incidents.
async fn mark_large_groups(
    tx: &mut Tx,
    organisation_id: Uuid,
    changes: &PagingChanges,
    now: i64,
) -> Result<Vec<Uuid>, StoreError> {
    let ids: Vec<Uuid> = changes.compared.keys().flatten().copied().collect();
    let sizes = match ids.is_empty() {
        true => BTreeMap::new(),
        false => groups::sizes(tx, organisation_id, ids).await?,
    };
    let (mut large, mut others, mut compared) = (Vec::new(), Vec::new(), 0);
    for (group, incidents) in &changes.compared {
        let members = group.and_then(|id| sizes.get(&id)).map_or(0, |size| size.members);
        // The first message of a small group does not wait for the other groups.
        let is_new = group.is_none_or(|id| changes.formed.values().any(|formed| formed.id == id));
        let together = if is_new { members } else { compared + members };
        match incidents.first().filter(|_| together > COMPARED_MEMBERS) {
            Some(id) => {
                large.push(Mark { incident_id: *id, due_at: 0, announced_since: Some(now) })
            }
            None => {
                compared += if is_new { 0 } else { members };
                others.extend(incidents);
            }
        }
    }
    marks::insert(tx, organisation_id, &large).await?;
    Ok(others)
}
