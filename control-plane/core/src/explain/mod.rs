//! Explains why people were notified, or why they were not.
//!
//! - [`decided_again`] runs the present planner with the stored evidence, and says whether it still
//!   decides the same.
//! - [`votes()`] explains the state of each region.
//! - [`incident_headline`] describes an incident in one sentence.
//! - [`membership_clause`] says what its group means for an incident.
//! - [`why_at`] says in one sentence why people were notified at a given time, or why not.
//!
//! Another version may have written evidence that this one cannot read. Then the result is
//! `unknown`, and the rest is still explained.

mod decision;
mod headline;
mod membership;
mod moment;
mod planners;
mod votes;

pub use decision::{Decided, Replayed, Stored, asked, decided_again};
pub use headline::{HeadlineInput, NoticeStands, incident_headline};
pub use membership::{Role, membership_clause};
pub use moment::{At, NotificationState, why_at};
pub use votes::{Vote, votes};
