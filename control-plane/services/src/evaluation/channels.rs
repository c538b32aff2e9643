//! Opens and resolves the incident of a channel that keeps failing.

use hyperverge_control_core::incident::{CHANNEL_FAILS_MS, channel_fails, channel_works};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::{StoreError, Tx, deliveries};
use hyperverge_logging::warn;
use serde_json::json;

/// Resolves the incident of a channel that is being deleted.
pub async fn report_no_more(tx: &mut Tx, channel: &Channel, now: i64) -> Result<(), StoreError> {
    evaluate_channel(tx, &Channel { failing_since: None, ..channel.clone() }, now).await.map(drop)
}

/// Opens or resolves the incident of a channel. Returns whether it did.
pub async fn evaluate_channel(
    tx: &mut Tx,
    channel: &Channel,
    now: i64,
) -> Result<bool, StoreError> {
    let (organisation, name) = (channel.organisation_id, &channel.name);
    let (kind, id) = (SubjectKind::Channel, channel.id.to_string());
    let failing = channel.failing_since.filter(|_| channel.is_wanted());
    let open = incidents::open_of(tx, organisation, kind, &id).await?;
    let (known, change) = match (open, failing) {
        (None, Some(since)) if channel.disabled.is_some() || now - since >= CHANNEL_FAILS_MS => {
            let last = deliveries::last_error(tx, organisation, channel.id).await?;
            let why = channel.disabled.clone().or(last).unwrap_or_default();
            (None, channel_fails(name, since, &why, now))
        }
        (Some((incident, open)), None) => (Some(incident), channel_works(&open, name, now)),
        _ => return Ok(false),
    };
    let subject = Subject { kind, id, name: name.clone() };
    warn!(summary = change.summary, "a channel");
    incidents::record(tx, organisation, &subject, known.as_ref(), &change, &json!({}), now).await?;
    Ok(true)
}
