//! Reads the outbox and starts attempts.
//!
//! All state that matters is in the database, so a restart or a second replica needs no extra code.
//! Each channel gets a few attempts at a time, and a failing channel only one, so that dead
//! receivers cannot use up all places.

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
use hyperverge_control_core::notification::{AfterAttempt, Next};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::deliveries::{self, Claim, Claimed};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_logging::{error, warn};
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// The time limits of deliveries. Tests use shorter ones than the defaults.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// How long an attempt holds a delivery before another process may take it.
    pub lease: Duration,
    /// The deadline of an attempt over HTTP.
    pub attempt: Duration,
    /// The deadline of an attempt by mail, whose servers may be slow.
    pub mail: Duration,
    /// How often the outbox is read without a signal.
    pub poll: Duration,
    /// How long a shutdown lets attempts finish.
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

/// A channel by organisation and id.
type ChannelKey = (OrganisationId, ChannelId);

/// The delivery task of one process.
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
    /// Receivers that asked for a pause, and when it ends.
    quiet: BTreeMap<ChannelKey, Instant>,
    counted_at: Option<Instant>,
    /// Something was due at the last reading, and may wait for an attempt to end.
    is_waited_for: bool,
    cut_off: CancellationToken,
}

impl Notifier {
    /// Creates a notifier. It starts with [`Self::run`].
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

    /// Rebuilds the senders when the settings or the trusted authorities change.
    pub fn following(mut self, settings: watch::Receiver<Arc<Settings>>) -> Self {
        self.settings = Some(settings);
        self
    }

    /// Delivers until `cancel`. Then gives attempts some time to finish, and releases or marks the
    /// rest.
    pub async fn run(mut self, cancel: CancellationToken) {
        while !cancel.is_cancelled() {
            if let Err(error) = self.look().await {
                warn!(error = error_chain(&error), "the outbox cannot be read");
            }
            self.wait(&cancel).await;
        }
        self.finish().await;
    }

    /// Waits until there may be something to start.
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

    /// Starts deliveries that are due, as far as there are free places.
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
            let (pending, dead) = deliveries::counts(&mut tx).await?;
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
            if self.running.len() >= limits::DELIVERIES {
                break;
            }
            if self.quiet.contains_key(&channel) {
                continue;
            }
            // A row that cannot be read must not delay the other channels.
            if let Err(error) = self.start(channel).await {
                let error = error_chain(&error);
                warn!(channel = %channel.1, error, "deliveries of a channel cannot be claimed");
                is_stalled = true;
            }
        }
        // The watchdog reads the time below.
        if is_stalled {
            return Ok(());
        }
        let done = (clock::wall_ms() - Timestamp::UNIX_EPOCH).to_std();
        let last = &self.shared.metrics.task_last_success_timestamp_seconds;
        last.with_label_values(&["delivery"]).set(done.as_secs_f64());
        Ok(())
    }

    /// Claims deliveries of one channel and starts their attempts.
    async fn start(&mut self, key: ChannelKey) -> Result<(), StoreError> {
        let busy = self.busy.get(&key).copied().unwrap_or(0);
        if busy >= limits::CHANNEL_DELIVERIES {
            return Ok(());
        }
        let mut tx = self.shared.store.begin().await?;
        let now = tx.now().await?;
        self.pauses.handle_answer(now, self.pace.lease);
        self.pauses.extend_leases(&mut tx, self.holder, now).await?;
        let Some(channel) = self.usable(&mut tx, key, now).await? else {
            return tx.commit().await;
        };
        let places = if channel.failing_since.is_some() { 1 } else { limits::CHANNEL_DELIVERIES };
        let places = places.min(channel.kind().info().connections);
        let free = places.min(limits::DELIVERIES - self.running.len() + busy).saturating_sub(busy);
        if free == 0 {
            return Ok(());
        }
        let claim = Claim {
            organisation_id: key.0,
            channel_id: key.1,
            holder: self.holder,
            now,
            lease_ms: lease::milliseconds(self.pace.lease),
            limit: i64::try_from(free).unwrap_or(1),
            is_read: channel.kind().info().is_read,
        };
        let mut gathered = Vec::new();
        let recipients = channel.config.recipients();
        for claimed in deliveries::claim(&mut tx, &claim).await? {
            if !recipients.contains(&claimed.delivery.recipient) {
                deliveries::finish(&mut tx, &claimed, &no_longer_notified(&claimed), now).await?;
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

    /// The channel. If it is deleted or disabled, its deliveries become dead letters.
    async fn usable(
        &self,
        tx: &mut Tx,
        key: ChannelKey,
        now: Timestamp,
    ) -> Result<Option<Channel>, StoreError> {
        let channel = channels::get(tx, key.0, key.1).await?;
        let why = match &channel {
            None => "the channel was deleted".to_owned(),
            Some(Channel { disabled: Some(why), .. }) => format!("the channel is disabled: {why}"),
            Some(_) => return Ok(channel),
        };
        let buried = deliveries::bury_channel(tx, key.0, key.1, &why, now).await?;
        warn!(channel = %key.1, buried, why, "deliveries of a channel became dead letters");
        Ok(None)
    }

    /// Starts an attempt. Its own task composes the message, so that no other message waits for that.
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
            // Release the channel's place even if the attempt panics.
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

/// The recipient was removed from the channel, so the delivery becomes a dead letter.
fn no_longer_notified(claimed: &Claimed) -> AfterAttempt {
    AfterAttempt {
        next: Next::Dead,
        outcome_unknown: claimed.was_unknown,
        error: Some("no longer a recipient of the channel".to_owned()),
        disable_channel: false,
        quiet: None,
    }
}
