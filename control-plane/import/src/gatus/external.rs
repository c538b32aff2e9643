//! Converts a Gatus external (push-based) endpoint to a heartbeat monitor.

use super::endpoint::group_label;
use crate::draft::{Draft, DurationValue};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::Kind;
use serde::Deserialize;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct ExternalEndpoint {
    name: String,
    group: Option<String>,
    enabled: Option<bool>,
    heartbeat: Heartbeat,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Heartbeat {
    interval: Option<DurationValue>,
}

pub(super) fn convert(external: ExternalEndpoint) -> Draft {
    let mut draft = Draft::new(Kind::Heartbeat, &external.name);
    draft.has_variables = true;
    draft.spec.enabled = external.enabled.unwrap_or(true);
    draft.spec.labels.extend(group_label(external.group));
    // Default to the maximum interval, because Gatus never reports a missed ping if no interval is
    // set.
    draft.spec.interval = Span(Kind::Heartbeat.longest_interval());
    draft.set_interval_and_timeout(external.heartbeat.interval, None);
    draft.note_new_ping_url();
    draft
}
