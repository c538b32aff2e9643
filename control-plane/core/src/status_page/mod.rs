//! Status pages: what customers see when something is wrong.
//!
//! A page has *parts*, alone or in groups, which customers know by name and read as components. A
//! part stands for monitors, but their names never appear on the page. *Posts* are what people write
//! there. They do not change with incidents.
//!
//! `page.rs` and `post.rs` have what people write, `standing.rs` what the page shows at one moment,
//! `present.rs` the state of a part, `subscriber.rs` what subscribers get, and `places.rs` whose
//! turn it is. The control plane's `pages/status` shows the page in each format.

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

/// A text on the page is one line.
fn check_line(field: &str, text: &str, problems: &mut Vec<FieldProblem>) {
    problems.extend(line_problem(field, text, TITLE_CHARS));
}
