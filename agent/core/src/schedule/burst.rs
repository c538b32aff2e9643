//! Runs the rounds of confirmation checks ordered by the control plane (*bursts* on the wire).
//!
//! A round checks one monitor immediately, and again [`CONFIRMATION_SPACING`] after each result. It ends
//! on the first success, or after the requested number of failures. A hanging target only fails at
//! the timeout, so if a check has no result within [`CONFIRMATION_SPACING`], the next check starts
//! concurrently.
//!
//! The extra load is bounded:
//!
//! - A monitor has at most [`MAX_IN_FLIGHT_PER_MONITOR`] running checks of either kind. The second
//!   starts once the first has run for [`CONFIRMATION_SPACING`].
//! - The global, per-target and per-tick limits all apply. Confirmation checks bypass the queue
//!   because they are urgent, and the slow quota because their targets often hang. To compensate,
//!   the number of rounds is limited.
//! - Each order runs only once. Its ID is retained until well after it expires.
//!
//! Confirmation checks have no slot, so they are never reported as missed and don't delay
//! `complete_through`. They can cause the same monitor's scheduled slot to be missed by making it
//! wait too long.

#[cfg(doc)]
use crate::limits::MONITOR_IN_FLIGHT;
use crate::limits::{ACTIVE_BURSTS, BURST_SKEW_MS, REMEMBERED_BURSTS};
use hyperverge_protocol::limits::{MAX_CONFIRMATION_TTL, CONFIRMATION_SPACING, STREAK_MAX};
use std::collections::BTreeMap;
use uuid::Uuid;

const SPACING_MS: i64 = CONFIRMATION_SPACING.as_millis() as i64;
const LIFE_MS: i64 = MAX_CONFIRMATION_TTL.as_millis() as i64;

/// A verified order for a round of confirmation checks. Timestamps are in control plane time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Burst {
    pub id: Uuid,
    pub monitor: Uuid,
    pub revision: u64,
    /// The round ends after this many failed checks. At least 1.
    pub failures: u32,
    /// No check starts before this time.
    pub asked_ms: i64,
    /// No check starts at or after this time.
    pub expires_ms: i64,
}

/// Identifies one check within a confirmation round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BurstCheck {
    pub id: Uuid,
    /// One-based index of the check within its round.
    pub index: u32,
}

/// The reason that a confirmation order was rejected.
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
    /// Returns the error's name for logs and metrics.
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

/// A confirmation round in progress.
#[derive(Debug, Clone, Copy)]
pub(super) struct Active {
    pub(super) burst: Burst,
    /// Index of the monitor's entry in the schedule.
    pub(super) entry: usize,
    started: u32,
    /// Number of finished checks. All of them failed, since a success ends the round.
    ended: u32,
    /// When the next check may start, or `None` if the running checks are enough to complete the
    /// round.
    next_ms: Option<i64>,
    /// When the monitor's running check will be old enough for a second check to overlap with it.
    beside_ms: Option<i64>,
}

impl Active {
    /// Schedules the next check. Call this when a check starts, and when the latest check finishes.
    fn set_next(&mut self, now_ms: i64) {
        let needed = self.started < self.burst.failures;
        self.next_ms = needed.then(|| now_ms.saturating_add(SPACING_MS));
    }

    /// Returns `true` if the next check is due. A backward clock step does not delay it.
    pub(super) fn is_due(&self, now_ms: i64) -> bool {
        let due = |next: i64| next <= now_ms || next - now_ms > SPACING_MS;
        self.burst.asked_ms <= now_ms && self.next_ms.is_some_and(due)
    }
}

/// The active confirmation rounds, and the order IDs needed to reject duplicates.
#[derive(Debug, Default)]
pub(super) struct Bursts {
    /// Unfinished rounds, in order of arrival.
    active: Vec<Active>,
    /// The expiry time of each accepted order, keyed by order ID.
    remembered: BTreeMap<Uuid, i64>,
}

impl Bursts {
    /// Accepts an order, replacing any active round for the same monitor. `entry` is the index of
    /// the monitor's schedule entry.
    pub(super) fn take(
        &mut self,
        burst: Burst,
        entry: Option<usize>,
        now_ms: i64,
    ) -> Result<(), BurstRefusal> {
        self.end_expired(now_ms);
        // Retain order IDs past their expiry, because the clock may be stepped back.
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

    /// Removes expired rounds, and rounds that now start far in the future because the clock was
    /// stepped back.
    pub(super) fn end_expired(&mut self, now_ms: i64) {
        let ahead = now_ms.saturating_add(BURST_SKEW_MS);
        self.active.retain(|a| now_ms < a.burst.expires_ms && a.burst.asked_ms <= ahead);
    }

    /// Cancels all rounds. Their order IDs are retained for deduplication.
    pub(super) fn end_all(&mut self) {
        self.active.clear();
    }

    /// Updates entry indices after the assignment set changes. Rounds for which `find_entry`
    /// returns `None` are cancelled.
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

    /// Records the start of the next check in an active round.
    pub(super) fn started(&mut self, place: usize, now_ms: i64) -> BurstCheck {
        let active = &mut self.active[place];
        active.started += 1;
        active.beside_ms = None;
        active.set_next(now_ms);
        BurstCheck { id: active.burst.id, index: active.started }
    }

    /// Returns `true` and schedules a retry if the monitor's running check is too recent for
    /// another check to overlap with it.
    pub(super) fn is_too_soon(&mut self, place: usize, ran_ms: i64, now_ms: i64) -> bool {
        let too_soon = ran_ms < SPACING_MS;
        if too_soon {
            let beside_ms = now_ms.saturating_add(SPACING_MS - ran_ms.max(0));
            self.active[place].beside_ms = Some(beside_ms);
        }
        too_soon
    }

    /// Records a check's result. Does nothing if the round has already ended.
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

    /// Returns the earliest time after `after_ms` at which a check may start.
    pub(super) fn next_after(&self, seen_ms: Option<i64>) -> Option<i64> {
        let times = self.active.iter().flat_map(|active| [active.next_ms, active.beside_ms]);
        times.flatten().filter(|next| seen_ms.is_none_or(|seen| *next > seen)).min()
    }
}
