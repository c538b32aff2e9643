//! The `email` channel, which sends one message per recipient through the operator's SMTP server.
//!
//! Each message has a plain text part and an equivalent HTML part, and uses the delivery ID as its
//! `Message-ID`. Later messages about an incident reply to the first, so that email clients thread
//! them.

mod html;
mod letter;
mod oauth;
mod session;

use super::connect::Connector;
use super::sender::{NotifyError, Progress};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::settings::smtp_url::SmtpServer;
use hyperverge_control_core::ids::DeliveryId;
use hyperverge_control_core::notification::{AttemptResult, OutgoingMessage};
use letter::LetterError;
use lettre::message::{Mailbox, Message, MultiPart};
use oauth::AccessTokens;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::Semaphore;

/// SMTP connection permits shared by all senders in the process, keyed by server address and
/// connection limit.
static PLACES: Mutex<BTreeMap<(String, u32), Arc<Places>>> = Mutex::new(BTreeMap::new());

#[derive(Debug)]
struct Places {
    all: Semaphore,
    /// Permits for reports and status page updates, sized to leave one connection free for alerts.
    for_subscribers: Semaphore,
}

impl Places {
    fn new(count: usize) -> Self {
        let for_subscribers = Semaphore::new(count.saturating_sub(1).max(1));
        Self { all: Semaphore::new(count), for_subscribers }
    }
}

/// Sends email through the configured SMTP server.
#[derive(Debug)]
pub(super) struct EmailSender {
    connector: Connector,
    server: SmtpServer,
    from: Mailbox,
    tokens: Option<AccessTokens>,
    places: Arc<Places>,
}

impl EmailSender {
    pub(super) fn new(settings: &Settings, connector: &Connector) -> Result<Self, NotifyError> {
        let mail = &settings.mail;
        let server = SmtpServer::parse(mail.smtp_url.expose()).map_err(NotifyError::SmtpUrl)?;
        let key = (format!("{}:{}", server.host(), server.port), mail.connections);
        let mut places = PLACES.lock().unwrap_or_else(PoisonError::into_inner);
        let places =
            places.entry(key).or_insert_with(|| Arc::new(Places::new(mail.connections as usize)));

        Ok(Self {
            connector: connector.for_operators_server(),
            server,
            from: mail.from.parse().map_err(|_| NotifyError::From)?,
            tokens: AccessTokens::new(&settings.mail_oauth),
            places: places.clone(),
        })
    }

    pub(super) async fn send(&self, outgoing: &OutgoingMessage, progress: &Progress) -> AttemptResult {
        let message = letter::write(outgoing, &self.from);
        self.deliver(message, outgoing.subscription.is_none(), progress).await
    }

    /// Sends a non-urgent multipart email. `headers` holds its ID, recipient and subject.
    pub(super) async fn send_parts(
        &self,
        head: (DeliveryId, &str, &str),
        body: MultiPart,
    ) -> AttemptResult {
        let message = letter::begin(head, &self.from).and_then(|head| Ok(head.multipart(body)?));
        self.deliver(message, false, &Progress::default()).await
    }

    async fn deliver(
        &self,
        message: Result<Message, LetterError>,
        is_urgent: bool,
        progress: &Progress,
    ) -> AttemptResult {
        let failed = |why| AttemptResult::Failed { error: why, retry_after: None };
        let message = match message {
            Ok(message) => message,
            Err(error) => return failed(format!("no message: {error}")),
        };

        let _turn = match is_urgent {
            false => Some(self.places.for_subscribers.acquire().await),
            true => None,
        };
        let _place = self.places.all.acquire().await;

        let login = match self.login().await {
            Ok(login) => login,
            Err(why) => return failed(format!("no access token for the mail server: {why}")),
        };
        let result =
            session::send(&self.connector, (&self.server, login), &message, progress).await;

        // Discard the cached OAuth token after a failure, in case it was revoked.
        if result != AttemptResult::Accepted
            && let Some(tokens) = &self.tokens
        {
            tokens.forget().await;
        }
        result
    }

    async fn login(&self) -> Result<Option<session::Login>, String> {
        let Some((tokens, user)) = self.tokens.as_ref().zip(self.server.user.clone()) else {
            return Ok(self.server.credentials.clone().map(session::Login::Password));
        };
        let token = tokens.present(&self.connector).await?;
        Ok(Some(session::Login::Token { user, token }))
    }
}
