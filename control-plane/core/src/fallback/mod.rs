//! Plans fallback alerts, which agents send while the control plane is down.
//!
//! Each agent in a channel's fallback regions gets a signed plan, with request templates and the
//! monitors to report. Plans are separate from assignments, so that a new silence doesn't resend
//! every monitor, and an older replica doesn't remove the plan during a rolling upgrade.

mod monitors;
mod templates;

pub use monitors::{MonitorRules, global_maintenance};
pub use templates::{ChannelTemplates, TestRequest};

use crate::notification::ChannelKind;
use crate::time::TimeDelta;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// Maximum number of fallback channels in an organisation.
pub const MAX_CHANNELS: usize = 10;
/// Maximum number of monitors in one agent's plan, which must fit into a frame.
pub const MAX_MONITORS: i64 = 40_000;
/// How long agents have to send a test message and report the result.
pub const TEST_TIMEOUT: TimeDelta = TimeDelta::from_secs(20);
/// How far ahead a plan lists suppressions. This exceeds the lifetime of assignments.
pub const SUPPRESSION_HORIZON: TimeDelta = TimeDelta::from_hours(26);

const MAX_REGIONS: usize = 3;
const MIN_DELAY: Span = Span::from_secs(30);
const MAX_DELAY: Span = Span::from_secs(12 * 3_600);

/// Lets agents alert a channel directly while the control plane is down.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FallbackSettings {
    /// Up to three regions, whose agents receive the channel's credentials. An empty list turns
    /// fallback alerts off.
    #[serde(deserialize_with = "slugs")]
    pub regions: Vec<String>,
    /// How long the control plane must be down before agents alert, from 30s to 12h. Defaults to 3m.
    #[serde(default = "default_delay")]
    pub after: Span,
    /// Whether to report all monitors, rather than only those routed to this channel.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_monitors: bool,
}

fn default_delay() -> Span {
    Span::from_secs(180)
}

impl FallbackSettings {
    /// Validates the settings for a channel of this `kind`, and returns all errors.
    pub fn validate(&self, kind: ChannelKind, known_regions: &[String]) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        if matches!(kind, ChannelKind::Email | ChannelKind::Alertmanager) {
            let message = format!(
                "is not supported for {kind} channels; use a channel such as ntfy, Slack, \
                 PagerDuty or a webhook instead"
            );
            problems.push(FieldProblem::new("fallback", message));
        }
        problems.extend(FieldProblem::out_of_range(
            "fallback.after",
            self.after,
            MIN_DELAY..=MAX_DELAY,
        ));
        if self.regions.len() > MAX_REGIONS {
            problems.push(FieldProblem::new(
                "fallback.regions",
                format!("must list at most {MAX_REGIONS} regions"),
            ));
            return problems;
        }

        for (index, region) in self.regions.iter().enumerate() {
            let field = format!("fallback.regions[{index}]");
            if !known_regions.contains(region) {
                problems.push(FieldProblem::new(field, "must be the name of an existing region"));
            } else if self.regions[..index].contains(region) {
                problems.push(FieldProblem::new(field, "is a duplicate"));
            }
        }
        problems
    }
}
