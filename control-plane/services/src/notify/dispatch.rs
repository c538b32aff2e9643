//! Polls the outbox and starts delivery attempts.
//!
//! All essential state is in the database, so restarts and multiple replicas need no special
//! handling. Each channel is limited to a few concurrent attempts, or one while it is failing, so
//! that unresponsive receivers can't use up all the capacity.

use super::attempt::{self, Attempt, Ended, error_chain};
use super::config::OpenChannel;
use super::lease::{self, DatabasePauses};
use super::outcomes::Outcomes;
use super::sender::Senders;
use crate::limits;
use crate::shared::Shared;
use futures_util::FutureExt;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{ChannelId, OrganisationId, ProcessId};
use hyperverge_control_core::notification::{DeliveryUpdate, NextStep};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, ClaimRequest, ClaimedDelivery};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_logging::{error, warn};
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// Timeouts and intervals for deliveries. Tests override the defaults with shorter values.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// How long a claim on a delivery lasts before another process may take it over.
    pub lease: Duration,
    /// Timeout for an HTTP delivery attempt.
    pub attempt: Duration,
    /// Timeout for an email delivery attempt. This is separate because mail servers can be slow.
    pub mail: Duration,
    /// How often the outbox is polled when the notifier isn't signalled.
    pub poll: Duration,
    /// How long attempts in progress may continue after shutdown starts.
    pub grace: Duration,
}

impl Default for Pace {
    fn default() -> Self {
        Self {
            lease: limits::DELIVERY_LEASE,
            attempt: limits::DELIVERY_ATTEMPT,
            mail: limits::MAIL_ATTEMPT,
            poll: limits::DELIVERY_POLL,
            grace: limits::DELIVERY_GRACE,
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
    outcomes: Arc<Outcomes>,
    settings: Option<watch::Receiver<Arc<Settings>>>,
    pace: Pace,
    holder: ProcessId,
    pauses: DatabasePauses,
    running: JoinSet<Ended>,
    busy: BTreeMap<ChannelKey, usize>,
    /// When sending may resume, for each channel whose receiver asked the notifier to back off.
    quiet: BTreeMap<ChannelKey, Instant>,
    counted_at: Option<Instant>,
    /// Whether the last poll found due deliveries, which may be waiting for a running attempt to
    /// finish.
    is_waited_for: bool,
    cut_off: CancellationToken,
}

impl Notifier {
    /// Creates a notifier. Call [`Self::run`] to start it.
    pub fn new(shared: Arc<Shared>, senders: Senders, pace: Pace) -> Self {
        Self {
            shared,
            senders: Arc::new(senders),
            outcomes: Arc::default(),
            settings: None,
            pace,
            holder: clock::new_id(),
            pauses: DatabasePauses::default(),
            running: JoinSet::new(),
            busy: BTreeMap::new(),
            quiet: BTreeMap::new(),
            counted_at: None,
            is_waited_for: false,
            cut_off: CancellationToken::new(),
        }
    }

    /// Makes the notifier rebuild its senders whenever the settings or the trusted CAs change.
    pub fn following(mut self, settings: watch::Receiver<Arc<Settings>>) -> Self {
        self.settings = Some(settings);
        self
    }

    /// Delivers notifications until `cancel` is triggered.
    ///
    /// Attempts in progress then get a grace period, after which their deliveries are released or
    /// marked as having an unknown outcome.
    pub async fn run(mut self, cancel: CancellationToken) {
        while !cancel.is_cancelled() {
            if let Err(error) = self.look().await {
                warn!(error = error_chain(&error), "the outbox cannot be read");
            }
            self.wait(&cancel).await;
        }
        self.finish().await;
    }

    /// Waits until a delivery may be ready to start.
    async fn wait(&mut self, cancel: &CancellationToken) {
        let poll = tokio::time::sleep(self.pace.poll);
        tokio::pin!(poll);
        loop {
            tokio::select! {
                () = cancel.cancelled() => return,
                () = self.shared.wake.delivery.notified() => return,
                () = &mut poll => return,
                Some(ended) = self.running.join_next() => {
                    self.note(ended);
                    if self.is_waited_for {
                        return;
                    }
                }
            }
        }
    }

    async fn finish(mut self) {
        let cut_off = self.cut_off.clone();
        let grace = self.pace.grace;
        let timer = tokio::spawn(async move {
            tokio::time::sleep(grace).await;
            cut_off.cancel();
        });
        while let Some(ended) = self.running.join_next().await {
            self.note(ended);
        }
        timer.abort();
    }

    fn follow_settings(&mut self) {
        let Some(settings) = &mut self.settings else { return };
        if !settings.has_changed().unwrap_or(false) {
            return;
        }
        match Senders::new(&settings.borrow_and_update(), self.shared.roots()) {
            Ok(senders) => self.senders = Arc::new(senders),
            Err(error) => error!(%error, "notifications use the old settings"),
        }
    }

    /// Starts as many due deliveries as the concurrency limits allow.
    async fn look(&mut self) -> Result<(), StoreError> {
        self.follow_settings();
        while let Some(ended) = self.running.try_join_next() {
            self.note(ended);
        }

        let mut tx = self.shared.store.read().await?;
        let now = tx.now().await?;
        self.pauses.handle_answer(now, self.pace.lease);
        let mut due = deliveries::due_channels(&mut tx, now, limits::DUE_CHANNELS).await?;
        let monotonic = clock::monotonic();
        if self.counted_at.is_none_or(|at| monotonic - at >= limits::OUTBOX_COUNT) {
            let (pending, dead) = deliveries::count_pending_and_dead(&mut tx).await?;
            self.shared.metrics.deliveries_pending.set(pending);
            self.shared.metrics.deliveries_dead.set(dead);
            self.counted_at = Some(monotonic);
            due.extend(deliveries::deleted_channels(&mut tx, limits::DUE_CHANNELS).await?);
        }
        drop(tx);

        self.is_waited_for = !due.is_empty();
        self.quiet.retain(|_, until| *until > monotonic);
        let mut is_stalled = false;
        for channel in due {
            if self.running.len() >= limits::MAX_CONCURRENT_DELIVERIES {
                break;
            }
            if self.quiet.contains_key(&channel) {
                continue;
            }
            // Continue after an error, so that an unreadable row doesn't delay the other channels.
            if let Err(error) = self.start(channel).await {
                let error = error_chain(&error);
                warn!(channel = %channel.1, error, "deliveries of a channel cannot be claimed");
                is_stalled = true;
            }
        }

        // Only update the last-success timestamp if all claims worked, because the watchdog relies
        // on it.
        if is_stalled {
            return Ok(());
        }
        let done = (clock::wall() - Timestamp::UNIX_EPOCH).to_std();
        let last = &self.shared.metrics.task_last_success_timestamp_seconds;
        last.with_label_values(&["delivery"]).set(done.as_secs_f64());
        Ok(())
    }

    /// Claims deliveries of one channel and starts their attempts.
    async fn start(&mut self, key: ChannelKey) -> Result<(), StoreError> {
        let busy = self.busy.get(&key).copied().unwrap_or(0);
        if busy >= limits::MAX_CONCURRENT_CHANNEL_DELIVERIES {
            return Ok(());
        }

        let mut tx = self.shared.store.begin().await?;
        let now = tx.now().await?;
        self.pauses.handle_answer(now, self.pace.lease);
        self.pauses.extend_leases(&mut tx, self.holder, now).await?;
        let Some(channel) = self.usable(&mut tx, key, now).await? else {
            return tx.commit().await;
        };

        let places = if channel.failing_since.is_some() { 1 } else { limits::MAX_CONCURRENT_CHANNEL_DELIVERIES };
        let places = places.min(channel.kind().info().max_connections);
        let free = places.min(limits::MAX_CONCURRENT_DELIVERIES - self.running.len() + busy).saturating_sub(busy);
        if free == 0 {
            return Ok(());
        }

        let claim = ClaimRequest {
            organisation_id: key.0,
            channel_id: key.1,
            lease_holder: self.holder,
            now,
            lease: lease::milliseconds(self.pace.lease),
            limit: i64::try_from(free).unwrap_or(1),
            is_human_facing: channel.kind().info().is_human_facing,
        };
        let mut gathered = Vec::new();
        let recipients = channel.config.recipients();
        for claimed in deliveries::claim(&mut tx, &claim).await? {
            if !recipients.contains(&claimed.delivery.recipient) {
                deliveries::finish_attempt(&mut tx, &claimed, &no_longer_notified(&claimed), now).await?;
                continue;
            }
            gathered.push(attempt::gather(&mut tx, self.shared.spans.get(), claimed, now).await?);
        }
        tx.commit().await?;

        if gathered.is_empty() {
            return Ok(());
        }
        let opened = Arc::new(OpenChannel::open(&self.shared.keys, &channel, now));
        let channel = Arc::new(channel);
        for known in gathered {
            let (channel, opened) = (channel.clone(), opened.clone());
            self.spawn(key, move |shared| Attempt::new(shared, &channel, opened, known));
        }
        Ok(())
    }

    /// Loads a channel. If it has been deleted or disabled, dead-letters its deliveries and returns
    /// `None`.
    async fn usable(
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
        warn!(channel = %key.1, buried = count, why = reason, "deliveries of a channel became dead letters");
        Ok(None)
    }

    /// Spawns an attempt. The message is composed in the new task, so that it doesn't delay other
    /// deliveries.
    fn spawn(
        &mut self,
        key: ChannelKey,
        compose: impl FnOnce(&Shared) -> Attempt + Send + 'static,
    ) {
        *self.busy.entry(key).or_default() += 1;
        let (shared, senders) = (self.shared.clone(), self.senders.clone());
        let outcomes = self.outcomes.clone();
        let (pace, cut_off) = (self.pace, self.cut_off.clone());
        self.running.spawn(async move {
            let run = async {
                attempt::run(&shared, &senders, &outcomes, compose(&shared), pace, &cut_off).await
            };
            // Catch panics, so that the channel's in-flight count is always decremented.
            AssertUnwindSafe(run).catch_unwind().await.unwrap_or_else(|_| {
                error!(channel = %key.1, "an attempt had an internal error; it is repeated when its lease ends");
                Ended { channel: key, quiet: None }
            })
        });
    }

    fn note(&mut self, ended: Result<Ended, tokio::task::JoinError>) {
        match ended {
            Ok(ended) => {
                if let Some(busy) = self.busy.get_mut(&ended.channel) {
                    *busy -= 1;
                    if *busy == 0 {
                        self.busy.remove(&ended.channel);
                    }
                }
                if let Some(quiet) = ended.quiet {
                    self.quiet.insert(ended.channel, clock::monotonic() + quiet);
                }
            }
            Err(error) => error!(%error, "an attempt was ended from outside"),
        }
    }
}

/// Returns the outcome that dead-letters a delivery whose recipient was removed from the channel.
fn no_longer_notified(claimed: &ClaimedDelivery) -> DeliveryUpdate {
    DeliveryUpdate {
        next: NextStep::DeadLetter,
        outcome_unknown: claimed.prior_outcome_unknown,
        error: Some("no longer a recipient of the channel".to_owned()),
        disable_channel: false,
        channel_pause: None,
    }
}
