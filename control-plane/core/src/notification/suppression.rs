//! Silences and maintenance windows, which temporarily suppress notifications.
//!
//! Checks and incidents carry on as normal. When the suppression ends, users are notified of
//! anything that is still failing. Users who were notified of an incident are always notified of
//! its resolution too.

use super::labels::{self, ANY, Labels};
use super::limits::{SUPPRESSION_LONGEST_MS, SUPPRESSION_MONITORS, SUPPRESSION_TEXT_CHARS};
use super::route::{Facts, repeated};
use crate::ids::{IncidentId, SuppressionId};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// Selects the monitors to suppress. At least one field must be set, and both must match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Matchers {
    /// All of these labels must match exactly. The value `*` matches any value.
    pub labels: Labels,
    /// Names of the monitors to match, or `*` for all monitors. If empty, only `labels` is used.
    pub monitors: Vec<String>,
}

impl Matchers {
    /// Returns `true` if notifications about `incident` should be suppressed. Entries in `monitors`
    /// never match an agent or region with the same name.
    pub fn take(&self, facts: &Facts) -> bool {
        (facts.subject == SubjectKind::Monitor || self.monitors.is_empty())
            && self.take_monitor(&facts.name, &facts.labels)
    }

    /// Returns `true` if notifications about the monitor with this name and these labels should be
    /// suppressed.
    pub fn take_monitor(&self, name: &str, labels: &Labels) -> bool {
        let is_named = |one: &String| one == ANY || one == name;
        !self.is_empty()
            && (self.monitors.is_empty() || self.monitors.iter().any(is_named))
            && labels::has_labels(labels, &self.labels)
    }

    /// Returns `true` if neither field is set, in which case nothing matches.
    pub fn is_empty(&self) -> bool {
        self.labels.is_empty() && self.monitors.is_empty()
    }

    fn check(&self, problems: &mut Vec<FieldProblem>) {
        problems.extend(labels::check(&self.labels, "matchers.labels"));
        if self.monitors.len() > SUPPRESSION_MONITORS {
            let rule = format!("must be at most {SUPPRESSION_MONITORS} monitors");
            problems.push(FieldProblem::new("matchers.monitors", rule));
            return;
        }

        for (index, name) in self.monitors.iter().enumerate() {
            if name != ANY && !is_slug(name) {
                let field = format!("matchers.monitors[{index}]");
                problems.push(FieldProblem::new(field, "must be a monitor's name or `*`"));
            }
        }
        repeated(&self.monitors, "matchers.monitors", problems);
    }
}

/// A silence or a maintenance window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Suppression {
    pub id: SuppressionId,
    pub kind: SuppressionKind,
    /// The silence's comment, or the maintenance window's name.
    pub text: String,
    pub matchers: Matchers,
    /// An incident to suppress regardless of `matchers` or its subject, together with any group
    /// that it leads.
    pub incident_id: Option<IncidentId>,
    pub starts_at: Timestamp,
    /// When the suppression ends (exclusive).
    pub ends_at: Timestamp,
}

impl Suppression {
    /// Validates the suppression as of `now`, and returns all errors.
    pub fn check(&self, now: Timestamp) -> Vec<FieldProblem> {
        let field = match self.kind {
            SuppressionKind::Silence => "comment",
            SuppressionKind::Maintenance => "name",
        };

        let mut problems: Vec<FieldProblem> =
            line_problem(field, &self.text, SUPPRESSION_TEXT_CHARS).into_iter().collect();
        self.matchers.check(&mut problems);
        if self.matchers.is_empty() && self.incident_id.is_none() {
            let rule = "must name a label or a monitor; the monitor `*` is every monitor";
            problems.push(FieldProblem::new("matchers", rule));
        }
        check_times(self.starts_at, self.ends_at, now, &mut problems);
        problems
    }
}

fn check_times(
    starts_at: Timestamp,
    ends_at: Timestamp,
    now: Timestamp,
    problems: &mut Vec<FieldProblem>,
) {
    let rule = if ends_at <= starts_at {
        "must be after starts_at".to_owned()
    } else if ends_at <= now {
        "must be in the future".to_owned()
    } else if ends_at.saturating_since(starts_at) > SUPPRESSION_LONGEST_MS {
        format!(
            "must be within {} days of starts_at",
            SUPPRESSION_LONGEST_MS / TimeDelta::from_days(1)
        )
    } else {
        return;
    };
    problems.push(FieldProblem::new("ends_at", rule));
}

/// Returns an error if `text` is blank, spans several lines or is longer than `max_chars`.
pub fn line_problem(field: &str, text: &str, most: usize) -> Option<FieldProblem> {
    let fits = (1..=most).contains(&text.chars().count())
        && !text.chars().any(char::is_control)
        && !text.trim().is_empty();
    (!fits).then(|| {
        let rule = format!("must be 1 to {most} characters of one line");
        FieldProblem::new(field, rule)
    })
}

/// Whether a suppression is a silence or a maintenance window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SuppressionKind {
    Silence,
    Maintenance,
}
words!(SuppressionKind, "kind of hold", Silence = "silence", Maintenance = "maintenance");

/// A suppression that currently applies to an incident.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ActiveSuppression {
    /// When the suppression ends and the notification should be reconsidered.
    pub until: Timestamp,
    pub kind: SuppressionKind,
    pub id: SuppressionId,
    /// The maintenance window's name, or the silence's comment.
    pub name: String,
}

/// Returns the suppression that applies to `incident` at `now`. If several apply, returns the one
/// that ends last.
pub fn matching_suppression(
    suppressions: &[Suppression],
    facts: &Facts,
    now: Timestamp,
) -> Option<ActiveSuppression> {
    incident_suppression(suppressions, facts, &[], now)
}

/// Like `matching_suppression`, but also considers suppressions that target a specific incident.
/// `ids` contains the IDs of the incident and its group's lead.
pub fn incident_suppression(
    suppressions: &[Suppression],
    facts: &Facts,
    ids: &[IncidentId],
    now: Timestamp,
) -> Option<ActiveSuppression> {
    let active = suppressions.iter().filter(|one| one.starts_at <= now && now < one.ends_at);
    let matching = active.filter(|one| {
        one.incident_id.is_some_and(|id| ids.contains(&id)) || one.matchers.take(facts)
    });

    // `max` compares every field, so the result doesn't depend on the order of `suppressions`.
    matching
        .map(|one| ActiveSuppression {
            until: one.ends_at,
            kind: one.kind,
            id: one.id,
            name: one.text.clone(),
        })
        .max()
}
