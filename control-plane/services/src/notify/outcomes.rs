//! Records attempt results using group commit: results that arrive during a commit are batched into
//! the next commit.

use super::attempt::{error_chain, one_line};
use crate::limits::DELIVERY_ERROR_CHARS;
use crate::shared::Shared;
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::{DeliveryUpdate, AttemptResult, NextStep, plan_after_attempt};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::deliveries::{self, ClaimedDelivery};
use hyperverge_control_store::{StoreError, channels};
use hyperverge_logging::warn;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::oneshot;

/// Delay before retrying a failed commit.
const AGAIN: Duration = Duration::from_millis(250);

/// The result of a finished attempt, waiting to be stored.
#[derive(Debug, Clone)]
pub(super) struct Outcome {
    pub(super) claimed: Arc<ClaimedDelivery>,
    pub(super) result: AttemptResult,
    /// The provider's identifier for the message, used in later requests about it.
    pub(super) reference: Option<Value>,
}

/// What happens next to a delivery and when that was stored, or `None` if its lease was lost.
pub(super) type Recorded = Option<(DeliveryUpdate, Timestamp)>;

/// Batches attempt results into shared transactions.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    waiting: Mutex<Vec<(Outcome, oneshot::Sender<Recorded>)>>,
    /// Held for the duration of a commit, so that only one runs at a time.
    turn: tokio::sync::Mutex<()>,
}

impl Outcomes {
    /// Stores a result, retrying until the commit succeeds.
    pub(super) async fn record(&self, shared: &Shared, outcome: &Outcome) -> Recorded {
        loop {
            match self.attempt(shared, outcome).await {
                Some(recorded) => return recorded,
                None => tokio::time::sleep(AGAIN).await,
            }
        }
    }

    async fn attempt(&self, shared: &Shared, outcome: &Outcome) -> Option<Recorded> {
        let (sender, mut recorded) = oneshot::channel();
        let waiting = || self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        waiting().push((outcome.clone(), sender));

        let _turn = self.turn.lock().await;
        match recorded.try_recv() {
            Ok(recorded) => return Some(recorded),
            Err(oneshot::error::TryRecvError::Closed) => return None,
            Err(oneshot::error::TryRecvError::Empty) => {}
        }

        let (outcomes, senders): (Vec<_>, Vec<_>) =
            std::mem::take(&mut *waiting()).into_iter().unzip();
        // If the batch fails, commit the results individually so that one bad result doesn't delay
        // the others.
        let all = match commit(shared, &outcomes).await {
            Ok(all) => all.into_iter().map(Some).collect(),
            Err(_) if outcomes.len() > 1 => {
                let mut all = Vec::with_capacity(outcomes.len());
                for one in outcomes.chunks(1) {
                    all.push(
                        commit(shared, one)
                            .await
                            .map_or_else(|error| not_yet(one, &error), |mut one| one.pop()),
                    );
                }
                all
            }
            Err(error) => vec![not_yet(&outcomes, &error)],
        };

        for (recorded, sender) in all.into_iter().zip(senders) {
            // Dropping the sender without a value makes the waiting attempt retry.
            if let Some(recorded) = recorded {
                sender.send(recorded).ok();
            }
        }
        recorded.try_recv().ok()
    }
}

fn not_yet(outcomes: &[Outcome], error: &StoreError) -> Option<Recorded> {
    for outcome in outcomes {
        warn!(delivery = %outcome.claimed.delivery.id, error = error_chain(error), "the outcome of a delivery is not recorded yet");
    }
    None
}

/// Stores all `outcomes` in a single transaction.
async fn commit(shared: &Shared, outcomes: &[Outcome]) -> Result<Vec<Recorded>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    let after = |outcome: &Outcome| {
        let Outcome { claimed, result, .. } = outcome;
        let (attempts, rng) = (claimed.delivery.attempts, &mut clock::rng());
        let mut after = plan_after_attempt(attempts, claimed.prior_outcome_unknown, result.clone(), now, rng);
        after.error = after.error.map(|why| one_line(&why, DELIVERY_ERROR_CHARS));
        after
    };
    let decided: Vec<(&Outcome, DeliveryUpdate)> =
        outcomes.iter().map(|one| (one, after(one))).collect();

    let is_delivered = |after: &DeliveryUpdate| after.next == NextStep::Delivered;
    let delivered = decided.iter().filter(|(_, after)| is_delivered(after));
    let delivered: Vec<&ClaimedDelivery> = delivered.map(|(outcome, _)| &*outcome.claimed).collect();
    let settled = deliveries::mark_delivered(&mut tx, &delivered, now).await?;

    let (mut recorded, mut health) = (Vec::with_capacity(outcomes.len()), BTreeMap::new());
    for (outcome, after) in decided {
        let (claimed, delivery) = (&outcome.claimed, &outcome.claimed.delivery);
        let is_held = match is_delivered(&after) {
            true => settled.contains(&delivery.id),
            false => deliveries::finish_attempt(&mut tx, claimed, &after, now).await?,
        };
        if !is_held {
            recorded.push(None);
            continue;
        }

        if let Some(reference) = &outcome.reference {
            deliveries::save_provider_reference(&mut tx, delivery, reference).await?;
        }
        let channel = (delivery.organisation_id, delivery.channel_id);
        health.insert(channel, (!is_delivered(&after)).then_some(now));
        if after.disable_channel {
            let why = after.error.as_deref().unwrap_or("the receiver is gone");
            channels::disable(&mut tx, channel.0, channel.1, why).await?;
        }
        recorded.push(Some((after, now)));
    }

    for ((organisation_id, id), failing_since) in health {
        channels::update_health(&mut tx, organisation_id, id, failing_since).await?;
    }
    tx.commit().await?;
    Ok(recorded)
}
