//! Incidents for channels that fail to deliver notifications. They are reported through other
//! channels.

use super::{Closing, Condition, Details, Failure, Open};
use crate::notification::clean;
use crate::recovery::{Ending, Observation, Proof};
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;

/// The cause recorded for channel incidents.
pub const CAUSE: &str = "channel_fails";
/// How long a channel must fail before it is reported, since its receiver may just be restarting.
pub const FAILS_MS: TimeDelta = TimeDelta::from_mins(5);

/// Returns the condition for a failing channel, given the last `error` from its receiver.
pub fn failing(name: &str, since: Timestamp, why: &str, now: Timestamp) -> Condition {
    let (name, why, lasted) = (clean(name), clean(why), elapsed(now.saturating_since(since)));
    let summary = format!("the channel {name} has accepted no notification for {lasted}: {why}");
    let reason = "other channels are notified, because this one fails";
    let details = Details { delivery_error: Some(why), ..Details::default() };
    Failure { details, ..Failure::warning(CAUSE, summary, since, reason) }.into()
}

/// Returns the condition for a channel that is no longer marked as failing. `accepted_at` is the
/// time of its latest successful delivery.
pub fn cleared(
    open: &Open,
    name: &str,
    accepted_at: Option<Timestamp>,
    now: Timestamp,
) -> Condition {
    let Some(proof) = Proof::from_observation(
        accepted_at.map(Observation::AcceptedDelivery),
        open.started_at,
        now,
    ) else {
        return unwatched(name, Ending::Changed);
    };
    let summary = format!("the channel {} no longer fails", clean(name));
    Closing::new(summary, "its receiver accepted a notification").if_proven(Some(proof))
}

/// Returns the condition for a failing channel that was deleted, disabled or edited.
pub fn unwatched(name: &str, ending: Ending) -> Condition {
    let summary = format!("the channel {} was {ending} while it failed", clean(name));
    Closing::new(summary, "it has accepted no notification since").because(ending)
}
