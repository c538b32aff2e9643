//! API representation of a monitor's state in each region.

use super::egress::blocked_destination;
use crate::Timestamp as ApiTimestamp;
use crate::from_stored::FromStored;
use hyperverge_api_types as types;
use hyperverge_control_store::states::{MonitorRegions, RegionItem};
use hyperverge_protocol::outcome::{Details, Phases};
use hyperverge_protocol::wire;
use prost::Message;
use std::time::Duration;

impl FromStored<MonitorRegions> for types::MonitorRegions {
    fn from_stored(seen: MonitorRegions) -> Self {
        Self {
            verdict: seen.verdict.into(),
            scope: seen.scope.map(Into::into),
            since: ApiTimestamp::from(seen.since),
            items: seen.items.into_iter().map(types::RegionState::from_stored).collect(),
        }
    }
}

impl FromStored<RegionItem> for types::RegionState {
    fn from_stored(item: RegionItem) -> Self {
        Self {
            region: item.region,
            state: item.state.into(),
            since: item.since.map(ApiTimestamp::from),
            last_result_at: item.last_result_at.map(ApiTimestamp::from),
            blocked_destination: blocked_destination(
                item.reason.as_deref(),
                item.message.as_deref(),
                item.failure.as_deref(),
            ),
            reason: item.reason,
            message: item.message,
            no_vote: item.no_vote_reason.map(|why| why.description().to_owned()),
            duration: item.phases.map(|phases| millis(phases.total())),
            phases: item.phases.map(phases),
            details: item.details.as_deref().and_then(read_details),
        }
    }
}

pub(super) fn phases(phases: Phases) -> types::Phases {
    types::Phases {
        resolve: phases.resolve.map(millis),
        connect: phases.connect.map(millis),
        tls: phases.tls.map(millis),
        processing: phases.processing.map(millis),
        transfer: phases.transfer.map(millis),
    }
}

/// Decodes stored check details, returning `None` if this version doesn't understand them.
pub(super) fn read_details(stored: &[u8]) -> Option<types::Embedded<Details>> {
    let mut details = wire::Details::decode(stored).ok()?;

    // Failure details aren't part of this field, so it is null if nothing else was recorded.
    let failure_json = std::mem::take(&mut details.failure_json);
    if !failure_json.is_empty() && details == wire::Details::default() {
        return None;
    }
    Some(Details::from_wire(&details).into())
}

fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}
