//! API representations of confirmation checks, covering each region's result and the reasons for
//! skipped checks.

use crate::Timestamp as ApiTimestamp;
use crate::from_stored::FromStored;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::Trigger;
use hyperverge_control_core::correlation::confirmation::describe_skip_reason;
use hyperverge_control_store::confirmations::{
    ConfirmationRound, RegionConfirmation, SkippedRound,
};

impl FromStored<ConfirmationRound> for types::ConfirmationRound {
    fn from_stored(round: ConfirmationRound) -> Self {
        let trigger = Trigger::from_origin(&round.agent_id);
        Self {
            id: round.id.as_uuid(),
            region: round.region,
            is_recheck: trigger.is_some(),
            trigger: trigger.map(|trigger| trigger.as_str().to_owned()),
            asked_at: ApiTimestamp::from(round.asked_at),
            expires_at: ApiTimestamp::from(round.expires_at),
            settled_at: round.settled_at.map(ApiTimestamp::from),
            outcome: round.outcome,
            failures: round.failures,
            orders: round.orders.into_iter().map(types::RegionConfirmation::from_stored).collect(),
        }
    }
}

impl FromStored<RegionConfirmation> for types::RegionConfirmation {
    fn from_stored(request: RegionConfirmation) -> Self {
        Self {
            region: request.region,
            agent_id: request.agent_id,
            sent_at: request.sent_at.map(ApiTimestamp::from),
            answered_at: request.answered_at.map(ApiTimestamp::from),
            failures: request.failures,
            successes: request.successes,
        }
    }
}

impl FromStored<SkippedRound> for types::SkippedConfirmation {
    fn from_stored(skipped_confirmation: SkippedRound) -> Self {
        let explanation = describe_skip_reason(&skipped_confirmation.reason);
        Self {
            at: ApiTimestamp::from(skipped_confirmation.skipped_at),
            region: skipped_confirmation.region,
            reason: skipped_confirmation.reason,
            why: explanation,
        }
    }
}
