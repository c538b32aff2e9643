//! Idle mode, in which background loops stop polling the database.
//!
//! Loops poll to notice deadlines and other processes' writes. A process that runs every role on
//! SQLite normally has neither, so the scheduler's `idle` task polls on behalf of all loops. Any
//! event that can create work must call [`IdleMode::wake`] or trigger a wake signal.

use crate::limits::IDLE_AFTER;
use hyperverge_control_base::clock;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

/// Whether this process has nothing to do.
#[derive(Debug)]
pub struct IdleMode {
    is_idle: watch::Sender<bool>,
    woken_at: Mutex<Instant>,
    created_at: Instant,
}

impl Default for IdleMode {
    fn default() -> Self {
        let now = clock::monotonic();
        Self { is_idle: watch::Sender::new(false), woken_at: Mutex::new(now), created_at: now }
    }
}

impl IdleMode {
    pub fn is_idle(&self) -> bool {
        *self.is_idle.borrow()
    }

    /// Resumes polling at once, for at least [`IDLE_AFTER`].
    pub fn wake(&self) {
        let mut woken_at = self.woken_at.lock().unwrap_or_else(PoisonError::into_inner);
        *woken_at = clock::monotonic();
        self.set(false);
    }

    /// Reports whether the database contains work that is due soon. Without any, the process
    /// becomes idle unless it was woken recently.
    pub fn record_pending_work(&self, has_work: bool) {
        let woken_at = self.woken_at.lock().unwrap_or_else(PoisonError::into_inner);
        self.set(!has_work && woken_at.elapsed() >= IDLE_AFTER);
    }

    fn set(&self, is_idle: bool) {
        self.is_idle.send_if_modified(|current| std::mem::replace(current, is_idle) != is_idle);
    }

    /// Waits for `period`. While the process is idle, waits up to `idle_period` instead.
    pub async fn sleep(&self, period: Duration, idle_period: Duration) {
        let started_at = clock::monotonic();
        if !self.is_idle() || idle_period <= period {
            return sleep(period).await;
        }

        // All loops share one grid, so that the process wakes once for several of them.
        let phase_ms = self.created_at.elapsed().as_millis() % idle_period.as_millis();
        let until_next_tick = idle_period - Duration::from_millis(phase_ms as u64);
        let mut state = self.is_idle.subscribe();
        timeout(until_next_tick, state.wait_for(|is_idle| !is_idle)).await.ok();
        sleep(period.saturating_sub(started_at.elapsed())).await;
    }

    /// Waits for `signal`, and then wakes the other loops.
    pub async fn wait_for_signal(&self, signal: &Notify) {
        signal.notified().await;
        self.wake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_is_idle_only_without_work_or_recent_events() {
        let mode = IdleMode::default();
        mode.record_pending_work(false);
        assert!(!mode.is_idle(), "the process has just started");

        *mode.woken_at.lock().unwrap() -= IDLE_AFTER;
        mode.record_pending_work(true);
        assert!(!mode.is_idle());
        mode.record_pending_work(false);
        assert!(mode.is_idle());

        mode.wake();
        mode.record_pending_work(false);
        assert!(!mode.is_idle(), "a query that started before the event can't undo it");
    }

    #[tokio::test]
    async fn waking_ends_an_idle_sleep() {
        let mode = IdleMode::default();
        mode.set(true);
        let mut sleeper = Box::pin(mode.sleep(Duration::ZERO, Duration::from_hours(1)));
        assert!(timeout(Duration::from_millis(20), &mut sleeper).await.is_err());

        mode.wake();
        timeout(Duration::from_secs(30), sleeper).await.expect("the loop resumes");
    }
}
