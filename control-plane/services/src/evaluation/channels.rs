//! Opens and resolves incidents for persistently failing notification channels.

use hyperverge_control_core::incident::{Condition, IncidentCloseReason, channel as condition};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{StoreError, Tx, deliveries};
use serde_json::json;
use tracing::warn;

/// Resolves the incident of a channel that is being deleted.
pub async fn resolve_deleted_channel(
    tx: &mut Tx,
    channel: &Channel,
    now: Timestamp,
) -> Result<(), StoreError> {
    update_incident(
        tx,
        channel,
        condition::unrecovered_condition(&channel.name, IncidentCloseReason::Deleted),
        now,
    )
    .await
    .map(drop)
}

/// Opens or resolves a channel's incident. Returns `true` if the incident changed.
pub async fn evaluate_channel(
    tx: &mut Tx,
    channel: &Channel,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let organisation = channel.organisation_id;
    let name = &channel.name;
    let id = channel.id.to_string();
    let locked_incident = incidents::lock_open(tx, organisation, SubjectKind::Channel, &id).await?;
    let condition = match (locked_incident, channel.failing_since) {
        (Some(_), _) if !channel.is_expected_to_deliver() => {
            condition::unrecovered_condition(name, IncidentCloseReason::Disabled)
        }
        (Some((_, open_incident)), None) => {
            let accepted_at = deliveries::last_accepted_at(tx, organisation, channel.id).await?;
            condition::cleared_condition(&open_incident, name, accepted_at, now)
        }
        (open_incident, Some(failing_since))
            if channel.is_expected_to_deliver()
                && (open_incident.is_some()
                    || channel.disabled_reason.is_some()
                    || now - failing_since >= condition::FAILURE_GRACE_PERIOD) =>
        {
            let last_error = deliveries::last_error(tx, organisation, channel.id).await?;
            condition::failing_condition(
                name,
                failing_since,
                &channel.disabled_reason.clone().or(last_error).unwrap_or_default(),
                now,
            )
        }
        _ => return Ok(false),
    };
    update_incident(tx, channel, condition, now).await
}

async fn update_incident(
    tx: &mut Tx,
    channel: &Channel,
    condition: Condition,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let id = channel.id.to_string();
    let name = channel.name.clone();
    let subject = Subject { kind: SubjectKind::Channel, id, name };
    let organisation = channel.organisation_id;
    let (change, _) =
        incidents::apply_condition(tx, organisation, &subject, |_| condition, json!({}), now)
            .await?;
    Ok(change.inspect(|change| warn!(summary = change.summary, "a channel")).is_some())
}
