//! Sends a message over HTTP or email, depending on its channel.

use super::config::DecryptedChannel;
use super::connect::{ConnectError, Connector};
use super::email::Mailer;
use super::http;
use crate::limits::MESSAGE_UPDATE_TIMEOUT;
use crate::shared::Shared;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::settings::smtp_url::SmtpUrlError;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::{AttemptResult, OutgoingMessage, Payload};
use hyperverge_control_store::StoreError;
use hyperverge_protocol::egress::EgressViolation;
use hyperverge_protocol::trace_context::{TRACEPARENT, TraceContext};
use hyperverge_trust::Roots;
use serde_json::Value;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use tracing::info;

/// Tracks how far an attempt got. Remains readable after the attempt is cancelled.
#[derive(Debug, Clone, Default)]
pub struct SendProgress {
    is_sent: Arc<AtomicBool>,
    reference: Arc<OnceLock<Value>>,
    blocked_address: Arc<OnceLock<IpAddr>>,
}

impl SendProgress {
    /// Records that the message may have been delivered. Call this before writing any data that
    /// could complete the message.
    pub fn mark_sent(&self) {
        self.is_sent.store(true, Ordering::SeqCst);
    }

    /// Returns `true` if [`Self::mark_sent`] has been called.
    pub fn may_have_arrived(&self) -> bool {
        self.is_sent.load(Ordering::SeqCst)
    }

    /// Stores the provider's identifier for the message, for use in later requests.
    pub(super) fn set_reference(&self, reference: Option<Value>) {
        if let Some(reference) = reference {
            self.reference.get_or_init(|| reference);
        }
    }

    /// If `error` means that the egress policy blocked a private IP address, records that address.
    pub(super) fn record_connect_error(&self, error: &ConnectError) {
        if let ConnectError::Blocked(EgressViolation::NotPublic(address)) = error {
            self.blocked_address.get_or_init(|| *address);
        }
    }

    pub(super) fn blocked_address(&self) -> Option<IpAddr> {
        self.blocked_address.get().copied()
    }

    pub(super) fn reference(&self) -> Option<&Value> {
        self.reference.get()
    }
}

/// A configuration error that prevents all deliveries.
#[derive(Debug, thiserror::Error)]
pub enum NotifyError {
    #[error("mail.smtp_url {0}")]
    SmtpUrl(SmtpUrlError),
    #[error("mail.from must be an email address, such as Name <name@host>")]
    InvalidFromAddress,
    #[error("egress.allow must contain CIDR ranges such as 10.0.0.0/8")]
    Egress,
    #[error("cannot initialise TLS for outgoing connections")]
    Tls(#[source] ConnectError),
    #[error("this installation was restored with --drill, so it sends nothing")]
    Drill,
    #[error("cannot read the SMTP settings from the database")]
    Store(#[from] StoreError),
}

/// The HTTP and email transports, which together serve all channel types.
#[derive(Debug)]
pub struct Senders {
    connector: Connector,
    mailer: Mailer,
}

impl Senders {
    /// Creates senders that use `settings` and trust the CAs in `roots`.
    pub fn new(settings: &Settings, roots: Arc<Roots>) -> Result<Self, NotifyError> {
        if settings.is_drill {
            return Err(NotifyError::Drill);
        }
        let connector = build_connector(&settings.egress.allow, settings, roots)?;
        Ok(Self { mailer: Mailer::new(settings, &connector)?, connector })
    }

    /// Creates senders for addresses supplied by anonymous visitors. Their webhooks ignore
    /// `[egress] allow`, and can only reach the private networks in `[egress] subscribers`.
    pub(super) fn for_visitors(shared: &Shared) -> Result<Self, NotifyError> {
        let settings = shared.settings();
        let connector = build_connector(&settings.egress.subscribers, &settings, shared.roots())?;
        Ok(Self { connector: connector.for_visitors(), ..Self::new(&settings, shared.roots())? })
    }

    /// Sends an email through the organisation's SMTP server.
    pub(super) async fn send_email(
        &self,
        shared: &Shared,
        organisation: OrganisationId,
        outgoing: &OutgoingMessage,
        progress: &SendProgress,
    ) -> AttemptResult {
        match self.mailer.load_sender(&shared.store, &shared.keys, organisation).await {
            Ok(sender) => sender.send(outgoing, progress).await,
            Err(error) => AttemptResult::Failed { error: error.to_string(), retry_after: None },
        }
    }

    /// Makes a single delivery attempt. The future may be dropped at any point.
    pub(super) async fn send(
        &self,
        shared: &Shared,
        organisation: OrganisationId,
        channel: &DecryptedChannel,
        outgoing: &OutgoingMessage,
        trace: Option<TraceContext>,
        progress: &SendProgress,
    ) -> AttemptResult {
        match channel.config.payload(outgoing) {
            Payload::Http(mut request) => {
                request
                    .headers
                    .extend(trace.map(|context| (TRACEPARENT.to_owned(), context.traceparent())));
                http::deliver(&self.connector, channel, outgoing, request, progress).await
            }
            // Box the future, so that the large SMTP session state isn't embedded in every attempt.
            Payload::Email => {
                Box::pin(self.send_email(shared, organisation, outgoing, progress)).await
            }
        }
    }

    /// Edits the incident's original message after `outgoing` has been delivered, if the channel
    /// supports that.
    pub(super) async fn update_original_message(
        &self,
        channel: &DecryptedChannel,
        outgoing: &OutgoingMessage,
    ) {
        let Some(request) = channel.config.follow_up_request(outgoing) else { return };
        let progress = SendProgress::default();
        let update = http::send(&self.connector, channel, outgoing.id, request, &progress);
        match tokio::time::timeout(MESSAGE_UPDATE_TIMEOUT, update).await {
            Ok(AttemptResult::Accepted) => {}
            result => {
                info!(channel = outgoing.channel_name, ?result, "cannot update an earlier message")
            }
        }
    }

    pub(super) fn mailer(&self) -> &Mailer {
        &self.mailer
    }

    pub(super) fn connector(&self) -> &Connector {
        &self.connector
    }
}

/// Creates a connector that can reach public addresses and the private networks in `allow`.
fn build_connector(
    allow: &[String],
    settings: &Settings,
    roots: Arc<Roots>,
) -> Result<Connector, NotifyError> {
    let networks: Result<Vec<_>, _> = allow.iter().map(|network| network.parse()).collect();
    let networks = networks.map_err(|_| NotifyError::Egress)?;
    Connector::new(networks, &settings.egress, roots).map_err(NotifyError::Tls)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocked_address_is_recorded_only_for_private_address_errors() {
        let address = IpAddr::from([10, 0, 0, 7]);
        let progress = SendProgress::default();
        progress.record_connect_error(&ConnectError::PlainHttpNotAllowed(address));
        assert_eq!(progress.blocked_address(), None);

        progress.record_connect_error(&EgressViolation::NotPublic(address).into());
        assert_eq!(progress.blocked_address(), Some(address));
    }
}
