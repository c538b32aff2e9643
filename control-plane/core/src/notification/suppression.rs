//! Silences and maintenance windows, which temporarily suppress notifications.
//!
//! Checks and incidents carry on as normal. When the suppression ends, users are notified of
//! anything that is still failing. Users who were notified of an incident are always notified of
//! its resolution too.

use super::Selector;
use super::labels::{self, ANY, Labels};
use super::limits::{
    MAX_SUPPRESSION_DURATION, MAX_SUPPRESSION_MONITORS, MAX_SUPPRESSION_TEXT_CHARS,
};
use super::route::{IncidentAttributes, report_duplicates};
use crate::ids::{IncidentId, SuppressionId};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use hyperverge_protocol::names::is_slug;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// Selects the monitors to suppress. At least one field must be set, and all must match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Matchers {
    /// All of these labels must match exactly. The value `*` matches any value.
    pub labels: Labels,
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    pub selector: Selector,
    /// Names of the monitors to match, or `*` for all monitors. If empty, only `labels` is used.
    pub monitors: Vec<String>,
}

impl Matchers {
    /// Returns `true` if notifications about `incident` should be suppressed. Entries in `monitors`
    /// never match an agent or region with the same name.
    pub fn matches_incident(&self, incident: &IncidentAttributes) -> bool {
        (incident.subject == SubjectKind::Monitor
            || (self.monitors.is_empty() && self.selector.matches_all_with(&incident.labels)))
            && self.matches_monitor(&incident.name, &incident.labels)
    }

    /// Returns `true` if notifications about the monitor with this name and these labels should be
    /// suppressed.
    pub fn matches_monitor(&self, name: &str, labels: &Labels) -> bool {
        let matches_name = |pattern: &String| pattern == ANY || pattern == name;
        !self.is_empty()
            && (self.monitors.is_empty() || self.monitors.iter().any(matches_name))
            && labels::has_labels(labels, &self.labels)
            && self.selector.matches(labels)
    }

    /// Returns `true` if every monitor matches, whatever its name and labels.
    pub fn matches_all_monitors(&self) -> bool {
        self.labels.is_empty()
            && self.selector.is_empty()
            && self.monitors.iter().any(|pattern| pattern == ANY)
    }

    /// Returns `true` if no field is set, in which case nothing matches.
    pub fn is_empty(&self) -> bool {
        self.labels.is_empty() && self.selector.is_empty() && self.monitors.is_empty()
    }

    fn validate(&self, problems: &mut Vec<FieldProblem>) {
        problems.extend(labels::check_selection(&self.labels, &self.selector, "matchers."));
        if self.monitors.len() > MAX_SUPPRESSION_MONITORS {
            let message = format!("must list at most {MAX_SUPPRESSION_MONITORS} monitors");
            problems.push(FieldProblem::new("matchers.monitors", message));
            return;
        }

        for (index, name) in self.monitors.iter().enumerate() {
            if name != ANY && !is_slug(name) {
                let field = format!("matchers.monitors[{index}]");
                problems.push(FieldProblem::new(field, "must be a monitor's name or `*`"));
            }
        }
        report_duplicates(&self.monitors, "matchers.monitors", problems);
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
    /// An incident to suppress regardless of `matchers`. If it is the primary incident of a group,
    /// the whole group is suppressed, except for later members that are exempt.
    pub incident_id: Option<IncidentId>,
    pub starts_at: Timestamp,
    /// When the suppression ends (exclusive).
    pub ends_at: Timestamp,
}

impl Suppression {
    /// Returns `true` if this suppression certainly selects every monitor that `other` selects.
    pub fn covers(&self, other: &Self) -> bool {
        if self.matchers.is_empty() || other.matchers.is_empty() {
            return self.incident_id.is_some() && self.incident_id == other.incident_id;
        }
        let Matchers { labels, selector, monitors } = &other.matchers;
        let lists_all = !monitors.is_empty()
            && (labels, selector) == (&self.matchers.labels, &self.matchers.selector)
            && monitors.iter().all(|name| self.matchers.monitors.contains(name));
        lists_all || self.matchers == other.matchers || self.matchers.matches_all_monitors()
    }

    /// Validates the suppression as of `now`, and returns all errors.
    pub fn validate(&self, now: Timestamp) -> Vec<FieldProblem> {
        let field = match self.kind {
            SuppressionKind::Silence => "comment",
            SuppressionKind::Maintenance => "name",
        };

        let mut problems: Vec<FieldProblem> =
            validate_single_line(field, &self.text, MAX_SUPPRESSION_TEXT_CHARS)
                .into_iter()
                .collect();
        self.matchers.validate(&mut problems);
        if self.matchers.is_empty() && self.incident_id.is_none() {
            let message = "must specify at least one label or monitor; use `*` for all monitors";
            problems.push(FieldProblem::new("matchers", message));
        }
        validate_times(self.starts_at, self.ends_at, now, &mut problems);
        problems
    }
}

fn validate_times(
    starts_at: Timestamp,
    ends_at: Timestamp,
    now: Timestamp,
    problems: &mut Vec<FieldProblem>,
) {
    let message = if ends_at <= starts_at {
        "must be after starts_at".to_owned()
    } else if ends_at <= now {
        "must be in the future".to_owned()
    } else if ends_at.saturating_since(starts_at) > MAX_SUPPRESSION_DURATION {
        format!(
            "must be within {} days of starts_at",
            MAX_SUPPRESSION_DURATION / TimeDelta::from_days(1)
        )
    } else {
        return;
    };
    problems.push(FieldProblem::new("ends_at", message));
}

/// Returns an error if `text` is blank, spans several lines or is longer than `max_chars`.
pub fn validate_single_line(field: &str, text: &str, max_chars: usize) -> Option<FieldProblem> {
    let is_valid = (1..=max_chars).contains(&text.chars().count())
        && !text.chars().any(char::is_control)
        && !text.trim().is_empty();
    (!is_valid).then(|| {
        let message = format!("must be 1 to {max_chars} characters on one line");
        FieldProblem::new(field, message)
    })
}

/// Whether a suppression is a silence or a maintenance window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SuppressionKind {
    Silence,
    Maintenance,
}
string_enum!(
    SuppressionKind,
    "valid suppression type",
    Silence = "silence",
    Maintenance = "maintenance"
);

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
    incident: &IncidentAttributes,
    now: Timestamp,
) -> Option<ActiveSuppression> {
    incident_suppression(suppressions, incident, &[], now)
}

/// Like `matching_suppression`, but also considers suppressions that target a specific incident.
/// `ids` contains the IDs of the incident and of its group's primary incident.
pub fn incident_suppression<'a>(
    suppressions: impl IntoIterator<Item = &'a Suppression>,
    incident: &IncidentAttributes,
    ids: &[IncidentId],
    now: Timestamp,
) -> Option<ActiveSuppression> {
    let active_suppressions = suppressions
        .into_iter()
        .filter(|suppression| suppression.starts_at <= now && now < suppression.ends_at);
    let matching_suppressions = active_suppressions.filter(|suppression| {
        suppression.incident_id.is_some_and(|id| ids.contains(&id))
            || suppression.matchers.matches_incident(incident)
    });

    // `max` compares every field, so the result doesn't depend on the order of `suppressions`.
    matching_suppressions
        .map(|suppression| ActiveSuppression {
            until: suppression.ends_at,
            kind: suppression.kind,
            id: suppression.id,
            name: suppression.text.clone(),
        })
        .max()
}
