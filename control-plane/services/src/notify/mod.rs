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
mod http;
mod idle;
mod lease;
mod outcomes;
mod reminders;
mod report_letter;
mod secret;
mod sender;
mod signature;
mod signing;
mod subscribers;
mod test_notice;
mod watchdog;

pub use account_mail::{
    AccountEmailError, AccountMail, send_account_mail, send_account_mail_later,
};
pub use actions::ActionTicket;
pub use actions::action_links;
pub use connect::{ConnectError, Connector};
pub use dispatch::{Notifier, Pace};
pub use http::{FetchError, fetch, fetch_with};
pub use reminders::remind;
pub use report_letter::ReportLetter;
pub use secret::sealed_secret_place;
pub use secret::{SecretError, SigningSecret};
pub use sender::{NotifyError, Progress, Senders};
pub use signing::renew_keys;
pub use signing::{sealed_previous_place, sealed_signer_place};
pub use subscribers::{Leaving, PendingSubscription, SubscribeError, ask};
pub use test_notice::{TestError, Tested, send_test};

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
        let settings = shared.follow_settings();
        let senders = Senders::new(&shared.settings(), shared.roots())?;
        let watching = watchdog::run(shared.clone(), cancel.clone());
        let reminding = reminders::run(shared.clone(), cancel.clone());
        let updating = subscribers::run(shared.clone(), cancel.clone());
        let notifier = Notifier::new(shared, senders, Pace::default()).following(settings);
        tokio::join!(notifier.run(cancel), watching, reminding, updating);
        Ok(())
    })
}
