//! Sends fallback alerts while the control plane is down (step 7 in `ARCHITECTURE.md`).
//!
//! The engine passes check results to `hyperverge_agent_core::fallback`, and the link passes plans
//! and acknowledgements. [`FallbackHandle::run`] saves its state and sends its messages.

mod store;

use crate::control_time::ControlTime;
use crate::engine::load_offset;
use crate::runner::Prober;
use crate::status::Status;
use crate::{clock, limits};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyperverge_agent_core::clock::ControlClock;
use hyperverge_agent_core::fallback::{Delivery, Fallback, SendError};
use hyperverge_agent_core::schedule::Now;
use hyperverge_protocol::identity::AgentId;
use hyperverge_protocol::wire::{FallbackPlan, ResultRow};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};
use uuid::Uuid;

/// Shared access to the fallback state machine. The default has no plan, and so does nothing.
#[derive(Debug, Clone, Default)]
pub struct FallbackHandle {
    machine: Arc<Mutex<Fallback>>,
    time: ControlTime,
    state_dir: PathBuf,
    reconnect: Arc<Notify>,
}

impl FallbackHandle {
    /// Restores the saved plan and alerts, unless they belong to an earlier enrolment.
    pub(crate) fn load(state_dir: &Path, agent_id: AgentId, boot_id: [u8; 16]) -> Self {
        let handle = Self { state_dir: state_dir.to_owned(), ..Self::default() };
        if let Some(offset_us) =
            ControlClock::resume(load_offset(state_dir).as_ref(), &boot_id).offset_us()
        {
            handle.set_clock_offset(offset_us);
        }

        let plan = store::load_plan(state_dir, agent_id);
        let state = plan.as_ref().and_then(|_| store::load_state(state_dir));
        let seed = Uuid::from_bytes(clock::random_id());
        *handle.lock() =
            Fallback::new(plan.unwrap_or_default(), state.unwrap_or_default(), seed, handle.now());
        handle
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Fallback> {
        self.machine.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_clock_offset(&self, offset_us: i64) {
        self.time.set_offset(offset_us);
    }

    pub(crate) fn record_result(&self, name: &str, row: &ResultRow) {
        self.lock().handle_result(name, row, self.now());
    }

    /// Saves and applies a verified plan, unless the agent already has a newer one.
    pub(crate) async fn apply_plan(&self, plan: FallbackPlan) {
        if plan.version <= self.lock().plan_version() {
            return;
        }
        store::save_plan(&self.state_dir, &plan).await;
        info!(version = plan.version, receivers = plan.receivers.len(), "applied fallback plan");
        self.lock().handle_plan(plan, self.now());
    }

    /// Resolves when a message is about to be sent unless the agent reconnects, but not before
    /// `min_delay` has passed.
    pub(crate) async fn reconnect_requested(&self, min_delay: Duration) {
        tokio::time::sleep(min_delay).await;
        self.reconnect.notified().await;
    }

    /// Drops the plan and its credentials from memory.
    pub(crate) fn clear(&self) {
        let seed = Uuid::from_bytes(clock::random_id());
        *self.lock() = Fallback::new(FallbackPlan::default(), Default::default(), seed, self.now());
    }

    /// Runs until `stop` is cancelled and the attempts in progress have finished.
    pub(crate) async fn run<P: Prober>(
        self,
        prober: Arc<P>,
        status: Arc<Status>,
        stop: CancellationToken,
    ) {
        let mut attempts = FuturesUnordered::new();
        loop {
            let has_plan = self.lock().plan_version() > 0;
            let tick =
                if has_plan { limits::FALLBACK_TICK } else { limits::FALLBACK_TICK_WITHOUT_PLAN };
            tokio::select! {
                () = stop.cancelled() => break,
                Some(()) = attempts.next() => {}
                () = tokio::time::sleep(tick) => {}
            }

            let now = self.now();
            if is_fully_committed(&status) {
                self.lock().handle_committed(now.boot_ms);
            }
            self.lock().handle_timeout(now);
            if self.lock().is_awaiting_commit(now.boot_ms) {
                self.reconnect.notify_waiters();
            }
            self.save().await;
            let deliveries = std::iter::from_fn(|| self.lock().poll_delivery());
            attempts.extend(deliveries.map(|delivery| self.deliver(&*prober, delivery)));
        }

        let _timed_out = tokio::time::timeout(limits::SHUTDOWN_ACK_TIMEOUT, attempts.count()).await;
        self.save().await;
    }

    async fn save(&self) {
        let state = self.lock().poll_save();
        if let Some(state) = state {
            store::save_state(&self.state_dir, state).await;
        }
    }

    async fn deliver<P: Prober>(&self, prober: &P, delivery: Delivery) {
        let result = match delivery.requests.first() {
            Some(request) if delivery.is_connection_test => {
                prober.test_connection(&request.url).await
            }
            _ => self.send_requests(prober, &delivery).await,
        };
        let channel = &delivery.receiver.channel_name;
        let kind = delivery.kind.as_str();
        match &result {
            Ok(()) if delivery.is_connection_test => {
                info!(channel, kind, "a fallback message is due; retrying the control plane first");
            }
            Ok(()) => info!(channel, kind, "sent a fallback message"),
            Err(error) => warn!(channel, kind, %error, "cannot send a fallback message"),
        }
        self.lock().handle_sent(delivery, result, self.now());
    }

    async fn send_requests<P: Prober>(
        &self,
        prober: &P,
        delivery: &Delivery,
    ) -> Result<(), SendError> {
        for mut request in delivery.requests.iter().cloned() {
            if let Some(keys) = &delivery.receiver.keys {
                let headers =
                    keys.headers(&delivery.message.id, self.time.unix_s(), request.body.as_bytes());
                request.headers.extend(headers.map(|(name, value)| (name.to_owned(), value)));
            }
            prober.notify(request, &delivery.receiver.success_field).await?;
        }
        Ok(())
    }

    fn now(&self) -> Now {
        Now { control_ms: self.time.unix_ms(), boot_ms: clock::boot_ms() }
    }
}

/// Returns `true` if the control plane has committed every batch. It then isn't to blame for a lack
/// of acknowledgements, for example while the agent's disk is full.
fn is_fully_committed(status: &Status) -> bool {
    let link = status.link();
    link.session.is_some() && link.waiting_batches == 0
}
