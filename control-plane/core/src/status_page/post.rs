//! Status page posts, which users write about incidents and scheduled maintenance.

use super::validate_line;
use crate::ids::StatusPostId;
use crate::time::{TimeDelta, Timestamp};
use crate::words::string_enum;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// Maximum number of updates per post.
pub const MAX_UPDATES: usize = 200;
/// Maximum length of an update's text.
pub const MAX_UPDATE_CHARS: usize = 4_000;
/// Maximum amount by which a client's clock may run ahead.
const MAX_CLOCK_SKEW: TimeDelta = TimeDelta::from_mins(1);

/// An announcement of an incident or of scheduled maintenance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Post {
    pub id: StatusPostId,
    pub kind: PostKind,
    pub title: String,
    /// Names of the affected components.
    pub components: Vec<String>,
    pub starts_at: Timestamp,
    /// The end time. Always set for maintenance, and set for an incident once it is resolved.
    pub ends_at: Option<Timestamp>,
    /// The post's updates, oldest first.
    pub updates: Vec<Update>,
    /// Whether the post announces an occurrence of a recurring maintenance window.
    pub from_window: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PostKind {
    Incident,
    Maintenance,
}
string_enum!(
    /// Whether a post is about an incident or scheduled maintenance.
    PostKind,
    "post type",
    Incident = "incident",
    Maintenance = "maintenance"
);

/// A timestamped status update on a post.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Update {
    /// When the update was posted.
    pub at: Timestamp,
    pub state: PostState,
    pub text: String,
    /// Whether the maintenance was cancelled. Only valid with the `Resolved` state. This is a flag
    /// rather than a state, because the API documents a fixed set of states.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    /// The incident's impact from this update onwards. `None` leaves the impact unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub impact: Option<Impact>,
}

/// How severely an incident affects its components, from least to most severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Impact {
    Degraded,
    Disrupted,
}

string_enum!(
    /// How an incident affects its components: degraded performance, or an outage (`disrupted`).
    Impact as PostImpact,
    "valid impact",
    Degraded = "degraded",
    Disrupted = "disrupted"
);

/// The progress of an incident or of scheduled maintenance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PostState {
    Scheduled,
    InProgress,
    Investigating,
    Identified,
    Monitoring,
    Resolved,
}
string_enum!(
    /// The state of an incident or of scheduled maintenance.
    PostState,
    "post status",
    Scheduled = "planned",
    InProgress = "under_way",
    Investigating = "looking",
    Identified = "found",
    Monitoring = "watching",
    Resolved = "over"
);

impl PostState {
    /// Returns the name shown to users.
    pub fn label(self) -> &'static str {
        match self {
            Self::Scheduled => "Scheduled",
            Self::InProgress => "In progress",
            Self::Investigating => "Investigating",
            Self::Identified => "Identified",
            Self::Monitoring => "Monitoring",
            Self::Resolved => "Resolved",
        }
    }

    fn is_valid_for(self, kind: PostKind) -> bool {
        match self {
            Self::Resolved => true,
            Self::Scheduled | Self::InProgress => kind == PostKind::Maintenance,
            Self::Investigating | Self::Identified | Self::Monitoring => kind == PostKind::Incident,
        }
    }
}

impl Post {
    /// Marks maintenance as cancelled if it was resolved before it started.
    pub fn normalised(mut self) -> Self {
        let started_at = self.started_at();
        let is_maintenance = self.kind == PostKind::Maintenance;
        for update in &mut self.updates {
            update.cancelled |=
                is_maintenance && update.state == PostState::Resolved && update.at < started_at;
        }
        self
    }

    /// Returns the incident's impact as of the updates posted up to `at`, or `None` for
    /// maintenance. An incident is an outage until an update says otherwise.
    pub fn impact_at(&self, at: Timestamp) -> Option<Impact> {
        let updates = self.updates.iter().rev();
        let latest = updates.filter(|update| update.at <= at).find_map(|update| update.impact);
        (self.kind == PostKind::Incident).then_some(latest.unwrap_or(Impact::Disrupted))
    }

    /// Returns the incident's impact as of its latest update, or `None` for maintenance.
    pub fn impact(&self) -> Option<Impact> {
        self.impact_at(Timestamp::MAX)
    }

    pub fn is_cancelled(&self) -> bool {
        self.updates.iter().any(|update| update.cancelled)
    }

    /// Returns the actual start time, which for maintenance may be earlier than scheduled.
    pub fn started_at(&self) -> Timestamp {
        let in_progress_updates =
            self.updates.iter().filter(|update| update.state == PostState::InProgress);
        in_progress_updates.map(|update| update.at).fold(self.starts_at, Timestamp::min)
    }

    /// Returns when the incident or maintenance ended, or `None` if it hasn't ended by `now`.
    pub fn ended_at(&self, now: Timestamp) -> Option<Timestamp> {
        let resolution = self.updates.iter().find(|update| update.state == PostState::Resolved);
        let scheduled_end =
            self.ends_at.filter(|at| self.kind == PostKind::Maintenance && *at <= now);
        resolution.map(|update| update.at).into_iter().chain(scheduled_end).min()
    }

    /// Returns `true` if the incident or maintenance is in progress at `now`.
    pub fn is_in_progress(&self, now: Timestamp) -> bool {
        let started_manually =
            self.updates.iter().any(|update| update.state == PostState::InProgress);
        let has_started = self.kind == PostKind::Incident || self.starts_at <= now;
        self.ended_at(now).is_none() && (has_started || started_manually)
    }

    /// Returns when the post was last updated.
    pub fn updated_at(&self) -> Timestamp {
        self.updates.last().map_or(self.starts_at, |update| update.at)
    }

    /// Rejects future times, because incidents and updates take effect as soon as they are posted.
    /// The times that `stored` already has are allowed.
    pub fn validate_times(&self, stored: Option<&Self>, now: Timestamp) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        let is_stored_start = stored.is_some_and(|stored| stored.starts_at == self.starts_at);
        if self.kind == PostKind::Incident
            && !is_stored_start
            && self.starts_at > now + MAX_CLOCK_SKEW
        {
            let rule =
                "must not be in the future; to announce downtime, post scheduled maintenance";
            problems.push(FieldProblem::new("starts_at", rule));
        }
        for (index, update) in self.updates.iter().enumerate() {
            if !stored.is_some_and(|stored| stored.updates.iter().any(|old| old.at == update.at)) {
                problems.extend(update.validate_time(&format!("updates[{index}]."), now));
            }
        }
        problems
    }

    /// Returns all validation errors.
    pub fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        validate_line("title", &self.title, &mut problems);
        match (self.kind, self.ends_at) {
            (PostKind::Maintenance, None) => {
                problems
                    .push(FieldProblem::new("ends_at", "is required for scheduled maintenance"));
            }
            (_, Some(end)) if end <= self.starts_at => {
                problems.push(FieldProblem::new("ends_at", "must be after starts_at"));
            }
            _ => {}
        }

        if self.updates.len() > MAX_UPDATES {
            problems.push(FieldProblem::new(
                "updates",
                format!("must have at most {MAX_UPDATES} updates"),
            ));
        }
        for (index, update) in self.updates.iter().enumerate() {
            problems.extend(update.validate(&format!("updates[{index}]."), self.kind));
        }
        problems
    }
}

impl Update {
    /// Returns the state label shown to visitors.
    pub fn label(&self, kind: PostKind) -> &'static str {
        match (kind, self.state) {
            _ if self.cancelled => "Cancelled",
            (PostKind::Maintenance, PostState::Resolved) => "Completed",
            (_, state) => state.label(),
        }
    }

    /// Returns an error if the update is dated in the future.
    pub fn validate_time(&self, field_prefix: &str, now: Timestamp) -> Option<FieldProblem> {
        (self.at > now + MAX_CLOCK_SKEW)
            .then(|| FieldProblem::new(format!("{field_prefix}at"), "must not be in the future"))
    }

    /// Returns all validation errors for an update on a post of the given `kind`.
    pub fn validate(&self, field_prefix: &str, kind: PostKind) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        if !self.state.is_valid_for(kind) {
            let message = match kind {
                PostKind::Incident => {
                    "must be `looking` (Investigating), `found` (Identified), `watching` \
                 (Monitoring) or `over` (Resolved) for an incident"
                }
                PostKind::Maintenance => {
                    "must be `planned` (Scheduled), `under_way` (In progress) or `over` \
                 (Completed) for scheduled maintenance"
                }
            };
            problems.push(FieldProblem::new(format!("{field_prefix}state"), message));
        }
        if self.cancelled && (kind, self.state) != (PostKind::Maintenance, PostState::Resolved) {
            let message = "can only be set on scheduled maintenance, with the state `over`";
            problems.push(FieldProblem::new(format!("{field_prefix}cancelled"), message));
        }

        if self.impact.is_some() && kind != PostKind::Incident {
            let message = "can only be set on an incident, not on scheduled maintenance";
            problems.push(FieldProblem::new(format!("{field_prefix}impact"), message));
        }

        let is_allowed_char = |c: char| !c.is_control() || matches!(c, '\n' | '\r' | '\t');
        let length = self.text.chars().count();
        if self.text.trim().is_empty()
            || length > MAX_UPDATE_CHARS
            || !self.text.chars().all(is_allowed_char)
        {
            let message = format!("must be 1 to {MAX_UPDATE_CHARS} characters of text");
            problems.push(FieldProblem::new(format!("{field_prefix}text"), message));
        }
        problems
    }
}
