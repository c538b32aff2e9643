//! Escalation and reminder settings for unacknowledged incidents. They are applied in
//! `paging/alerts/`.

use super::limits::{ESCALATION_STEPS, FOLLOW_UP_LONGEST, REMINDER_SHORTEST};
use super::route::check_channels;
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
    pub fn after_ms(&self) -> TimeDelta {
        TimeDelta::from_std(self.after.0)
    }
}

/// Validates a route's escalation steps and returns all errors.
pub(super) fn check(steps: &[EscalationStep]) -> Vec<FieldProblem> {
    if steps.len() > ESCALATION_STEPS {
        return vec![FieldProblem::new(
            "escalate",
            format!("must be at most {ESCALATION_STEPS} steps"),
        )];
    }

    let mut problems = Vec::new();
    for (index, step) in steps.iter().enumerate() {
        let rule = if step.after.0.is_zero() || step.after > FOLLOW_UP_LONGEST {
            Some("must be more than 0s and at most 7d")
        } else {
            let is_early = steps[..index].iter().any(|before| before.after >= step.after);
            is_early.then_some(
                "must be later than the steps before: each counts from the first notification",
            )
        };
        problems
            .extend(rule.map(|rule| FieldProblem::new(format!("escalate[{index}].after"), rule)));
        problems.extend(check_channels(&step.channels, &format!("escalate[{index}].channels")));
    }
    problems
}

/// Validates a channel's `remind_every` interval.
pub fn check_reminder(every: Span) -> Option<FieldProblem> {
    let fits = (REMINDER_SHORTEST..=FOLLOW_UP_LONGEST).contains(&every);
    (!fits).then(|| FieldProblem::new("remind_every", "must be 1m to 7d, or null for no reminders"))
}
