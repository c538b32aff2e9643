//! Sends emails about a user's own account.
//!
//! These bypass the outbox and are sent immediately, because the user is waiting for them and can
//! request them again.

use super::attempt::one_line;
use super::sender::{Progress, Senders};
use crate::limits::{CHANNEL_TEST, DELIVERY_ERROR_CHARS};
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::notification::{AttemptResult, Content, Message, OutgoingMessage};
use hyperverge_control_store::users::User;
use hyperverge_logging::warn;
use hyperverge_trust::Roots;
use std::sync::Arc;

/// An email about a user's account.
#[derive(Debug)]
pub struct AccountMail {
    pub to: String,
    pub subject: &'static str,
    pub lead: String,
    /// The path of the page that the email links to.
    pub path: String,
}

impl AccountMail {
    /// Creates an email notifying a user that their sign-in methods have changed.
    pub fn about_change(user: &User, subject: &'static str, what: &str) -> Self {
        let lead =
            format!("{what} If you did not expect this, tell an admin of HyperVerge at once.");
        Self { to: user.email.clone(), subject, lead, path: "/ui/settings".to_owned() }
    }

    pub fn about_new_password(user: &User) -> Self {
        let what = "The password of your account was changed.";
        Self::about_change(user, "Your password for HyperVerge was changed", what)
    }
}

/// Sends an email in a background task, logging any error.
pub fn send_account_mail_later(shared: &Arc<Shared>, mail: AccountMail) {
    let (shared, subject) = (shared.clone(), mail.subject);
    tokio::spawn(async move {
        if let Err(why) = send_account_mail(&shared.settings(), shared.roots(), mail).await {
            warn!(subject, why = why.to_string(), "a mail about an account was not sent");
        }
    });
}

/// Sends an email, returning an error message if the server doesn't accept it.
pub async fn send_account_mail(
    settings: &Settings,
    roots: Arc<Roots>,
    mail: AccountMail,
) -> Result<(), AccountEmailError> {
    let senders = Senders::new(settings, roots)?;
    let outgoing = OutgoingMessage {
        id: clock::new_id(),
        channel_name: String::new(),
        recipient: mail.to,
        content: Content::Test { at: clock::wall() },
        message: Message {
            headline: mail.subject.to_owned(),
            lead: mail.lead,
            notes: Vec::new(),
            facts: Vec::new(),
            regions: Vec::new(),
            members: Vec::new(),
            link: format!("{}{}", settings.server.public_url.trim_end_matches('/'), mail.path),
            actions: Vec::new(),
        },
        channel_id: None,
        opening_id: None,
        reference: None,
        subscription: None,
    };

    let progress = Progress::default();
    let sending = senders.mail(&outgoing, &progress);
    let why = match tokio::time::timeout(CHANNEL_TEST, sending).await {
        Ok(AttemptResult::Accepted) => return Ok(()),
        Ok(result) => result.error().unwrap_or_default().to_owned(),
        Err(_) => return Err(AccountEmailError::Timeout),
    };
    Err(AccountEmailError::Delivery(one_line(&why, DELIVERY_ERROR_CHARS)))
}

/// The reason an account email was not sent.
#[derive(Debug, thiserror::Error)]
pub enum AccountEmailError {
    #[error(transparent)]
    Setup(#[from] super::NotifyError),
    #[error("the mail server did not answer in time")]
    Timeout,
    #[error("{0}")]
    Delivery(String),
}
