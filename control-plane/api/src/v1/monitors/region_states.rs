//! API representation of a monitor's state in each region.

use super::egress::blocked_destination;
use crate::Timestamp as ApiTimestamp;
use crate::from_stored::FromStored;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::CrossCheck;
use hyperverge_control_store::damage;
use hyperverge_control_store::states::{MonitorOverview, RegionItem};
use hyperverge_protocol::outcome::{Details, Phases};
use hyperverge_protocol::wire;
use std::time::Duration;

impl FromStored<MonitorOverview> for types::MonitorRegions {
    fn from_stored(regions: MonitorOverview) -> Self {
        Self {
            verdict: regions.verdict.into(),
            scope: regions.scope.map(Into::into),
            failing_unconfirmed: regions.is_failing_unconfirmed(),
            since: ApiTimestamp::from(regions.since),
            items: regions.items.into_iter().map(types::RegionState::from_stored).collect(),
        }
    }
}

impl FromStored<RegionItem> for types::RegionState {
    fn from_stored(item: RegionItem) -> Self {
        Self {
            region: item.region,
            state: item.state.into(),
            failing_unconfirmed: item.cross_check == Some(CrossCheck::Failed),
            awaiting_check: item.cross_check == Some(CrossCheck::Pending),
            since: item.since.map(ApiTimestamp::from),
            last_result_at: item.last_result_at.map(ApiTimestamp::from),
            blocked_destination: blocked_destination(
                item.reason.as_deref(),
                item.message.as_deref(),
                item.failure.as_deref(),
            ),
            reason: item.reason,
            message: item.message,
            no_vote: item.quorum_exclusion.map(|reason| reason.description().to_owned()),
            duration: item.phases.map(|phases| to_millis(phases.total())),
            phases: item.phases.map(phases_in_millis),
            details: item.details.as_deref().and_then(decode_details),
        }
    }
}

pub(super) fn phases_in_millis(phases: Phases) -> types::Phases {
    types::Phases {
        resolve: phases.resolve.map(to_millis),
        connect: phases.connect.map(to_millis),
        tls: phases.tls.map(to_millis),
        processing: phases.processing.map(to_millis),
        transfer: phases.transfer.map(to_millis),
    }
}

/// Decodes stored check details, returning `None` if this version doesn't understand them.
pub(super) fn decode_details(bytes: &[u8]) -> Option<types::Embedded<Details>> {
    let mut details = damage::decode::<wire::Details>("details", bytes)?;

    // The response's `details` field excludes failure details, so return `None` if nothing else was
    // recorded.
    let failure_json = std::mem::take(&mut details.failure_json);
    if !failure_json.is_empty() && details == wire::Details::default() {
        return None;
    }
    Some(Details::from_wire(&details).into())
}

fn to_millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}
