//! Holds orders for extra checks and test runs until their host can take more requests.
//!
//! Every order is stored as held, and [`release`] selects those that may be signed and sent. The
//! budgets in [`crate::correlation::confirmation`] bound how many orders can wait. First checks have
//! their own pacer in [`crate::assignment`], so an import can't delay a confirmation.

mod endpoints;

use crate::correlation::Trigger;
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::pacing::{Pacer, SPACING_MS, spacing_to_fit};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

pub use endpoints::{EndpointResult, Endpoints, endpoint_key};

/// A round that starts within this time of its request keeps its original times.
const MAX_UNRECORDED_DELAY: TimeDelta = TimeDelta::from_secs(1);
/// Orders this close to their deadline go first, so that they don't all start at the deadline.
const DEADLINE_PRIORITY_WINDOW: TimeDelta = TimeDelta::from_secs(10);
/// The time between turns after HTTP 429. At the usual rate, confirmations could keep exceeding the
/// limit, and so confirm their own failures.
const RATE_LIMITED_SPACING_MS: i64 = 4 * SPACING_MS;

/// The purpose of an order, most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    Dependency,
    Confirmation,
    SuppressionEnded,
    HostOutage,
    Manual,
    Gate,
    TestRun,
    Recheck,
}

impl Priority {
    /// Returns the priority of a round with the given `RecentRound::origin`. A manual check shares
    /// any round that is already open, which `is_awaited` indicates.
    pub fn from_origin(origin: &str, is_awaited: bool) -> Self {
        match Trigger::from_origin(origin) {
            Some(Trigger::Dependency) => Self::Dependency,
            Some(Trigger::SuppressionEnded) => Self::SuppressionEnded,
            Some(Trigger::HostOutage) => Self::HostOutage,
            Some(Trigger::Recheck) if !is_awaited => Self::Recheck,
            None if !origin.is_empty() => Self::Confirmation,
            Some(Trigger::Recheck) | None => Self::Manual,
        }
    }
}

/// An order to check one monitor from all of its regions, which is waiting for its turn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldOrder {
    /// The ID of the round or test run. IDs increase over time.
    pub id: Uuid,
    pub priority: Priority,
    pub host: String,
    pub region_count: usize,
    /// The number of tokens that a check takes (`pacing::check_cost`).
    pub cost: i64,
    /// When the order must start, if an API request is waiting for its results.
    pub start_by: Option<Timestamp>,
    /// `None` for a test run.
    pub round: Option<HeldRound>,
}

/// The details of an order for a saved monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HeldRound {
    /// See [`endpoint_key`].
    pub endpoint: String,
    pub regions: Vec<RegionId>,
    pub requested_at: Timestamp,
    pub expires_at: Timestamp,
}

/// The facts that change a host's rate. Only needed for [`busy_hosts`].
#[derive(Debug, Clone, Default)]
pub struct HostConditions {
    /// Scheduled checks per minute from all regions together, by host.
    pub usual_checks: BTreeMap<String, u32>,
    pub endpoints: Endpoints,
    /// The planner's pacer.
    pub first_checks: Pacer,
}

/// The changes to store after pacing an organisation's orders.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Release {
    /// The orders that may start now.
    pub started: BTreeSet<Uuid>,
    /// The rounds that count as requested now, and whose expiry moves by the same amount. Budgets
    /// and timeouts therefore count from the paced start.
    pub postponed: BTreeSet<Uuid>,
}

/// Returns the hosts that have more orders than can start now at the default rate.
pub fn busy_hosts<'a>(orders: &'a [HeldOrder], pacer: &Pacer, now: Timestamp) -> BTreeSet<&'a str> {
    let Release { started, .. } =
        release(orders, &HostConditions::default(), &mut pacer.clone(), now);
    let waiting = orders.iter().filter(|order| !started.contains(&order.id));
    waiting.map(|order| order.host.as_str()).collect()
}

/// Selects the orders that may start at `now`, and takes their turns from `pacer`.
pub fn release(
    orders: &[HeldOrder],
    conditions: &HostConditions,
    pacer: &mut Pacer,
    now: Timestamp,
) -> Release {
    pacer.advance_to(now.as_millis());
    let mut sorted_orders = Vec::from_iter(orders);
    sorted_orders.sort_by_key(|order| {
        let has_time = order.start_by.is_none_or(|at| at - now > DEADLINE_PRIORITY_WINDOW);
        (&order.host, has_time, order.priority, order.start_by, order.id)
    });

    let mut release = Release::default();
    for queue in sorted_orders.chunk_by(|a, b| a.host == b.host) {
        let deadline_spacing_ms = spacing_for_deadlines(queue, now);
        let queue_time =
            TimeDelta::from_millis(queue.iter().map(|order| order.cost * SPACING_MS).sum());
        for order in
            queue.iter().filter(|order| !conditions.awaits_first_checks(order, queue_time, now))
        {
            let mut spacing_ms = conditions.spacing_ms(order) * order.cost;
            if order.start_by.is_some() {
                spacing_ms = spacing_ms.min(deadline_spacing_ms);
            }

            let is_started = conditions.is_exempt(order)
                || pacer.try_start(&order.host, spacing_ms)
                || order.start_by.is_some_and(|at| at <= now);
            if is_started {
                release.started.insert(order.id);
            }
            if order.round.as_ref().is_some_and(|round| round.needs_postponing(is_started, now)) {
                release.postponed.insert(order.id);
            }
        }
    }
    release
}

/// Returns the time between turns at which each of a host's orders would meet its deadline.
fn spacing_for_deadlines(queue: &[&HeldOrder], now: Timestamp) -> i64 {
    let mut deadlines = Vec::from_iter(queue.iter().filter_map(|order| order.start_by));
    deadlines.sort_unstable();

    // An order that is due starts without a turn. It must not speed up orders that have more time.
    let future_deadlines = deadlines.into_iter().filter(|at| *at > now);
    let spacings = future_deadlines
        .zip(0..)
        .filter_map(|(at, ahead)| (at - now).as_millis().checked_div(ahead));
    spacings.min().unwrap_or(i64::MAX)
}

impl HeldRound {
    fn needs_postponing(&self, is_started: bool, now: Timestamp) -> bool {
        // To save writes, a waiting round is only postponed often enough to keep it from expiring.
        let max_age = if is_started {
            MAX_UNRECORDED_DELAY
        } else {
            (self.expires_at - self.requested_at) / 4
        };
        now - self.requested_at >= max_age
    }
}

impl HostConditions {
    /// Returns `true` if a deployment gate has time to let the host's first checks finish. Pipelines
    /// often run a gate straight after applying its monitors, and the two rates would add up.
    fn awaits_first_checks(
        &self,
        order: &HeldOrder,
        queue_time: TimeDelta,
        now: Timestamp,
    ) -> bool {
        let finished_at = self.first_checks.full_at_ms(&order.host).map(Timestamp::from_millis);
        order.priority == Priority::Gate
            && finished_at > Some(now)
            && order.start_by > Some(now + queue_time)
    }

    /// Returns the time between tokens. Orders may match the rate of the host's scheduled checks.
    fn spacing_ms(&self, order: &HeldOrder) -> i64 {
        if order.round.as_ref().is_some_and(|round| self.endpoints.is_rate_limited(round)) {
            return RATE_LIMITED_SPACING_MS;
        }

        let usual_checks = self.usual_checks.get(&order.host).copied().unwrap_or(0) as usize;
        spacing_to_fit(
            usual_checks / order.region_count.max(1),
            TimeDelta::from_mins(1).as_millis(),
        )
    }

    /// Returns `true` if the order confirms an outage of a service that its checks can't reach, and
    /// so can't overload. This lets one alert cover all monitors of a dead host.
    fn is_exempt(&self, order: &HeldOrder) -> bool {
        matches!(
            order.priority,
            Priority::Dependency | Priority::Confirmation | Priority::HostOutage
        ) && order.round.as_ref().is_some_and(|round| self.endpoints.is_unreachable(round))
    }
}
