//! The `email` channel, which sends one message per recipient through an SMTP server.
//!
//! Each message has a plain text part and an equivalent HTML part, and uses the delivery ID as its
//! `Message-ID`. Later messages about an incident reply to the first, so that email clients thread
//! them.

mod advice;
mod html;
mod mailer;
mod message;
mod oauth;
mod session;

pub(super) use mailer::Mailer;

use super::connect::Connector;
use super::sender::{NotifyError, SendProgress};
use hyperverge_control_base::settings::smtp_url::SmtpServer;
use hyperverge_control_base::settings::{MailSettings, parse_sender};
use hyperverge_control_core::ids::{DeliveryId, OrganisationId};
use hyperverge_control_core::notification::{AttemptResult, OutgoingMessage};
use lettre::message::{Mailbox, Message, MultiPart};
use message::BuildEmailError;
use oauth::OauthTokenCache;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use tokio::sync::Semaphore;

/// SMTP connection permits shared by all senders in the process.
static CONNECTION_PERMITS: Mutex<BTreeMap<PermitKey, Weak<ConnectionPermits>>> =
    Mutex::new(BTreeMap::new());

/// Who chose an SMTP server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ServerSource {
    /// Nobody, so email goes to port 25 on this host.
    Default,
    Operator,
    Organisation(OrganisationId),
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PermitKey {
    /// Keeps one organisation from using up another's connections to the same provider.
    source: ServerSource,
    address: String,
    connections: u32,
}

#[derive(Debug)]
struct ConnectionPermits {
    total: Semaphore,
    /// Permits for reports and status page updates, sized to leave one connection free for alerts.
    bulk: Semaphore,
}

impl ConnectionPermits {
    fn get_or_create(key: PermitKey) -> Arc<Self> {
        let mut registry = CONNECTION_PERMITS.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(permits) = registry.get(&key).and_then(Weak::upgrade) {
            return permits;
        }

        let count = key.connections as usize;
        let bulk = Semaphore::new(count.saturating_sub(1).max(1));
        let permits = Arc::new(Self { total: Semaphore::new(count), bulk });
        registry.retain(|_, permits| permits.strong_count() > 0);
        registry.insert(key, Arc::downgrade(&permits));
        permits
    }
}

/// Sends email through one SMTP server.
#[derive(Debug)]
pub(super) struct EmailSender {
    connector: Connector,
    server: SmtpServer,
    source: ServerSource,
    from: Mailbox,
    oauth_tokens: Option<OauthTokenCache>,
    permits: Arc<ConnectionPermits>,
}

impl EmailSender {
    fn new(
        mail: &MailSettings,
        source: ServerSource,
        connector: Connector,
    ) -> Result<Self, NotifyError> {
        let server = SmtpServer::parse(mail.smtp_url.expose()).map_err(NotifyError::SmtpUrl)?;
        let address = format!("{}:{}", server.host(), server.port);
        let key = PermitKey { source, address, connections: mail.connections };
        Ok(Self {
            connector,
            server,
            source,
            from: parse_sender(&mail.from).ok_or(NotifyError::InvalidFromAddress)?,
            oauth_tokens: None,
            permits: ConnectionPermits::get_or_create(key),
        })
    }

    pub(super) async fn send(
        &self,
        outgoing: &OutgoingMessage,
        progress: &SendProgress,
    ) -> AttemptResult {
        let message = message::build_email(outgoing, &self.from);
        self.deliver(message, outgoing.subscription.is_none(), progress).await
    }

    /// Sends a non-urgent multipart email.
    pub(super) async fn send_multipart(
        &self,
        id: DeliveryId,
        recipient: &str,
        subject: &str,
        body: MultiPart,
    ) -> AttemptResult {
        let message = message::base_builder(id, recipient, subject, &self.from)
            .and_then(|builder| Ok(builder.multipart(body)?));
        self.deliver(message, false, &SendProgress::default()).await
    }

    async fn deliver(
        &self,
        message: Result<Message, BuildEmailError>,
        is_urgent: bool,
        progress: &SendProgress,
    ) -> AttemptResult {
        let retryable_failure = |reason| AttemptResult::Failed { error: reason, retry_after: None };
        let message = match message {
            Ok(message) => message,
            Err(error) => return retryable_failure(format!("cannot build the email: {error}")),
        };

        let _bulk_permit = if is_urgent { None } else { Some(self.permits.bulk.acquire().await) };
        let _permit = self.permits.total.acquire().await;

        let login = match self.credentials().await {
            Ok(login) => login,
            Err(error) => {
                return retryable_failure(format!(
                    "cannot get an OAuth token for the SMTP server: {error}"
                ));
            }
        };
        let result = session::send(self, login, &message, progress).await;

        // Discard the cached OAuth token after a failure, in case it was revoked.
        if result != AttemptResult::Accepted
            && let Some(tokens) = &self.oauth_tokens
        {
            tokens.invalidate().await;
        }
        result
    }

    /// Runs a session up to the sender address, without sending a message.
    pub(super) async fn probe(&self) -> anyhow::Result<()> {
        let _permit = self.permits.total.acquire().await;
        let login = self.credentials().await.map_err(anyhow::Error::msg)?;
        let session = session::open(self, login).await;
        let mut connection =
            session.map_err(|error| anyhow::Error::msg(advice::describe(&error, self)))?;
        session::quit(&mut connection).await;
        Ok(())
    }

    async fn credentials(&self) -> Result<Option<session::Login>, String> {
        let Some((tokens, user)) = self.oauth_tokens.as_ref().zip(self.server.user.clone()) else {
            return Ok(self.server.credentials.clone().map(session::Login::Password));
        };
        let token = tokens.get_or_refresh(&self.connector).await?;
        Ok(Some(session::Login::Token { user, token }))
    }
}
