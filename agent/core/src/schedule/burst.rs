//! Bursts: rounds of confirmation checks that the control plane orders.
//!
//! A burst checks one monitor at once, and again [`BURST_SPACING`] after each answer. It ends with
//! the first success, or after as many failures as the order says. A target that hangs fails only
//! at the timeout. So if a check gets no answer within [`BURST_SPACING`], the next one starts
//! beside it. A burst adds little load:
//!
//! - A monitor has at most [`MONITOR_IN_FLIGHT`] running checks, of slots and bursts together. The
//!   second starts once the first has run for [`BURST_SPACING`].
//! - The limits for running checks, for the target and for starts per turn apply. Confirmation
//!   checks only skip the line, because they are urgent, and the slow share, because they often
//!   check what hangs. So the number of bursts is limited.
//! - Each order runs once. The agent remembers it until long after it has expired.
//!
//! Confirmation checks have no slot. None of them is missed, and `complete_through` does not wait
//! for them. A slot of the same monitor that waits too long because of them is missed.

#[cfg(doc)]
use crate::limits::MONITOR_IN_FLIGHT;
use crate::limits::{ACTIVE_BURSTS, BURST_SKEW_MS, REMEMBERED_BURSTS};
use hyperverge_protocol::limits::{BURST_LIFE, BURST_SPACING, STREAK_MAX};
use std::collections::BTreeMap;
use uuid::Uuid;

const SPACING_MS: i64 = BURST_SPACING.as_millis() as i64;
const LIFE_MS: i64 = BURST_LIFE.as_millis() as i64;

/// An order with a valid signature. Times are control-plane time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Burst {
    pub id: Uuid,
    pub monitor: Uuid,
    pub revision: u64,
    /// The burst ends after this many checks without a success; at least 1.
    pub failures: u32,
    /// No check starts before this time.
    pub asked_ms: i64,
    /// No check starts from this time on.
    pub expires_ms: i64,
}

/// One check of a burst.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BurstCheck {
    pub id: Uuid,
    /// 1, 2, …
    pub index: u32,
}

/// Why an order is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error, strum::VariantArray)]
pub enum BurstRefusal {
    #[error("this order was already accepted")]
    Known,
    #[error("this order has expired")]
    Expired,
    #[error("the order's times are too far in the future")]
    TooFar,
    #[error("failures must be 1 to {STREAK_MAX}")]
    Failures,
    #[error("the present set does not hold the monitor at this revision")]
    NotHeld,
    #[error("too many rounds of confirmation checks are active or remembered")]
    Full,
}

impl BurstRefusal {
    /// The word in logs and metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Known => "known",
            Self::Expired => "expired",
            Self::TooFar => "too_far",
            Self::Failures => "failures",
            Self::NotHeld => "not_held",
            Self::Full => "full",
        }
    }
}

/// A burst that is not finished.
#[derive(Debug, Clone, Copy)]
pub(super) struct Active {
    pub(super) burst: Burst,
    /// Position of the monitor's entry.
    pub(super) entry: usize,
    /// Checks that have started.
    started: u32,
    /// Checks that have ended, all without a success.
    ended: u32,
    /// When the next check may start. `None` if the running checks can still complete the burst.
    next_ms: Option<i64>,
    /// When the running check of this monitor will have run long enough to start another beside it.
    beside_ms: Option<i64>,
}

impl Active {
    /// Sets when the next check is due. Call it when a check has started, and when the newest has
    /// ended.
    fn set_next(&mut self, now_ms: i64) {
        let needed = self.started < self.burst.failures;
        self.next_ms = needed.then(|| now_ms.saturating_add(SPACING_MS));
    }

    /// Whether the next check is due. A clock that was set back does not delay it.
    pub(super) fn is_due(&self, now_ms: i64) -> bool {
        let due = |next: i64| next <= now_ms || next - now_ms > SPACING_MS;
        self.burst.asked_ms <= now_ms && self.next_ms.is_some_and(due)
    }
}

/// See the documentation of this module.
#[derive(Debug, Default)]
pub(super) struct Bursts {
    /// In the order of their arrival.
    active: Vec<Active>,
    /// When each accepted order expires.
    remembered: BTreeMap<Uuid, i64>,
}

impl Bursts {
    /// Takes an order. `entry` is the position of its monitor. A new order replaces an older one
    /// for the same monitor.
    pub(super) fn take(
        &mut self,
        burst: Burst,
        entry: Option<usize>,
        now_ms: i64,
    ) -> Result<(), BurstRefusal> {
        self.end_expired(now_ms);
        // Orders are remembered for longer than they are valid, because the clock may be set back.
        self.remembered.retain(|_, expires_ms| now_ms < expires_ms.saturating_add(LIFE_MS));
        if self.remembered.contains_key(&burst.id) {
            return Err(BurstRefusal::Known);
        }
        if burst.expires_ms <= now_ms {
            return Err(BurstRefusal::Expired);
        }
        let ahead = |ms: i64, most: i64| ms.saturating_sub(now_ms) > most;
        if ahead(burst.asked_ms, BURST_SKEW_MS) || ahead(burst.expires_ms, LIFE_MS + BURST_SKEW_MS)
        {
            return Err(BurstRefusal::TooFar);
        }
        if !(1..=STREAK_MAX).contains(&burst.failures) {
            return Err(BurstRefusal::Failures);
        }
        let entry = entry.ok_or(BurstRefusal::NotHeld)?;
        let replaced = self.active.iter().position(|a| a.burst.monitor == burst.monitor);
        let others = self.active.len() - usize::from(replaced.is_some());
        if others >= ACTIVE_BURSTS || self.remembered.len() >= REMEMBERED_BURSTS {
            return Err(BurstRefusal::Full);
        }
        if let Some(replaced) = replaced {
            self.active.remove(replaced);
        }
        self.remembered.insert(burst.id, burst.expires_ms);
        let next_ms = Some(now_ms.max(burst.asked_ms));
        self.active.push(Active { burst, entry, started: 0, ended: 0, next_ms, beside_ms: None });
        Ok(())
    }

    /// Ends bursts that have expired. After the clock was set back, also those that begin far in
    /// the future.
    pub(super) fn end_expired(&mut self, now_ms: i64) {
        let ahead = now_ms.saturating_add(BURST_SKEW_MS);
        self.active.retain(|a| now_ms < a.burst.expires_ms && a.burst.asked_ms <= ahead);
    }

    /// Ends all bursts. Their orders are still remembered.
    pub(super) fn end_all(&mut self) {
        self.active.clear();
    }

    /// Applies a new set. `entry` returns the position of a monitor's revision. Bursts without one
    /// end.
    pub(super) fn renew(&mut self, entry: impl Fn(Uuid, u64) -> Option<usize>) {
        self.active.retain_mut(|active| {
            let at = entry(active.burst.monitor, active.burst.revision);
            active.entry = at.unwrap_or_default();
            at.is_some()
        });
    }

    pub(super) fn active(&self) -> &[Active] {
        &self.active
    }

    /// A check of the active burst at `place` starts.
    pub(super) fn started(&mut self, place: usize, now_ms: i64) -> BurstCheck {
        let active = &mut self.active[place];
        active.started += 1;
        active.beside_ms = None;
        active.set_next(now_ms);
        BurstCheck { id: active.burst.id, index: active.started }
    }

    /// Whether the newest check of the monitor has not run long enough to start one of the burst at
    /// `place` beside it. If so, the burst tries again when it has.
    pub(super) fn is_too_soon(&mut self, place: usize, ran_ms: i64, now_ms: i64) -> bool {
        let too_soon = ran_ms < SPACING_MS;
        if too_soon {
            let beside_ms = now_ms.saturating_add(SPACING_MS - ran_ms.max(0));
            self.active[place].beside_ms = Some(beside_ms);
        }
        too_soon
    }

    /// A check has ended. Does nothing if its burst is over.
    pub(super) fn ended(&mut self, check: BurstCheck, succeeded: bool, now_ms: i64) {
        let Some(place) = self.active.iter().position(|a| a.burst.id == check.id) else { return };
        let active = &mut self.active[place];
        active.ended += 1;
        if succeeded || active.ended >= active.burst.failures {
            self.active.remove(place);
        } else if check.index == active.started {
            active.set_next(now_ms);
        }
    }

    /// When the next check may start, among those that were not due at `seen_ms`.
    pub(super) fn next_after(&self, seen_ms: Option<i64>) -> Option<i64> {
        let times = self.active.iter().flat_map(|active| [active.next_ms, active.beside_ms]);
        times.flatten().filter(|next| seen_ms.is_none_or(|seen| *next > seen)).min()
    }
}
