//! The `email` channel: sends one message to each recipient, through the operator's SMTP server.
//!
//! Each message has a plain text and the same as simple HTML. The `Message-ID` is the id of the
//! delivery. Later messages about an incident answer the first one, so mail programs show them as a
//! thread.

mod letter;
mod session;

use super::connect::Connector;
use super::sender::{NotifyError, Progress};
use crate::settings::MailSettings;
use crate::settings::smtp_url::SmtpServer;
use hyperverge_control_core::notification::{AttemptResult, Outgoing};
use lettre::message::Mailbox;

/// Sends mail.
#[derive(Debug)]
pub(super) struct EmailSender {
    connector: Connector,
    server: SmtpServer,
    from: Mailbox,
}

impl EmailSender {
    pub(super) fn new(settings: &MailSettings, connector: Connector) -> Result<Self, NotifyError> {
        Ok(Self {
            connector: connector.for_operators_server(),
            server: SmtpServer::parse(settings.smtp_url.expose()).map_err(NotifyError::SmtpUrl)?,
            from: settings.from.parse().map_err(|_| NotifyError::From)?,
        })
    }

    pub(super) async fn send(&self, outgoing: &Outgoing, progress: &Progress) -> AttemptResult {
        match letter::write(outgoing, &self.from) {
            Ok(message) => session::send(&self.connector, &self.server, &message, progress).await,
            Err(error) => {
                AttemptResult::Failed { why: format!("no message: {error}"), retry_after: None }
            }
        }
    }
}
