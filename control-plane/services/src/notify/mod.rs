//! Delivers the notifications in the outbox (step 7 in `ARCHITECTURE.md`).
//!
//! `dispatch` polls the outbox on a signal or a timer and starts attempts. `attempt` runs a single
//! attempt, which sends through `http` or `email`. Ordering, retry policy and message text are
//! defined in `hyperverge_control_core::notification`.
//!
//! Delivery has three guarantees:
//!
//! - A notification is sent at least once. It is claimed and completed in separate transactions, so
//!   after a crash it is resent with the same ID.
//! - Barring a crash, it is sent only once. A single process holds its lease and verifies the lease
//!   on completion.
//! - It never waits for another receiver. Attempts have a timeout, and each channel is limited to a
//!   few concurrent attempts, or one while it is failing.
//!
//! To add a channel type, see `control-plane/core/src/notification/channels/mod.rs`.

mod account_mail;
mod actions;
mod attempt;
mod config;
mod connect;
mod dispatch;
mod email;
mod fallback;
mod http;
mod lease;
mod outcomes;
mod pool;
mod probes;
mod reminders;
mod report_email;
mod response;
mod secret;
mod sender;
mod settings_changes;
mod signing;
mod subscribers;
mod test_notice;
mod twilio;
mod watchdog;

pub use account_mail::{
    AccountEmail, AccountEmailError, send_account_email, send_test_email, spawn_account_email,
    spawn_account_emails,
};
pub use actions::ActionTicket;
pub use actions::action_links;
pub use connect::{ConnectError, Connector};
pub use dispatch::{DeliveryTimings, Notifier};
pub use fallback::render_fallback_receivers;
pub use http::{FetchError, fetch, fetch_with};
pub use probes::{probe_public_url, probe_smtp_server};
pub use reminders::refresh_expiring_alerts;
pub use report_email::ReportEmail;
pub use response::load_response_excerpt;
pub use secret::{SecretError, SigningSecret};
pub use sender::{NotifyError, SendProgress, Senders};
pub use signing::rotate_signing_keys;
pub use subscribers::{
    PendingSubscription, SubscribeError, UnsubscribeTicket, send_confirmation_request,
};
pub use test_notice::{RecipientTestResult, TestError, send_test};
pub use twilio::is_signed_by_twilio;

use crate::shared::Shared;
use futures_util::future::BoxFuture;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Delivers notifications until `cancel` is triggered, then finishes or releases the deliveries in
/// progress.
pub fn run(
    shared: Arc<Shared>,
    cancel: CancellationToken,
) -> BoxFuture<'static, Result<(), NotifyError>> {
    Box::pin(async move {
        let settings = shared.watch_settings();
        let senders = Senders::new(&shared.settings(), shared.roots())?;
        let watchdog_task = watchdog::run(shared.clone(), cancel.clone());
        let reminder_task = reminders::run(shared.clone(), cancel.clone());
        let subscriber_task = subscribers::run(shared.clone(), cancel.clone());
        let settings_task = settings_changes::run(shared.clone(), cancel.clone());
        let notifier = Notifier::new(shared, senders, DeliveryTimings::default())
            .with_settings_updates(settings);
        tokio::join!(
            notifier.run(cancel),
            watchdog_task,
            reminder_task,
            subscriber_task,
            settings_task
        );
        Ok(())
    })
}
