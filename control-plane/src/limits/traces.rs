//! Limits of route traces. Times without a type are ms.

use std::time::Duration;

/// How often the scheduler looks for regions that cannot connect, and for orders to sign.
pub const TRACE_POLL: Duration = Duration::from_millis(250);
/// Failing monitors that one round reads.
pub const TRACE_FAILING: i64 = 20_000;
/// Those of them whose traces one round plans.
pub const TRACE_MONITORS: usize = 200;
/// How often a monitor that still fails is examined for a new address.
pub const TRACE_REVIEW_MS: i64 = 60_000;
/// How long a finished trace also serves other incidents of its address.
pub const TRACE_SHARED_MS: i64 = 10_000;
/// How long the trace of an incident waits for its turn.
pub const TRACE_QUEUE_MS: i64 = 120_000;
/// How long an agent has for a signed order, and how long a person waits.
pub const TRACE_ORDER_MS: i64 = 8_000;
/// Open orders of one agent for incidents. More would exhaust the answers of its first router.
pub const AGENT_INCIDENT_TRACES: i64 = 2;
/// Open orders of one agent, with those of people.
pub const AGENT_TRACES: i64 = 6;
/// How often the people of an organisation may ask for traces in a minute.
pub const TRACES_A_MINUTE: i64 = 20;
