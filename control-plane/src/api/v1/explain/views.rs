//! The parts that both explanations have: states of regions, checks and notifications.

use crate::api::Timestamp;
use crate::api::v1::monitors::outcome_word;
use crate::store::channels::Channel;
use crate::store::history::{Check, IncidentDelivery, StoredIntent};
use hyperverge_control_core::correlation::Evaluation;
use hyperverge_control_core::explain::{Vote, votes};
use serde::Serialize;
use uuid::Uuid;

/// The state of the regions, and the verdict that follows from it.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = VoteCount)]
pub(super) struct EvaluationView {
    verdict: &'static str,
    /// `local`, `regional` or `global`. Null if no region fails.
    scope: Option<&'static str>,
    /// When the region that decided the verdict got its state. Null if that was before the stored
    /// results.
    since: Option<Timestamp>,
    /// The number of regions, including those without data.
    seats: u32,
    /// The quorum: how many regions must be down, so that the monitor is down.
    needed: u32,
    down: u32,
    degraded: u32,
    up: u32,
    /// The number of regions without data.
    silent: u32,
    /// The same in words.
    arithmetic: String,
    votes: Vec<VoteView>,
}

/// The state of one region.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Vote)]
pub(super) struct VoteView {
    region: String,
    /// `up`, `degraded`, `down` or `unknown`.
    state: &'static str,
    since: Option<Timestamp>,
    reason: Option<String>,
    message: Option<String>,
    /// Whether the region has data. Regions without data count for the quorum too.
    cast: bool,
    /// What the region sees, or why it has no data.
    why: String,
}

/// A check.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedCheck)]
pub(super) struct CheckView {
    region: String,
    agent_id: String,
    revision: i64,
    slot: i64,
    /// Above 0 for a confirmation check.
    burst_index: i64,
    due_at: Timestamp,
    started_at: Timestamp,
    ended_at: Timestamp,
    /// When the result was stored. Results that arrive too late change no decision.
    received_at: Timestamp,
    outcome: &'static str,
    reason: Option<String>,
    message: Option<String>,
}

/// A planned notification.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedIntent)]
pub(super) struct IntentView {
    /// The number of the event in the timeline.
    event: i64,
    /// `opened`, `widened` or `resolved`.
    kind: String,
    /// Whether it has low priority: no monitor is down by its quorum. It goes to the monitor's
    /// channels too if the monitor is degraded or has too little data.
    quiet: bool,
    due_at: Timestamp,
    /// The last reason why it was suppressed or had to wait, in words.
    held: Option<String>,
    /// When it was sent or dropped. Null while it waits.
    settled_at: Option<Timestamp>,
    /// What happened to it, in words.
    outcome: Option<String>,
}

/// A notification to one recipient.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = ExplainedDelivery)]
pub(super) struct DeliveryView {
    id: Uuid,
    /// The lead incident of the group, if the notification covers the group. Null if it is the
    /// incident's own.
    through: Option<Uuid>,
    /// The number of the event in the timeline of that incident.
    event: i64,
    kind: &'static str,
    /// Whether it has low priority: no monitor was down by its quorum.
    quiet: bool,
    channel_id: Uuid,
    /// The name of the channel. Null if the channel is deleted.
    channel: Option<String>,
    /// The address of the recipient. Empty for channels with a single recipient.
    recipient: String,
    /// `pending`, `delivered`, `dead` (not delivered), `discarded`, or `superseded` (a later
    /// notification covers it).
    state: String,
    attempts: u32,
    last_error: Option<String>,
    /// Whether an attempt was sent and not answered, so that it may have arrived.
    may_have_arrived: bool,
    created_at: Timestamp,
    settled_at: Option<Timestamp>,
}

impl From<&Evaluation> for EvaluationView {
    fn from(evaluation: &Evaluation) -> Self {
        Self {
            verdict: evaluation.verdict.as_str(),
            scope: evaluation.scope.map(|scope| scope.as_str()),
            since: evaluation.since.map(Timestamp),
            seats: evaluation.seats,
            needed: evaluation.needed,
            down: evaluation.down,
            degraded: evaluation.degraded,
            up: evaluation.up,
            silent: evaluation.silent,
            arithmetic: evaluation.arithmetic(),
            votes: votes(&evaluation.regions).into_iter().map(VoteView::from).collect(),
        }
    }
}

impl From<Vote> for VoteView {
    fn from(vote: Vote) -> Self {
        Self {
            region: vote.region,
            state: vote.state.as_str(),
            since: vote.since.map(Timestamp),
            reason: vote.reason,
            message: vote.message,
            cast: vote.cast,
            why: vote.why,
        }
    }
}

impl From<Check> for CheckView {
    fn from(check: Check) -> Self {
        Self {
            region: check.region,
            agent_id: check.agent_id,
            revision: check.revision,
            slot: check.slot,
            burst_index: check.burst_index,
            due_at: Timestamp(check.due_us / 1_000),
            started_at: Timestamp(check.started_us / 1_000),
            ended_at: Timestamp(check.ended_us / 1_000),
            received_at: Timestamp(check.received_at),
            outcome: outcome_word(check.outcome),
            reason: check.reason,
            message: check.message,
        }
    }
}

impl From<StoredIntent> for IntentView {
    fn from(intent: StoredIntent) -> Self {
        Self {
            event: intent.event_number,
            kind: intent.kind,
            quiet: intent.quiet,
            due_at: Timestamp(intent.due_at),
            held: intent.suppression_reason,
            settled_at: intent.settled_at.map(Timestamp),
            outcome: intent.outcome,
        }
    }
}

impl DeliveryView {
    pub(super) fn new(telling: IncidentDelivery, channels: &[Channel]) -> Self {
        let IncidentDelivery { delivery, through, quiet, .. } = telling;
        let channel = channels.iter().find(|channel| channel.id == delivery.channel_id);
        Self {
            id: delivery.id,
            through,
            event: delivery.notice.event_number,
            kind: delivery.notice.kind.as_str(),
            quiet,
            channel_id: delivery.channel_id,
            channel: channel.map(|channel| channel.name.clone()),
            recipient: delivery.recipient,
            state: delivery.state.to_string(),
            attempts: delivery.attempts,
            last_error: delivery.last_error,
            may_have_arrived: delivery.outcome_unknown,
            created_at: Timestamp(delivery.created_at),
            settled_at: delivery.settled_at.map(Timestamp),
        }
    }
}
