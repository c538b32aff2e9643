//! Public status pages, which tell customers about outages and maintenance.
//!
//! A page lists *components* (`parts` in the API), optionally in groups. Each component represents
//! one or more monitors, whose names never appear on the page. *Posts* are written by users, and
//! aren't updated by incidents.
//!
//! `page.rs` and `post.rs` define the user-edited content, `snapshot.rs` computes what the page
//! shows at a given time, and `live_state.rs` determines a component's current state.
//! `subscriber.rs` covers subscriber notifications, and `scheduling.rs` decides their delivery
//! order. The control plane's `pages/status` module renders the page in each format.

pub mod announcement;
mod appearance;
mod colour;
pub mod logo;
pub mod markdown;
mod page;
mod password;
mod places;
mod post;
mod present;
mod renames;
mod response_times;
mod standing;
mod subscriber;

pub use announcement::MaintenanceNotice;
pub use appearance::{Appearance, PageLink};
pub use colour::Colour;
pub use page::{
    GROUPS, Group, NETWORKS, PART_MONITORS, PARTS, Part, PartWord, StatusPage, TITLE_CHARS,
};
pub use password::{PagePassword, PasswordChange};
pub use places::{PageKey, Places};
pub use post::{Post, PostKind, PostState, UPDATE_CHARS, UPDATES, Update};
pub use present::MonitorFacts;
pub use renames::renamed_parts;
pub use response_times::{PublicRegion, RegionTimes, ResponseTimes, TIMED_PARTS};
pub use standing::{DAYS, Day, PartStanding, PartState, Standing, standing};
pub use subscriber::{SubscriberKind, letter, reported_update};

use crate::notification::suppression::line_problem;
use hyperverge_protocol::problem::FieldProblem;

/// Validates that `text` is a single line within the title length limit.
fn check_line(field: &str, text: &str, problems: &mut Vec<FieldProblem>) {
    problems.extend(line_problem(field, text, TITLE_CHARS));
}
