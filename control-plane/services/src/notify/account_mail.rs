//! Sends emails about a user's own account.
//!
//! These bypass the outbox and are sent immediately, because the user is waiting for them and can
//! request them again.

use super::attempt::to_single_line;
use super::email::EmailSender;
use super::sender::{SendProgress, Senders};
use super::test_notice::{RecipientTestResult, TestError};
use crate::limits::{CHANNEL_TEST_TIMEOUT, MAX_DELIVERY_ERROR_CHARS};
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::{OrganisationSmtp, Settings};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::{AttemptResult, Content, Message, OutgoingMessage};
use hyperverge_control_store::Store;
use hyperverge_control_store::users::User;
use hyperverge_trust::Roots;
use std::sync::Arc;
use tracing::warn;

/// An email about a user's account.
#[derive(Debug)]
pub struct AccountEmail {
    /// The organisation whose SMTP server sends the email.
    pub organisation: OrganisationId,
    pub to: String,
    pub subject: &'static str,
    pub body: String,
    /// The path of the page that the email links to.
    pub path: String,
}

impl AccountEmail {
    /// Creates an email notifying a user that their sign-in methods have changed.
    pub fn security_notice(user: &User, subject: &'static str, description: &str) -> Self {
        let body = format!(
            "{description} If you didn't expect this, contact your HyperVerge admin \
             immediately."
        );
        Self {
            organisation: user.organisation,
            to: user.email.clone(),
            subject,
            body,
            path: "/ui/settings".to_owned(),
        }
    }

    pub fn password_changed(user: &User) -> Self {
        let description = "The password for your account was changed.";
        Self::security_notice(user, "Your HyperVerge password was changed", description)
    }
}

/// Sends an email in a background task, logging any error.
pub fn spawn_account_email(shared: &Arc<Shared>, email: AccountEmail) {
    spawn_account_emails(shared, vec![email]);
}

/// Sends emails in a background task, one at a time so that none times out waiting for a connection.
pub fn spawn_account_emails(shared: &Arc<Shared>, emails: Vec<AccountEmail>) {
    let shared = shared.clone();
    tokio::spawn(async move {
        let Shared { store, keys, .. } = &*shared;
        let settings = shared.settings();
        for email in emails {
            let subject = email.subject;
            if let Err(why) =
                send_account_email(store, keys, &settings, shared.roots(), email).await
            {
                warn!(subject, why = why.to_string(), "failed to send an account email");
            }
        }
    });
}

/// Sends an email, returning an error if the server doesn't accept it.
pub async fn send_account_email(
    store: &Store,
    keys: &Keys,
    settings: &Settings,
    roots: Arc<Roots>,
    email: AccountEmail,
) -> Result<(), AccountEmailError> {
    let senders = Senders::new(settings, roots)?;
    let sender = senders.mailer().load_sender(store, keys, email.organisation).await?;
    deliver(&sender, settings, email, &SendProgress::default()).await
}

/// Sends a test email through `smtp`, or through the operator's server if it is `None`.
pub async fn send_test_email(
    shared: &Shared,
    organisation: OrganisationId,
    smtp: Option<&OrganisationSmtp>,
    recipient: String,
) -> Result<RecipientTestResult, TestError> {
    let _permit = shared.channel_test_permits.try_acquire().map_err(|_| TestError::Busy)?;
    let settings = shared.settings();
    let sender = Senders::new(&settings, shared.roots())?.mailer().sender(organisation, smtp)?;
    let email = AccountEmail {
        organisation,
        to: recipient.clone(),
        subject: "[TEST] HyperVerge can send email",
        body: "These SMTP settings work. No action is needed.".to_owned(),
        path: "/ui/settings".to_owned(),
    };

    let progress = SendProgress::default();
    let result = deliver(&sender, &settings, email, &progress).await;
    Ok(RecipientTestResult {
        recipient,
        accepted: result.is_ok(),
        error: result.err().map(|error| error.to_string()),
        blocked_address: progress.blocked_address(),
    })
}

async fn deliver(
    sender: &EmailSender,
    settings: &Settings,
    email: AccountEmail,
    progress: &SendProgress,
) -> Result<(), AccountEmailError> {
    let outgoing_message = OutgoingMessage {
        id: clock::new_id(),
        channel_name: String::new(),
        recipient: email.to,
        content: Content::Test { at: clock::wall() },
        message: Message {
            headline: email.subject.to_owned(),
            lead: email.body,
            notes: Vec::new(),
            facts: Vec::new(),
            regions: Vec::new(),
            members: Vec::new(),
            link: format!("{}{}", settings.server.public_url.trim_end_matches('/'), email.path),
            actions: Vec::new(),
        },
        channel_id: None,
        opening_id: None,
        reference: None,
        subscription: None,
        time_zone: None,
    };

    let send = Box::pin(sender.send(&outgoing_message, progress));
    let reason = match tokio::time::timeout(CHANNEL_TEST_TIMEOUT, send).await {
        Ok(AttemptResult::Accepted) => return Ok(()),
        Ok(result) => result.error().unwrap_or_default().to_owned(),
        Err(_) => return Err(AccountEmailError::Timeout),
    };
    Err(AccountEmailError::Delivery(to_single_line(&reason, MAX_DELIVERY_ERROR_CHARS)))
}

/// The reason an account email was not sent.
#[derive(Debug, thiserror::Error)]
pub enum AccountEmailError {
    #[error(transparent)]
    Setup(#[from] super::NotifyError),
    #[error(
        "the mail server timed out; check the port and security mode (usually 587 with STARTTLS, \
         or 465 with TLS)"
    )]
    Timeout,
    #[error("{0}")]
    Delivery(String),
}
