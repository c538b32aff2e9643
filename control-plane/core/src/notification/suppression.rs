//! Silences and maintenance windows, which suppress notifications for a time.
//!
//! Checks and incidents continue. At the end, people are notified of what still fails. If people
//! were notified of the beginning of an incident, they are also notified of its end.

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

/// What is suppressed. Both fields must match, and one of them must be set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Matchers {
    /// All of these labels must match exactly. The value `*` matches any value.
    pub labels: Labels,
    /// One of these monitors must match, by name. `*` is every monitor. Empty: only the labels
    /// count.
    pub monitors: Vec<String>,
}

impl Matchers {
    /// Whether notifications of an incident with these facts are suppressed. The names are those of
    /// monitors, so they never match an agent or a region.
    pub fn take(&self, facts: &Facts) -> bool {
        (facts.subject == SubjectKind::Monitor || self.monitors.is_empty())
            && self.take_monitor(&facts.name, &facts.labels)
    }

    /// Whether notifications of a monitor with this name and these labels are suppressed.
    pub fn take_monitor(&self, name: &str, labels: &Labels) -> bool {
        let is_named = |one: &String| one == ANY || one == name;
        !self.is_empty()
            && (self.monitors.is_empty() || self.monitors.iter().any(is_named))
            && labels::has_labels(labels, &self.labels)
    }

    /// Empty matchers match nothing.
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
    /// The comment of a silence, the name of a maintenance window.
    pub text: String,
    pub matchers: Matchers,
    /// It also covers this incident of any subject, and the group that the incident leads.
    pub incident_id: Option<IncidentId>,
    pub starts_at: Timestamp,
    /// The first ms at which it is over.
    pub ends_at: Timestamp,
}

impl Suppression {
    /// Every rule that it breaks at `now`.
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

/// Refuses a text that is blank, longer than `most` characters, or more than one line.
pub fn line_problem(field: &str, text: &str, most: usize) -> Option<FieldProblem> {
    let fits = (1..=most).contains(&text.chars().count())
        && !text.chars().any(char::is_control)
        && !text.trim().is_empty();
    (!fits).then(|| {
        let rule = format!("must be 1 to {most} characters of one line");
        FieldProblem::new(field, rule)
    })
}

/// The kind of a suppression.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SuppressionKind {
    Silence,
    Maintenance,
}
words!(SuppressionKind, "kind of hold", Silence = "silence", Maintenance = "maintenance");

/// The suppression that matches an incident.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ActiveSuppression {
    /// When the notification is checked again.
    pub until: Timestamp,
    pub kind: SuppressionKind,
    pub id: SuppressionId,
    /// A window's name, a silence's comment.
    pub name: String,
}

/// The suppression that matches an incident with these facts at `now`. Of several, the one that
/// ends last.
pub fn matching_suppression(
    suppressions: &[Suppression],
    facts: &Facts,
    now: Timestamp,
) -> Option<ActiveSuppression> {
    incident_suppression(suppressions, facts, &[], now)
}

/// The same for an incident that exists. `ids` are its own, and that of its group's lead.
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
    // Compares all fields, so that the order of rows makes no difference.
    matching
        .map(|one| ActiveSuppression {
            until: one.ends_at,
            kind: one.kind,
            id: one.id,
            name: one.text.clone(),
        })
        .max()
}
