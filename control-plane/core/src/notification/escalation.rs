//! Escalation and reminder settings for unacknowledged incidents. They are applied in
//! `paging/alerts/`.

use super::limits::{MAX_ESCALATION_STEPS, MAX_FOLLOW_UP_DELAY, MIN_REMINDER_INTERVAL};
use super::route::validate_channel_names;
use crate::time::TimeDelta;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// Notifies additional channels if an incident has not been acknowledged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct EscalationStep {
    /// How long to wait before this step, measured from the first notification rather than the
    /// previous step. At most `7d`.
    pub after: Span,
    /// Names of the channels to notify.
    #[serde(deserialize_with = "slugs")]
    pub channels: Vec<String>,
}

impl EscalationStep {
    /// Returns the delay between the first notification and this step.
    pub fn after(&self) -> TimeDelta {
        TimeDelta::from_std(self.after.0)
    }
}

/// Validates a route's escalation steps and returns all errors.
pub(super) fn validate(steps: &[EscalationStep]) -> Vec<FieldProblem> {
    if steps.len() > MAX_ESCALATION_STEPS {
        return vec![FieldProblem::new(
            "escalate",
            format!("must have at most {MAX_ESCALATION_STEPS} steps"),
        )];
    }

    let mut problems = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let error = if step.after.0.is_zero() || step.after > MAX_FOLLOW_UP_DELAY {
            Some(format!("must be more than 0s and at most 7d, not {}", step.after))
        } else {
            let is_out_of_order = steps[..index].iter().any(|earlier| earlier.after >= step.after);
            is_out_of_order.then(|| {
                format!(
                    "must be later than the previous step, not {}, because delays are measured \
                     from the first alert",
                    step.after
                )
            })
        };
        problems.extend(
            error.map(|message| FieldProblem::new(format!("escalate[{index}].after"), message)),
        );
        problems
            .extend(validate_channel_names(&step.channels, &format!("escalate[{index}].channels")));
    }
    problems
}

/// Validates a channel's `remind_every` interval.
pub fn validate_reminder_interval(interval: Span) -> Option<FieldProblem> {
    let is_in_range = (MIN_REMINDER_INTERVAL..=MAX_FOLLOW_UP_DELAY).contains(&interval);
    (!is_in_range).then(|| {
        FieldProblem::new(
            "remind_every",
            format!("must be between 1m and 7d, or null for no reminders, not {interval}"),
        )
    })
}
