//! Polls the outbox and starts delivery attempts.
//!
//! All essential state is in the database, so restarts and multiple replicas need no special
//! handling. Each channel is limited to a few concurrent attempts, or one while it is failing, so
//! that unresponsive receivers can't use up all the capacity.

use super::attempt::{self, Attempt, AttemptInput, FinishedAttempt};
use super::config::DecryptedChannel;
use super::lease::{self, StallDetector};
use super::outcomes::OutcomeRecorder;
use super::sender::Senders;
use crate::fault_log::FaultLog;
use crate::limits;
use crate::shared::Shared;
use futures_util::FutureExt;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{ChannelId, DeliveryId, OrganisationId, ProcessId};
use hyperverge_control_core::notification::{DeliveryState, DeliveryUpdate, NextStep};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, ClaimRequest, ClaimedDelivery};
use hyperverge_control_store::{StoreError, Tx};
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

/// Timeouts and intervals for deliveries. Tests override the defaults with shorter values.
#[derive(Debug, Clone, Copy)]
pub struct DeliveryTimings {
    /// How long a claim on a delivery lasts before another process may take it over.
    pub lease: Duration,
    /// Timeout for an HTTP delivery attempt.
    pub http_timeout: Duration,
    /// Timeout for an email delivery attempt. This is separate because mail servers can be slow.
    pub email_timeout: Duration,
    /// How often the outbox is polled when the notifier isn't signalled.
    pub poll_interval: Duration,
    /// How long attempts in progress may continue after shutdown starts.
    pub shutdown_grace: Duration,
}

impl Default for DeliveryTimings {
    fn default() -> Self {
        Self {
            lease: limits::DELIVERY_LEASE,
            http_timeout: limits::DELIVERY_ATTEMPT_TIMEOUT,
            email_timeout: limits::EMAIL_ATTEMPT_TIMEOUT,
            poll_interval: limits::DELIVERY_POLL_INTERVAL,
            shutdown_grace: limits::DELIVERY_SHUTDOWN_GRACE,
        }
    }
}

/// An organisation ID and a channel ID.
type ChannelKey = (OrganisationId, ChannelId);

/// The task that delivers notifications from the outbox.
#[derive(Debug)]
pub struct Notifier {
    shared: Arc<Shared>,
    senders: Arc<Senders>,
    outcomes: Arc<OutcomeRecorder>,
    settings: Option<watch::Receiver<Arc<Settings>>>,
    timings: DeliveryTimings,
    process_id: ProcessId,
    stall_detector: StallDetector,
    running_attempts: JoinSet<FinishedAttempt>,
    in_flight: BTreeMap<ChannelKey, usize>,
    /// When sending may resume, for each channel whose receiver asked the notifier to back off,
    /// and the delivery that it rejected.
    paused_until: BTreeMap<ChannelKey, (Instant, DeliveryId)>,
    metrics_updated_at: Option<Instant>,
    /// Whether the last poll found due deliveries, which may be waiting for a running attempt to
    /// finish.
    has_due_deliveries: bool,
    abort_token: CancellationToken,
}

impl Notifier {
    /// Creates a notifier. Call [`Self::run`] to start it.
    pub fn new(shared: Arc<Shared>, senders: Senders, timings: DeliveryTimings) -> Self {
        Self {
            shared,
            senders: Arc::new(senders),
            outcomes: Arc::default(),
            settings: None,
            timings,
            process_id: clock::new_id(),
            stall_detector: StallDetector::default(),
            running_attempts: JoinSet::new(),
            in_flight: BTreeMap::new(),
            paused_until: BTreeMap::new(),
            metrics_updated_at: None,
            has_due_deliveries: false,
            abort_token: CancellationToken::new(),
        }
    }

    /// Makes the notifier rebuild its senders whenever the settings or the trusted CAs change.
    pub fn with_settings_updates(mut self, settings: watch::Receiver<Arc<Settings>>) -> Self {
        self.settings = Some(settings);
        self
    }

    /// Delivers notifications until `cancel` is triggered.
    ///
    /// Attempts in progress then get a grace period to finish. Any that remain are returned to the
    /// queue or marked as having an unknown outcome.
    pub async fn run(mut self, cancel: CancellationToken) {
        let mut faults = FaultLog::new("delivery", "cannot read the notification queue");
        while !cancel.is_cancelled() {
            faults.record(&self.poll_outbox().await);
            self.wait_for_work(&cancel).await;
        }
        self.drain().await;
    }

    /// Waits until a delivery may be ready to start.
    async fn wait_for_work(&mut self, cancel: &CancellationToken) {
        let shared = self.shared.clone();
        let poll_timer = shared.idle.sleep(self.timings.poll_interval, limits::IDLE_POLL_INTERVAL);
        tokio::pin!(poll_timer);
        loop {
            tokio::select! {
                () = cancel.cancelled() => return,
                () = shared.idle.wait_for_signal(&shared.wake_signals.delivery) => return,
                () = &mut poll_timer => return,
                Some(finished) = self.running_attempts.join_next() => {
                    self.handle_finished(finished);
                    if self.has_due_deliveries {
                        return;
                    }
                }
            }
        }
    }

    async fn drain(mut self) {
        let abort = self.abort_token.clone();
        let grace = self.timings.shutdown_grace;
        let timer = tokio::spawn(async move {
            tokio::time::sleep(grace).await;
            abort.cancel();
        });
        while let Some(finished) = self.running_attempts.join_next().await {
            self.handle_finished(finished);
        }
        timer.abort();
    }

    fn reload_senders_if_changed(&mut self) {
        let Some(settings) = &mut self.settings else { return };
        if !settings.has_changed().unwrap_or(false) {
            return;
        }
        match Senders::new(&settings.borrow_and_update(), self.shared.roots()) {
            Ok(senders) => self.senders = Arc::new(senders),
            Err(error) => {
                error!(%error, "cannot apply the new notification settings; keeping the previous settings")
            }
        }
    }

    /// Starts as many due deliveries as the concurrency limits allow.
    async fn poll_outbox(&mut self) -> Result<(), StoreError> {
        self.reload_senders_if_changed();
        while let Some(finished) = self.running_attempts.try_join_next() {
            self.handle_finished(finished);
        }

        let mut tx = self.shared.store.read().await?;
        let now = tx.now().await?;
        self.stall_detector.record_response(now, self.timings.lease);
        let mut due_channels =
            deliveries::due_channels(&mut tx, now, limits::MAX_CHANNELS_PER_POLL).await?;
        let monotonic_now = clock::monotonic();
        if self
            .metrics_updated_at
            .is_none_or(|updated_at| monotonic_now - updated_at >= limits::OUTBOX_METRICS_INTERVAL)
        {
            let (pending, dead) = deliveries::count_pending_and_dead(&mut tx).await?;
            self.shared.metrics.deliveries_pending.set(pending);
            self.shared.metrics.deliveries_dead.set(dead);
            self.metrics_updated_at = Some(monotonic_now);
            due_channels.extend(
                deliveries::deleted_channels(&mut tx, limits::MAX_CHANNELS_PER_POLL).await?,
            );
        }
        drop(tx);

        self.has_due_deliveries = !due_channels.is_empty();
        self.paused_until.retain(|_, (until, _)| *until > monotonic_now);
        let mut result = Ok(());
        for channel in due_channels {
            if self.running_attempts.len() >= limits::MAX_CONCURRENT_DELIVERIES {
                break;
            }
            // Continue after an error, so that an unreadable row doesn't delay the other channels.
            result = result.and(self.dispatch_channel(channel).await);
        }

        // Only update the last-success timestamp if all claims worked, because the watchdog relies
        // on it.
        result?;
        let finished_at = (clock::wall() - Timestamp::UNIX_EPOCH).to_std();
        let last_success = &self.shared.metrics.task_last_success_timestamp_seconds;
        last_success.with_label_values(&["delivery"]).set(finished_at.as_secs_f64());
        Ok(())
    }

    /// Claims deliveries of one channel and starts their attempts.
    async fn dispatch_channel(&mut self, key: ChannelKey) -> Result<(), StoreError> {
        let in_flight = self.in_flight.get(&key).copied().unwrap_or(0);
        if in_flight >= limits::MAX_CONCURRENT_CHANNEL_DELIVERIES || self.is_paused(key).await? {
            return Ok(());
        }

        let mut tx = self.shared.store.begin().await?;
        let now = tx.now().await?;
        self.stall_detector.record_response(now, self.timings.lease);
        self.stall_detector.extend_leases(&mut tx, self.process_id, now).await?;
        let Some(channel) = self.load_active_channel(&mut tx, key, now).await? else {
            return tx.commit().await;
        };

        let capacity = self.available_capacity(&channel, in_flight);
        if capacity == 0 {
            return Ok(());
        }

        let claim = ClaimRequest {
            organisation_id: key.0,
            channel_id: key.1,
            lease_holder: self.process_id,
            now,
            lease_duration: lease::to_time_delta(self.timings.lease),
            limit: i64::try_from(capacity).unwrap_or(1),
            is_human_facing: channel.kind().info().is_human_facing,
        };
        let mut inputs = Vec::new();
        let recipients = channel.config.recipients();
        for claimed_delivery in deliveries::claim(&mut tx, &claim).await? {
            if !recipients.contains(&claimed_delivery.delivery.recipient) {
                deliveries::finish_attempt(
                    &mut tx,
                    &claimed_delivery,
                    &recipient_removed_outcome(&claimed_delivery),
                    now,
                )
                .await?;
                continue;
            }
            inputs.push(
                attempt::load_input(
                    &mut tx,
                    self.shared.span_exporter.get(),
                    claimed_delivery,
                    now,
                )
                .await?,
            );
        }
        tx.commit().await?;

        if inputs.is_empty() {
            return Ok(());
        }
        let decrypted_channel =
            Arc::new(DecryptedChannel::decrypt(&self.shared.keys, &channel, now));
        let channel = Arc::new(channel);
        for input in inputs {
            self.spawn_attempt(channel.clone(), decrypted_channel.clone(), input);
        }
        Ok(())
    }

    /// Returns `true` while the channel's receiver wants the notifier to back off. A successful test,
    /// which may run in another process, ends the pause by making the rejected delivery due.
    async fn is_paused(&mut self, key: ChannelKey) -> Result<bool, StoreError> {
        let Some(&(_, id)) = self.paused_until.get(&key) else { return Ok(false) };
        let mut tx = self.shared.store.read().await?;
        let now = tx.now().await?;
        let rejected = deliveries::get(&mut tx, key.0, id).await?;
        if rejected.is_some_and(|row| row.state == DeliveryState::Pending && row.next_at <= now) {
            self.paused_until.remove(&key);
        }
        Ok(self.paused_until.contains_key(&key))
    }

    /// Returns how many more attempts may start for a channel with `in_flight` running attempts.
    fn available_capacity(&self, channel: &Channel, in_flight: usize) -> usize {
        let concurrency = if channel.failing_since.is_some() {
            1
        } else {
            limits::MAX_CONCURRENT_CHANNEL_DELIVERIES
        };
        let concurrency = concurrency.min(channel.kind().info().max_connections);
        concurrency
            .min(limits::MAX_CONCURRENT_DELIVERIES - self.running_attempts.len() + in_flight)
            .saturating_sub(in_flight)
    }

    /// Loads a channel. If it has been deleted or disabled, dead-letters its deliveries and returns
    /// `None`.
    async fn load_active_channel(
        &self,
        tx: &mut Tx,
        key: ChannelKey,
        now: Timestamp,
    ) -> Result<Option<Channel>, StoreError> {
        let channel = channels::get(tx, key.0, key.1).await?;
        let reason = match &channel {
            None => "the channel was deleted".to_owned(),
            Some(Channel { disabled_reason: Some(cause), .. }) => {
                format!("the channel is disabled: {cause}")
            }
            Some(_) => return Ok(channel),
        };

        let count = deliveries::fail_pending_for_channel(tx, key.0, key.1, &reason, now).await?;
        warn!(channel = %key.1, buried = count, why = reason, "marked the channel's pending notifications as failed");
        Ok(None)
    }

    /// Spawns an attempt. The message is composed in the new task, so that it doesn't delay other
    /// deliveries.
    fn spawn_attempt(
        &mut self,
        channel: Arc<Channel>,
        decrypted_channel: Arc<Result<DecryptedChannel, String>>,
        input: AttemptInput,
    ) {
        let key = (channel.organisation_id, channel.id);
        *self.in_flight.entry(key).or_default() += 1;
        let shared = self.shared.clone();
        let senders = self.senders.clone();
        let outcomes = self.outcomes.clone();
        let timings = self.timings;
        let abort = self.abort_token.clone();
        self.running_attempts.spawn(async move {
            let attempt_future = async {
                let attempt = Attempt::new(&shared, &channel, decrypted_channel, input).await;
                attempt::run(&shared, &senders, &outcomes, attempt, timings, &abort).await
            };
            // Catch panics, so that the channel's in-flight count is always decremented.
            AssertUnwindSafe(attempt_future).catch_unwind().await.unwrap_or_else(|_| {
                error!(channel = %key.1, "internal error during delivery; will retry when the lease expires");
                FinishedAttempt { channel: key, retry_after: None }
            })
        });
    }

    fn handle_finished(&mut self, result: Result<FinishedAttempt, tokio::task::JoinError>) {
        match result {
            Ok(finished) => {
                if let Some(in_flight) = self.in_flight.get_mut(&finished.channel) {
                    *in_flight -= 1;
                    if *in_flight == 0 {
                        self.in_flight.remove(&finished.channel);
                    }
                }
                if let Some((delay, id)) = finished.retry_after {
                    self.paused_until.insert(finished.channel, (clock::monotonic() + delay, id));
                }
            }
            Err(error) => error!(%error, "delivery attempt was cancelled"),
        }
    }
}

/// Returns the outcome that dead-letters a delivery whose recipient was removed from the channel.
fn recipient_removed_outcome(claimed: &ClaimedDelivery) -> DeliveryUpdate {
    DeliveryUpdate {
        next_step: NextStep::DeadLetter,
        outcome_unknown: claimed.prior_outcome_unknown,
        error: Some("the recipient was removed from the channel".to_owned()),
        disable_channel: false,
        channel_pause: None,
    }
}
