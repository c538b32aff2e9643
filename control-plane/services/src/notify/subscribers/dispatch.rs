//! Starts deliveries to subscribers whenever their status page has spare capacity.
//!
//! Attempts run independently of each other. [`DeliveryLimits`] prevents a page with unresponsive
//! subscribers from starving other pages, and failing subscribers have a separate queue.

use super::{compose_message, deliver};
use crate::fault_log::FaultLog;
use crate::limits::{
    SUBSCRIBER_EMAIL_CONCURRENCY, SUBSCRIBER_POLL_INTERVAL, SUBSCRIBER_RETRY_CONCURRENCY,
    SUBSCRIBER_SEND_TIMEOUT, SUBSCRIBER_WEBHOOK_CONCURRENCY,
};
use crate::notify::sender::{NotifyError, Senders};
use crate::shared::Shared;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::status_page::{DeliveryLimits, PageKey, SubscriberKind};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::status_subscribers::{self, Queue};
use hyperverge_control_store::{StoreError, bulk_mails};
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinSet};
use tokio_util::sync::CancellationToken;

/// An error that prevented delivery attempts from starting.
#[derive(Debug, thiserror::Error)]
enum DispatchError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Configuration(#[from] NotifyError),
}

/// Delivers updates to subscribers until `stop` is cancelled.
pub(in crate::notify) async fn run(shared: Arc<Shared>, stop: CancellationToken) {
    let dispatchers = Queue::ALL.into_iter().zip(&shared.wake_signals.subscriber_queues).map(
        |(queue, wakeup)| {
            let attempts = JoinSet::new();
            let running_attempts = Vec::new();
            Dispatcher { shared: &shared, queue, senders: None, attempts, running_attempts }
                .run(wakeup)
        },
    );
    stop.run_until_cancelled(futures_util::future::join_all(dispatchers)).await;
}

/// Runs the delivery attempts for one queue.
struct Dispatcher<'a> {
    shared: &'a Arc<Shared>,
    queue: Queue,
    /// Cached senders, with the settings that they were built from.
    senders: Option<(Arc<Settings>, Arc<Senders>)>,
    attempts: JoinSet<()>,
    running_attempts: Vec<(AbortHandle, PageKey)>,
}

impl Dispatcher<'_> {
    async fn run(mut self, wakeup: &Notify) {
        let mut faults =
            FaultLog::new("subscribers", "cannot notify status page subscribers; will retry");
        loop {
            while self.attempts.try_join_next().is_some() {}
            self.running_attempts.retain(|(attempt, _)| !attempt.is_finished());
            faults.record(&self.start_due_deliveries().await);
            tokio::select! {
                Some(_) = self.attempts.join_next() => {}
                () = wakeup.notified() => {}
                () = self.shared.idle.sleep(SUBSCRIBER_POLL_INTERVAL, crate::limits::IDLE_POLL_INTERVAL) => {}
            }
        }
    }

    async fn start_due_deliveries(&mut self) -> Result<(), DispatchError> {
        let mut tx = self.shared.store.read().await?;
        let now = tx.now().await?;
        let pages = status_subscribers::list_due_pages(&mut tx, self.queue, now).await?;
        drop(tx);

        for page in pages {
            let capacity = self
                .concurrency_limits()
                .available_slots(page, self.running_attempts.iter().map(|(_, page)| *page));
            if capacity > 0 {
                self.dispatch_page(page, capacity).await?;
            }
        }
        Ok(())
    }

    /// Claims up to `capacity` messages for a page and spawns their attempts.
    async fn dispatch_page(&mut self, page: PageKey, capacity: usize) -> Result<(), DispatchError> {
        let shared = self.shared;
        let senders = self.senders()?;
        let mut tx = shared.store.begin().await?;
        let now = tx.now().await?;
        let limit = i64::try_from(capacity).unwrap_or(i64::MAX);
        let budget = if self.queue.kind == SubscriberKind::Email {
            let mail = &shared.settings().mail;
            bulk_mails::load_budget(&mut tx, &shared.keys, mail, page.organisation_id).await?
        } else {
            None
        };
        let limit = limit.min(bulk_mails::remaining_budget(&mut tx, budget, now).await?);
        if limit == 0 {
            return Ok(());
        }

        let mut messages = Vec::new();
        for queued_update in status_subscribers::claim(
            &mut tx,
            &shared.keys,
            self.queue,
            page,
            now,
            now + TimeDelta::from_std(SUBSCRIBER_SEND_TIMEOUT * 2),
            limit,
        )
        .await?
        {
            match compose_message(shared, &mut tx, &queued_update).await? {
                Some(message) => messages.push((queued_update, message)),
                None => {
                    status_subscribers::finish_attempt(&mut tx, &queued_update, None).await?;
                    // Wake the dispatcher explicitly, because there is no attempt whose completion
                    // would trigger the next claim.
                    shared.wake_signals.notify_subscriber_queues();
                }
            }
        }
        bulk_mails::consume_budget(&mut tx, budget, messages.len(), now).await?;
        tx.commit().await?;

        for (queued_update, message) in messages {
            let attempt = deliver(Arc::clone(shared), Arc::clone(&senders), queued_update, message);
            self.running_attempts.push((self.attempts.spawn(attempt), page));
        }
        Ok(())
    }

    fn concurrency_limits(&self) -> DeliveryLimits {
        match self.queue {
            Queue { is_failing: true, .. } => SUBSCRIBER_RETRY_CONCURRENCY,
            Queue { kind: SubscriberKind::Email, .. } => SUBSCRIBER_EMAIL_CONCURRENCY,
            Queue { kind: SubscriberKind::Webhook, .. } => SUBSCRIBER_WEBHOOK_CONCURRENCY,
        }
    }

    /// Returns the senders, rebuilding them if the settings have changed.
    fn senders(&mut self) -> Result<Arc<Senders>, NotifyError> {
        let settings = self.shared.settings();
        let senders = match self.senders.take() {
            Some((cached_settings, senders)) if Arc::ptr_eq(&cached_settings, &settings) => senders,
            _ => Arc::new(Senders::for_visitors(self.shared)?),
        };
        self.senders = Some((settings, Arc::clone(&senders)));
        Ok(senders)
    }
}
