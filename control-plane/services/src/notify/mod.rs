//! Step 7: sends the notifications that the outbox holds.
//!
//! `dispatch.rs` reads the outbox on a signal and on a timer, and starts attempts. `attempt.rs`
//! runs one of them, and `http.rs` and `email.rs` send. `hyperverge_control_core::notification`
//! decides about order, retries and texts.
//!
//! | a notification | because |
//! |---|---|
//! | arrives at least once | separate commits claim and finish it; after a crash it is sent again, with the same id |
//! | arrives only once without a crash | one process holds its lease, and checks it at the end |
//! | never waits for another receiver | attempts have a deadline, and a channel has few places, or one while it fails |
//!
//! To add a kind of channel, see `control-plane/core/src/notification/channels/mod.rs`.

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

/// Delivers until `cancel`. Then finishes attempts under way, or releases their deliveries.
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
