//! Renews delivery leases. Leases are short, so that a crashed process's deliveries are taken over
//! quickly.

use super::attempt::error_chain;
use crate::limits::LEASE_EXTENSIONS_APART_MS;
use crate::shared::Shared;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::deliveries::{self, ClaimedDelivery};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_logging::warn;
use std::ops::Range;
use std::time::Duration;

/// Keeps renewing a delivery's lease until the delivery is finished or another process takes it
/// over.
pub(super) async fn keep(shared: &Shared, claimed: &ClaimedDelivery, lease: Duration) {
    loop {
        tokio::time::sleep(lease / 3).await;
        let renew = async {
            let mut tx = shared.store.begin().await?;
            let until = tx.now().await?.saturating_add(milliseconds(lease));
            let is_held = deliveries::renew_lease(&mut tx, claimed, until).await?;
            tx.commit().await?;
            Ok::<_, StoreError>(is_held)
        };
        match renew.await {
            Ok(true) => {}
            Ok(false) => return,
            Err(error) => warn!(error = error_chain(&error), "cannot renew a delivery's lease"),
        }
    }
}

pub(super) fn milliseconds(lease: Duration) -> TimeDelta {
    TimeDelta::from_std(lease)
}

/// Detects periods in which the database was unresponsive.
///
/// No process can renew a lease during a stall, so a lease that expires then doesn't indicate a
/// crash.
#[derive(Debug, Default)]
pub(super) struct DatabasePauses {
    answered_at: Option<Timestamp>,
    /// When the leases of all processes were last extended.
    resumed_at: Option<Timestamp>,
    /// Leases that expire within this range must be extended to the end of the range.
    to_extend: Option<Range<Timestamp>>,
    /// Whether to extend only this process's leases.
    is_only_own: bool,
}

impl DatabasePauses {
    /// Records that the database responded at `now`, and detects any preceding stall.
    pub(super) fn handle_answer(&mut self, now: Timestamp, lease: Duration) {
        let lease_ms = milliseconds(lease);
        let paused_at = self.answered_at.replace(now).filter(|at| now - *at > lease_ms / 2);
        let Some(paused_at) = paused_at else { return };

        self.is_only_own = self.resumed_at.is_some_and(|at| now - at < LEASE_EXTENSIONS_APART_MS);
        if !self.is_only_own {
            self.resumed_at = Some(now);
        }

        let earlier = self.to_extend.take().filter(|span| span.end > paused_at);
        self.to_extend =
            Some(earlier.map_or(paused_at, |span| span.start)..now.saturating_add(lease_ms));
    }

    /// Extends the leases affected by a recent stall. Call this in every transaction in which
    /// `holder` claims deliveries.
    pub(super) async fn extend_leases(
        &mut self,
        tx: &mut Tx,
        holder: ProcessId,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        self.to_extend.take_if(|span| span.end <= now);
        let Some(span) = self.to_extend.clone() else { return Ok(()) };
        deliveries::extend_leases(tx, span, self.is_only_own.then_some(holder)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_extend_the_leases_of_others_once_a_minute() {
        let mut pauses = DatabasePauses::default();
        let spans = [0, 1_000, 21_000, 30_000, 90_000].map(|now| {
            pauses.handle_answer(Timestamp::from_millis(now), Duration::from_secs(5));
            pauses.to_extend.clone().map(|span| (span, pauses.is_only_own))
        });
        let extended = [(1_000..26_000, false), (1_000..35_000, true), (1_000..95_000, false)];
        let extended = extended.map(|(span, is_only_own)| {
            (Timestamp::from_millis(span.start)..Timestamp::from_millis(span.end), is_only_own)
        });
        assert_eq!((&spans[..2], &spans[2..]), (&[None, None][..], &extended.map(Some)[..]));
    }
}
