//! API representations of region states, checks and notifications, shared by the incident and
//! monitor explanations.

use crate::Timestamp as ApiTimestamp;
use crate::from_stored::FromStored;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::Evaluation;
use hyperverge_control_core::explain::{Vote, explain_votes};
use hyperverge_control_core::ids::IncidentId;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::history::{self, Check, IncidentDelivery, StoredNotificationRequest};

pub(super) fn vote_count(evaluation: &Evaluation) -> types::VoteCount {
    types::VoteCount {
        verdict: evaluation.verdict.into(),
        scope: evaluation.scope.map(Into::into),
        since: evaluation.since.map(ApiTimestamp::from),
        seats: evaluation.voting_regions,
        needed: evaluation.quorum,
        down: evaluation.down,
        degraded: evaluation.degraded,
        up: evaluation.up,
        silent: evaluation.no_data,
        arithmetic: evaluation.describe_votes(),
        votes: explain_votes(evaluation).into_iter().map(vote_response).collect(),
    }
}

fn vote_response(vote: Vote) -> types::Vote {
    types::Vote {
        region: vote.region,
        state: vote.state.into(),
        since: vote.since.map(ApiTimestamp::from),
        reason: vote.reason,
        message: vote.message,
        cast: vote.has_data,
        why: vote.explanation,
    }
}

impl FromStored<Check> for types::ExplainedCheck {
    fn from_stored(check: Check) -> Self {
        Self {
            region: check.region,
            agent_id: check.agent_id,
            revision: check.revision,
            slot: check.slot,
            burst_index: check.confirmation_index,
            due_at: ApiTimestamp::from(check.due_at.to_millis()),
            started_at: ApiTimestamp::from(check.started_at.to_millis()),
            ended_at: ApiTimestamp::from(check.ended_at.to_millis()),
            received_at: ApiTimestamp::from(check.received_at),
            outcome: history::decode_outcome(check.outcome).into(),
            reason: check.reason,
            message: check.message,
        }
    }
}

impl FromStored<StoredNotificationRequest> for types::PlannedNotification {
    fn from_stored(intent: StoredNotificationRequest) -> Self {
        Self {
            event: intent.event_number,
            kind: intent.kind,
            quiet: intent.quiet,
            due_at: ApiTimestamp::from(intent.due_at),
            held: intent.suppression_reason,
            settled_at: intent.settled_at.map(ApiTimestamp::from),
            outcome: intent.outcome,
        }
    }
}

pub(super) fn delivery_response(
    entry: IncidentDelivery,
    channels: &[Channel],
) -> types::ExplainedDelivery {
    let IncidentDelivery { delivery, primary_incident_id, is_low_priority, .. } = entry;
    let channel = channels.iter().find(|channel| channel.id == delivery.channel_id);
    types::ExplainedDelivery {
        id: delivery.id.as_uuid(),
        through: primary_incident_id.map(IncidentId::as_uuid),
        event: delivery.notice.event_number,
        kind: delivery.notice.kind.as_str().to_owned(),
        quiet: is_low_priority,
        channel_id: delivery.channel_id.as_uuid(),
        channel: channel.map(|channel| channel.name.clone()),
        recipient: delivery.recipient,
        state: delivery.state.to_string(),
        attempts: delivery.attempts,
        last_error: delivery.last_error,
        may_have_arrived: delivery.outcome_unknown,
        created_at: ApiTimestamp::from(delivery.created_at),
        settled_at: delivery.settled_at.map(ApiTimestamp::from),
    }
}
