//! Stores notification decisions and queues the resulting messages for delivery.

use super::routers::IncidentTraces;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{ChannelId, GroupId, IncidentId, OrganisationId};
use hyperverge_control_core::notification::Notice;
use hyperverge_control_core::notification::pace::MAX_IMMEDIATE_MESSAGES;
use hyperverge_control_core::paging::{AlertMessage, PagingChanges};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, NewDelivery};
use hyperverge_control_store::{StoreError, Tx, groups, incidents, intents};
use std::collections::BTreeMap;

pub(super) async fn store_changes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &PagingChanges,
    now: Timestamp,
) -> Result<(), StoreError> {
    for group in changes.new_groups.values() {
        groups::insert(tx, organisation_id, group).await?;
    }

    let mut members: BTreeMap<IncidentId, Option<GroupId>> =
        changes.removed_from_group.iter().map(|id| (*id, None)).collect();
    for membership in &changes.memberships {
        members.extend(membership.incidents.iter().map(|id| (*id, Some(membership.group))));
    }
    groups::set_members(tx, organisation_id, members).await?;

    incidents::record_announcements(tx, organisation_id, &changes.announcements).await?;
    groups::update(tx, organisation_id, changes.updated_groups.values().collect()).await?;
    if !changes.postponed_notifications.is_empty() {
        intents::postpone(tx, organisation_id, &changes.postponed_notifications).await?;
    }
    if !changes.plan.closed_groups.is_empty() {
        groups::close(tx, organisation_id, changes.plan.closed_groups.clone(), now).await?;
    }
    groups::add_timeline_notes(tx, organisation_id, &changes.notes, now).await?;
    intents::complete(tx, organisation_id, &changes.processed_notifications, now).await.map(drop)
}

/// Enqueues a delivery for each recipient of each message, and returns the number enqueued.
pub(super) async fn enqueue_deliveries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut messages: Vec<AlertMessage>,
    now: Timestamp,
) -> Result<u64, StoreError> {
    if messages.is_empty() {
        return Ok(0);
    }

    let channels = channels::list_all(tx, organisation_id).await?;
    let channels: BTreeMap<ChannelId, (Vec<String>, Channel)> = channels
        .into_iter()
        .map(|channel| (channel.id, (channel.config.recipients(), channel)))
        .collect();
    let traces = IncidentTraces::load(tx, organisation_id, &messages, now).await?;
    messages.iter_mut().for_each(|message| traces.annotate(message));

    let mut user_deliveries = Vec::new();
    let mut integration_deliveries = Vec::new();
    for AlertMessage { channel_id, only_recipients, notice, .. } in &messages {
        let Some((recipients, channel)) = channels.get(channel_id) else { continue };
        let queue = if channel.kind().info().is_human_facing {
            &mut user_deliveries
        } else {
            &mut integration_deliveries
        };
        let recipients = recipients.iter().filter(|recipient| {
            only_recipients.as_ref().is_none_or(|selected| selected.contains(*recipient))
        });
        queue.extend(recipients.map(|recipient| NewDelivery {
            organisation_id,
            id: clock::new_id(),
            channel_id: *channel_id,
            recipient,
            notice,
            now,
        }));
    }

    Ok(deliveries::insert_all(tx, &integration_deliveries).await?
        + enqueue_rate_limited(tx, &user_deliveries, &messages).await?)
}

/// Enqueues deliveries to human recipients, who receive a digest instead of a flood of messages.
async fn enqueue_rate_limited(
    tx: &mut Tx,
    new_deliveries: &[NewDelivery<'_>],
    messages: &[AlertMessage],
) -> Result<u64, StoreError> {
    let is_minor = |notice: &Notice| notice.severity != "critical";
    let mut counts: BTreeMap<ChannelId, (usize, usize)> = BTreeMap::new();
    for message in messages {
        let (total_count, minor_count) = counts.entry(message.channel_id).or_default();
        *total_count += 1;
        *minor_count += usize::from(is_minor(&message.notice));
    }

    let mut enqueued_count = 0;
    for delivery in new_deliveries {
        if deliveries::insert(tx, delivery).await? {
            enqueued_count += 1;
            let (total_count, minor_count) =
                counts.get(&delivery.channel_id).copied().unwrap_or_default();
            let is_escalation = delivery
                .notice
                .follow_up
                .as_ref()
                .is_some_and(|follow_up| follow_up.step.is_some());
            // Send escalations individually, because each is due now and needs its own
            // acknowledgement link. They are only merged into a digest if there are too many
            // messages.
            if !is_escalation || total_count > MAX_IMMEDIATE_MESSAGES {
                deliveries::throttle(
                    tx,
                    delivery,
                    if is_minor(delivery.notice) { minor_count } else { 1 },
                )
                .await?;
            }
        }
    }
    Ok(enqueued_count)
}
