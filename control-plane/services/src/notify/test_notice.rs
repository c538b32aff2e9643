//! Sends a test notification to a channel immediately, bypassing the outbox.

use super::attempt::to_single_line;
use super::config::DecryptedChannel;
use super::sender::{NotifyError, SendProgress, Senders};
use crate::limits::{CHANNEL_TEST_TIMEOUT, MAX_DELIVERY_ERROR_CHARS};
use crate::shared::Shared;
use futures_util::future::join_all;
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::{AttemptResult, Content, Message, OutgoingMessage};
use hyperverge_control_store::channels::Channel;
use std::net::IpAddr;

/// An error that prevented a test notification from being attempted.
#[derive(Debug, thiserror::Error)]
pub enum TestError {
    #[error("too many test notifications are in progress")]
    Busy,
    #[error(transparent)]
    Configuration(#[from] NotifyError),
}

/// The outcome of sending a test notification to one recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecipientTestResult {
    /// Empty if this kind of channel has no recipients.
    pub recipient: String,
    pub accepted: bool,
    /// The delivery error, if the message was not accepted.
    pub error: Option<String>,
    /// The private address that the egress policy blocked.
    pub blocked_address: Option<IpAddr>,
}

/// Sends a test message to each recipient of `channel` and waits for the results.
pub async fn send_test(
    shared: &Shared,
    channel: &Channel,
) -> Result<Vec<RecipientTestResult>, TestError> {
    let _permit = shared.channel_test_permits.try_acquire().map_err(|_| TestError::Busy)?;
    let senders = Senders::new(&shared.settings(), shared.roots())?;

    let send_futures = channel.config.recipients().into_iter().map(|recipient| {
        let senders = &senders;
        async move {
            let progress = SendProgress::default();
            let result = send_to_recipient(shared, senders, channel, &recipient, &progress).await;
            let error =
                result.error().map(|message| to_single_line(message, MAX_DELIVERY_ERROR_CHARS));
            RecipientTestResult {
                recipient,
                accepted: error.is_none(),
                error,
                blocked_address: progress.blocked_address(),
            }
        }
    });
    Ok(join_all(send_futures).await)
}

async fn send_to_recipient(
    shared: &Shared,
    senders: &Senders,
    channel: &Channel,
    recipient: &str,
    progress: &SendProgress,
) -> AttemptResult {
    let decrypted_channel = match DecryptedChannel::decrypt(&shared.keys, channel, clock::wall()) {
        Ok(decrypted_channel) => decrypted_channel,
        Err(reason) => return AttemptResult::Failed { error: reason, retry_after: None },
    };

    let outgoing = OutgoingMessage {
        id: clock::new_id(),
        channel_name: channel.name.clone(),
        recipient: recipient.to_owned(),
        content: Content::Test { at: clock::wall() },
        message: test_message(channel, shared),
        channel_id: None,
        opening_id: None,
        reference: None,
        subscription: None,
        time_zone: channel.time_zone.clone(),
    };

    let send_future = senders.send(
        shared,
        channel.organisation_id,
        &decrypted_channel,
        &outgoing,
        None,
        progress,
    );
    match tokio::time::timeout(CHANNEL_TEST_TIMEOUT, send_future).await {
        Ok(result) => {
            if result == AttemptResult::Accepted {
                senders.update_original_message(&decrypted_channel, &outgoing).await;
            }
            result
        }
        Err(_) => AttemptResult::Unknown { error: "timed out waiting for a response".to_owned() },
    }
}

fn test_message(channel: &Channel, shared: &Shared) -> Message {
    Message {
        headline: format!("[TEST] {}: test notification", channel.name),
        lead: "This is a test notification from HyperVerge. No action is needed.".to_owned(),
        notes: Vec::new(),
        facts: Vec::new(),
        regions: Vec::new(),
        members: Vec::new(),
        link: shared.settings().server.public_url.clone(),
        actions: Vec::new(),
    }
}
