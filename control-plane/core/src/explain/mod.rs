//! Explains why users were or weren't notified.
//!
//! - [`replay_decision`] runs the current planner on stored evidence and checks that the decision
//!   is the same.
//! - [`explain_votes`] explains the state of each region.
//! - [`incident_headline`] summarises an incident in one sentence.
//! - [`membership_clause`] describes how belonging to a group affects an incident.
//! - [`explain_notification_state`] explains in one sentence why users were or weren't notified at
//!   a given time.
//!
//! Evidence written by another version may be unreadable. The replay result is then `unknown`, but
//! everything else is still explained.

mod decision;
mod headline;
mod membership;
mod moment;
mod planners;
mod votes;

pub use decision::{DecisionReplay, ReplayOutcome, StoredDecision, replay_decision};
pub use headline::{HeadlineInput, NoticeStatus, incident_headline};
pub use membership::{Role, membership_clause};
pub use moment::{MonitorAtTime, NotificationState, explain_notification_state};
pub use votes::{Vote, explain_votes};
