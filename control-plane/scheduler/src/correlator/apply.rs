//! Writes the decisions about notifications.

use super::routers::Routers;
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::pace::AT_ONCE;
use hyperverge_control_core::notification::{Notice, NoticeKind};
use hyperverge_control_core::paging::{NewNotice, PagingChanges};
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_control_store::{StoreError, Tx, groups, incidents, intents, notices};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Writes all changes. Returns how many deliveries it stored.
pub(super) async fn apply(
    tx: &mut Tx,
    organisation_id: Uuid,
    changes: &PagingChanges,
    now: i64,
) -> Result<u64, StoreError> {
    let plan = &changes.plan;
    if !plan.leaves.is_empty() {
        groups::list(tx, organisation_id, None, plan.leaves.clone()).await?;
    }
    for group in changes.formed.values() {
        groups::insert(tx, organisation_id, group).await?;
    }
    for entered in &changes.memberships {
        let (group, incidents) = (entered.group, entered.incidents.clone());
        match entered.notified {
            Some(quiet) => groups::tell(tx, organisation_id, group, quiet, incidents).await?,
            None => groups::list(tx, organisation_id, Some(group), incidents).await?,
        }
    }
    let delivered = deliver(tx, organisation_id, &changes.notices, now).await?;
    for group in changes.groups.values() {
        groups::update(tx, organisation_id, group).await?;
    }
    if !changes.postponed.is_empty() {
        intents::postpone(tx, organisation_id, &changes.postponed).await?;
    }
    if !plan.closes.is_empty() {
        groups::close(tx, organisation_id, plan.closes.clone(), now).await?;
    }
    groups::note(tx, organisation_id, &changes.notes, now).await?;
    intents::settle(tx, organisation_id, &changes.settled, now).await?;
    Ok(delivered)
}

/// Stores one delivery for each recipient of each channel.
async fn deliver(
    tx: &mut Tx,
    organisation_id: Uuid,
    notices: &[NewNotice],
    now: i64,
) -> Result<u64, StoreError> {
    if notices.is_empty() {
        return Ok(0);
    }
    let channels = channels::all(tx, organisation_id).await?;
    let channels: BTreeMap<Uuid, Channel> =
        channels.into_iter().map(|channel| (channel.id, channel)).collect();
    let routers = Routers::load(tx, organisation_id, notices, now).await?;
    let mut outgoing = Vec::with_capacity(notices.len());
    for new in notices {
        let mut notice = new.notice.clone();
        routers.name_in(&mut notice);
        if let Some(event) = &new.event {
            groups::note(tx, organisation_id, std::slice::from_ref(event), now).await?;
            let stored = incidents::get(tx, organisation_id, event.incident_id).await?;
            notice.event_number = stored.map_or(notice.event_number, |stored| stored.last_event);
        }
        // Members that are over are not loaded, so the end follows each channel's beginning.
        let ends_group = notice.kind == NoticeKind::Resolved && notice.group.is_some();
        let openings = match ends_group && !notice.is_partial {
            true => notices::openings(tx, organisation_id, notice.incident_id).await?,
            false => BTreeMap::new(),
        };
        for channel in new.channels.iter().filter_map(|id| channels.get(id)) {
            let own = openings.get(&channel.id).or(new.own_members.get(&channel.id));
            let own = own.filter(|own| own.subject.id != notice.subject.id);
            let notice = own.map_or_else(|| notice.clone(), |own| notice.about(own));
            outgoing.extend(
                channel.config.recipients().into_iter().map(|to| (channel, to, notice.clone())),
            );
        }
    }
    store(tx, organisation_id, notices, &outgoing, now).await
}

/// Stores `outgoing`, which has a channel, a recipient and a notice for each delivery of `notices`.
async fn store(
    tx: &mut Tx,
    organisation_id: Uuid,
    notices: &[NewNotice],
    outgoing: &[(&Channel, String, Notice)],
    now: i64,
) -> Result<u64, StoreError> {
    let (mut to_people, mut to_programs) = (Vec::new(), Vec::new());
    for (channel, recipient, notice) in outgoing {
        let of = if channel.kind().info().is_read { &mut to_people } else { &mut to_programs };
        of.push(NewDelivery {
            organisation_id,
            id: clock::new_id(),
            channel_id: channel.id,
            recipient,
            notice,
            now,
        });
    }
    let mut delivered = deliveries::insert_all(tx, &to_programs).await?;
    let is_minor = |notice: &Notice| notice.severity != "critical";
    let of_channel = |channel: &Uuid| {
        let channel = *channel;
        notices.iter().filter(move |one| one.channels.contains(&channel))
    };
    let together = |channel: &Uuid| of_channel(channel).filter(|one| is_minor(&one.notice)).count();
    for delivery in to_people {
        if deliveries::insert(tx, &delivery).await? {
            delivered += 1;
            let together =
                if is_minor(delivery.notice) { together(&delivery.channel_id) } else { 1 };
            let is_step = delivery.notice.follow_up.as_ref().is_some_and(|it| it.step.is_some());
            // A step of an escalation is due now, and needs its own link to acknowledge.
            if !is_step || of_channel(&delivery.channel_id).count() > AT_ONCE {
                deliveries::pace(tx, &delivery, together).await?;
            }
        }
    }
    Ok(delivered)
}
