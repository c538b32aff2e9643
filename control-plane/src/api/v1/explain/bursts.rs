//! Confirmation checks (bursts): the answer of each region, or why there were none.

use crate::api::Timestamp;
use crate::store::confirmations::{ConfirmationRound, KeptBack, Order};
use hyperverge_control_core::correlation::confirmation::why_not_asked;
use serde::Serialize;
use uuid::Uuid;

/// A round of confirmation checks. Every region checked at once.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedBurst)]
pub(super) struct BurstView {
    id: Uuid,
    /// The region whose failure started it.
    region: String,
    asked_at: Timestamp,
    expires_at: Timestamp,
    settled_at: Option<Timestamp>,
    /// `answered`, `expired` or `ended`. Null until all answers have arrived.
    outcome: Option<String>,
    /// The number of failures in a row after which a region stops.
    failures: u32,
    orders: Vec<OrderView>,
}

/// The confirmation checks of one region.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedOrder)]
pub(super) struct OrderView {
    region: String,
    agent_id: String,
    /// When the agent got the request. Null if it did not arrive.
    sent_at: Option<Timestamp>,
    /// When all answers had arrived. Null if some are missing.
    answered_at: Option<Timestamp>,
    failures: u32,
    successes: u32,
}

impl From<ConfirmationRound> for BurstView {
    fn from(burst: ConfirmationRound) -> Self {
        Self {
            id: burst.id,
            region: burst.region,
            asked_at: Timestamp(burst.asked_at),
            expires_at: Timestamp(burst.expires_at),
            settled_at: burst.settled_at.map(Timestamp),
            outcome: burst.outcome,
            failures: burst.failures,
            orders: burst.orders.into_iter().map(OrderView::from).collect(),
        }
    }
}

impl From<Order> for OrderView {
    fn from(order: Order) -> Self {
        Self {
            region: order.region,
            agent_id: order.agent_id,
            sent_at: order.sent_at.map(Timestamp),
            answered_at: order.answered_at.map(Timestamp),
            failures: order.failures,
            successes: order.successes,
        }
    }
}

/// A failure without confirmation checks.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedNotAsked)]
pub(super) struct NotAskedView {
    at: Timestamp,
    /// The region that failed.
    region: String,
    /// The reason as a code: `active`, `rested`, `discredited`, `origin_cap`, `host_cap`,
    /// `organisation_cap` or `nobody_to_ask`.
    reason: String,
    /// The reason in words.
    why: String,
}

impl From<KeptBack> for NotAskedView {
    fn from(kept: KeptBack) -> Self {
        let why = why_not_asked(&kept.reason);
        Self { at: Timestamp(kept.at), region: kept.region, reason: kept.reason, why }
    }
}
