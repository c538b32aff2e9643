//! Backtests, which run stored results through another policy.

use crate::{Embedded, Timestamp, Word};
use hyperverge_control_core::backtest::Difference;
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_protocol::monitor::Policy;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use uuid::Uuid;

/// A proposed policy, and the results to test it with.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewBacktest {
    /// The monitor's id or name.
    pub monitor: String,
    /// The start of the results. The default is a day before `to`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Timestamp>,
    /// The end of the results, at most 31 days after `from`. The default is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Timestamp>,
    /// The changes to the monitor's `policy`, such as `{"fail_after": 3}`. Other fields keep their
    /// values.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub policy: Map<String, Value>,
    /// The regions that count. The default is those of the monitor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub regions: Option<Vec<String>>,
}

/// The outages and notifications of a proposed policy, compared with the real ones.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Backtest {
    pub monitor: BacktestMonitor,
    pub from: Timestamp,
    pub to: Timestamp,
    /// The result in one sentence.
    pub summary: String,
    /// The outages with the proposed policy.
    pub proposed: PolicyOutages,
    /// The outages with the present policy, from the same results.
    pub present: PolicyOutages,
    /// The real incidents, with the notifications that were sent.
    pub sent: RealOutages,
    /// Compares the proposed policy with the notifications that were sent.
    pub against_sent: BacktestComparison,
    /// Compares the proposed policy with the present one, for the same results.
    pub against_present: BacktestComparison,
    pub read: BacktestInput,
    /// What the backtest cannot know, in sentences.
    pub unknown: Vec<String>,
}

/// The tested monitor.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BacktestMonitor {
    pub id: Uuid,
    pub name: String,
}

/// The outages with one policy.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = BacktestLine))]
pub struct PolicyOutages {
    #[cfg_attr(feature = "openapi", schema(value_type = Policy))]
    pub policy: Embedded<Policy>,
    pub regions: Vec<String>,
    /// The number of outages with a notification.
    pub paged: usize,
    pub outages: Vec<Outage>,
}

/// The real incidents.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = SentLine))]
pub struct RealOutages {
    /// The number of incidents with a notification.
    pub paged: usize,
    pub outages: Vec<Outage>,
}

/// An incident, or an outage that a policy would have found.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Outage {
    pub opened_at: Timestamp,
    /// Null while it lasts.
    pub resolved_at: Option<Timestamp>,
    /// The start of the first failed check in the failing regions.
    pub first_failed_at: Timestamp,
    /// The worst verdict.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: Word<Scope>,
    pub cause: Option<String>,
    /// All regions that failed during the outage.
    pub regions: Vec<String>,
    pub summary: String,
    pub pages: Vec<OutageNotification>,
    pub acknowledged: bool,
}

/// A notification.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = BacktestPage))]
pub struct OutageNotification {
    pub at: Timestamp,
    /// `opened`, `widened` or `resolved`.
    pub kind: String,
    /// Whether one notification covers beginning and end, because the outage ended before it was
    /// sent.
    pub opening_included: bool,
    #[cfg_attr(feature = "openapi", schema(value_type = Scope))]
    pub scope: Word<Scope>,
    /// The regions that failed at that time.
    pub regions: Vec<String>,
}

/// Compares the notifications of the proposed policy with others.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BacktestComparison {
    /// Notifications that both send.
    pub same: usize,
    /// Notifications that the proposed policy does not send, and that nobody needs.
    pub saved: usize,
    /// Notifications that only the proposed policy sends.
    pub new: usize,
    /// Notifications that the proposed policy does not send, although every region with data failed
    /// or somebody acknowledged the incident.
    pub missed: usize,
    pub items: Vec<BacktestDifference>,
}

/// One notification of either side, or of both.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BacktestDifference {
    /// `same`, `saved`, `new` or `missed`.
    #[cfg_attr(feature = "openapi", schema(value_type = Difference))]
    pub difference: Word<Difference>,
    /// Its position in `proposed.outages`, from 0.
    pub proposed: Option<usize>,
    /// Its position in the other `outages`, from 0.
    pub other: Option<usize>,
    /// The start of the first failed check.
    pub first_failed_at: Timestamp,
    /// Time from there to the notification with the proposed policy, in milliseconds.
    pub proposed_delay_ms: Option<i64>,
    /// Time from there to the other notification, in milliseconds.
    pub other_delay_ms: Option<i64>,
    pub why: String,
}

/// The data that the backtest read.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = BacktestRead))]
pub struct BacktestInput {
    /// The number of results, including confirmation checks.
    pub results: u64,
    /// The number of confirmation checks.
    pub bursts: u64,
    /// The number of time ranges without the planned checks.
    pub missed_ranges: u64,
    /// The number of ignored results, whose time is not known.
    pub undated: u64,
}
