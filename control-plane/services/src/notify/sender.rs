//! Sends a message over HTTP or by mail, as its channel requires.

use super::config::OpenChannel;
use super::connect::{ConnectError, Connector};
use super::email::EmailSender;
use super::http;
use crate::limits::FOLLOW_UP;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::settings::smtp_url::SmtpUrlRule;
use hyperverge_control_core::notification::{AttemptResult, Outgoing, Payload};
use hyperverge_logging::info;
use hyperverge_protocol::egress::AddressRule;
use hyperverge_protocol::trace_context::{TRACEPARENT, TraceContext};
use hyperverge_trust::Roots;
use serde_json::Value;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

/// How far an attempt has come. It can be read after the attempt was stopped.
#[derive(Debug, Clone, Default)]
pub struct Progress {
    is_sent: Arc<AtomicBool>,
    reference: Arc<OnceLock<Value>>,
    blocked_address: Arc<OnceLock<IpAddr>>,
}

impl Progress {
    /// Call this before the first byte that may complete the message. From then on it may have
    /// arrived.
    pub fn sent(&self) {
        self.is_sent.store(true, Ordering::SeqCst);
    }

    /// Whether [`Self::sent`] was called.
    pub fn may_have_arrived(&self) -> bool {
        self.is_sent.load(Ordering::SeqCst)
    }

    /// Keeps what later requests to the provider must refer to.
    pub(super) fn keep(&self, reference: Option<Value>) {
        if let Some(reference) = reference {
            self.reference.get_or_init(|| reference);
        }
    }

    /// Records the private address, if `error` means that the egress policy blocked one.
    pub(super) fn record_connect_error(&self, error: &ConnectError) {
        if let ConnectError::Refused(AddressRule::NotPublic(address)) = error {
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

/// Why the configuration allows no delivery at all.
#[derive(Debug, thiserror::Error)]
pub enum NotifyError {
    #[error("mail.smtp_url {0}")]
    SmtpUrl(SmtpUrlRule),
    #[error("mail.from must be a mail address, such as Name <name@host>")]
    From,
    #[error("egress.allow must hold networks such as 10.0.0.0/8")]
    Egress,
    #[error("outgoing TLS cannot be set up")]
    Tls(#[source] ConnectError),
}

/// Sends to channels of every kind.
#[derive(Debug)]
pub struct Senders {
    connector: Connector,
    email: EmailSender,
}

impl Senders {
    /// Creates senders for these settings, which trust `roots`.
    pub fn new(settings: &Settings, roots: Arc<Roots>) -> Result<Self, NotifyError> {
        let allow = settings.egress.allow.iter().map(|network| network.parse());
        let allow = allow.collect::<Result<Vec<_>, _>>().map_err(|_| NotifyError::Egress)?;
        let connector = Connector::new(allow, &settings.egress, roots).map_err(NotifyError::Tls)?;
        Ok(Self { email: EmailSender::new(settings, &connector)?, connector })
    }

    /// The same senders for URLs that anybody can enter.
    pub(super) fn for_visitors(self) -> Self {
        Self { connector: self.connector.for_visitors(), ..self }
    }

    /// Sends a mail that belongs to no channel.
    pub(super) async fn mail(&self, outgoing: &Outgoing, progress: &Progress) -> AttemptResult {
        self.email.send(outgoing, progress).await
    }

    /// Makes one attempt. It can be dropped at any time.
    pub(super) async fn send(
        &self,
        channel: &OpenChannel,
        outgoing: &Outgoing,
        trace: Option<TraceContext>,
        progress: &Progress,
    ) -> AttemptResult {
        match channel.config.payload(outgoing) {
            Payload::Http(mut request) => {
                request.headers.extend(trace.map(|it| (TRACEPARENT.to_owned(), it.traceparent())));
                http::post(&self.connector, channel, outgoing, request, progress).await
            }
            // Boxed, or every attempt would carry and copy the state of an SMTP session.
            Payload::Mail => Box::pin(self.email.send(outgoing, progress)).await,
        }
    }

    /// Updates an earlier message after this one was accepted, if the channel does that.
    pub(super) async fn follow_up(&self, channel: &OpenChannel, outgoing: &Outgoing) {
        let Some(request) = channel.config.follow_up(outgoing) else { return };
        let progress = Progress::default();
        let sending = http::send(&self.connector, channel, outgoing.id, request, &progress);
        match tokio::time::timeout(FOLLOW_UP, sending).await {
            Ok(AttemptResult::Accepted) => {}
            result => {
                info!(channel = outgoing.channel_name, ?result, "cannot update an earlier message")
            }
        }
    }

    pub(super) fn email(&self) -> &EmailSender {
        &self.email
    }

    pub(super) fn connector(&self) -> &Connector {
        &self.connector
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_private_address_errors_record_blocked_address() {
        let address = IpAddr::from([10, 0, 0, 7]);
        let progress = Progress::default();
        progress.record_connect_error(&ConnectError::Plain(address));
        assert_eq!(progress.blocked_address(), None);

        progress.record_connect_error(&AddressRule::NotPublic(address).into());
        assert_eq!(progress.blocked_address(), Some(address));
    }
}
