//! Sends a test notification to a channel immediately, bypassing the outbox.

use super::attempt::one_line;
use super::config::OpenChannel;
use super::sender::{NotifyError, Progress, Senders};
use crate::limits::{CHANNEL_TEST, DELIVERY_ERROR_CHARS};
use crate::shared::Shared;
use futures_util::future::join_all;
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::{AttemptResult, Content, Message, OutgoingMessage};
use hyperverge_control_store::channels::Channel;
use std::net::IpAddr;

/// An error that prevented a test notification from being attempted.
#[derive(Debug, thiserror::Error)]
pub enum TestError {
    #[error("too many channels are being tried out")]
    Busy,
    #[error(transparent)]
    Configuration(#[from] NotifyError),
}

/// The outcome of sending a test notification to one recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tested {
    /// Empty if this kind of channel has no recipients.
    pub recipient: String,
    pub accepted: bool,
    /// The delivery error, if the message was not accepted.
    pub error: Option<String>,
    /// The private address that the egress policy blocked.
    pub blocked_address: Option<IpAddr>,
}

/// Sends a test message to each recipient of `channel` and waits for the results.
pub async fn send_test(shared: &Shared, channel: &Channel) -> Result<Vec<Tested>, TestError> {
    let _permit = shared.channel_test_permits.try_acquire().map_err(|_| TestError::Busy)?;
    let senders = Senders::new(&shared.settings(), shared.roots())?;

    let tests = channel.config.recipients().into_iter().map(|recipient| {
        let senders = &senders;
        async move {
            let progress = Progress::default();
            let result = send_one(shared, senders, channel, &recipient, &progress).await;
            let error = result.error().map(|why| one_line(why, DELIVERY_ERROR_CHARS));
            Tested {
                recipient,
                accepted: error.is_none(),
                error,
                blocked_address: progress.blocked_address(),
            }
        }
    });
    Ok(join_all(tests).await)
}

async fn send_one(
    shared: &Shared,
    senders: &Senders,
    channel: &Channel,
    recipient: &str,
    progress: &Progress,
) -> AttemptResult {
    let opened = match OpenChannel::open(&shared.keys, channel, clock::wall()) {
        Ok(opened) => opened,
        Err(why) => return AttemptResult::Failed { error: why, retry_after: None },
    };

    let outgoing = OutgoingMessage {
        id: clock::new_id(),
        channel_name: channel.name.clone(),
        recipient: recipient.to_owned(),
        content: Content::Test { at: clock::wall() },
        message: words(channel, shared),
        channel_id: None,
        opening_id: None,
        reference: None,
        subscription: None,
    };

    let sending = senders.send(&opened, &outgoing, None, progress);
    match tokio::time::timeout(CHANNEL_TEST, sending).await {
        Ok(result) => {
            if result == AttemptResult::Accepted {
                senders.follow_up(&opened, &outgoing).await;
            }
            result
        }
        Err(_) => AttemptResult::Unknown { error: "no answer in time".to_owned() },
    }
}

fn words(channel: &Channel, shared: &Shared) -> Message {
    Message {
        headline: format!("[TEST] {}: a test message", channel.name),
        lead: "This is a test message. Nothing is wrong.".to_owned(),
        notes: Vec::new(),
        facts: Vec::new(),
        regions: Vec::new(),
        members: Vec::new(),
        link: shared.settings().server.public_url.clone(),
        actions: Vec::new(),
    }
}
