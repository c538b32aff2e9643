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
mod scheduling;
mod post;
mod live_state;
mod renames;
mod response_times;
mod snapshot;
mod subscriber;

pub use announcement::MaintenanceNotice;
pub use appearance::{Appearance, PageLink};
pub use colour::Colour;
pub use page::{
    MAX_GROUPS, ComponentGroup, MAX_NETWORKS, MAX_MONITORS_PER_COMPONENT, MAX_COMPONENTS, Component, ComponentStateOverride, StatusPage, MAX_TITLE_CHARS,
};
pub use password::{PagePassword, PasswordChange};
pub use scheduling::{PageKey, DeliveryLimits};
pub use post::{Post, PostKind, PostState, MAX_UPDATE_CHARS, MAX_UPDATES, Update};
pub use live_state::MonitorFacts;
pub use renames::renamed_components;
pub use response_times::{PublicRegion, RegionResponseTimes, ResponseTimes, MAX_CHARTED_COMPONENTS};
pub use snapshot::{HISTORY_DAYS, DailyUptime, ComponentStatus, ComponentState, PageSnapshot, build_snapshot};
pub use subscriber::{SubscriberKind, build_post_email, find_update};

use crate::notification::suppression::validate_single_line;
use hyperverge_protocol::problem::FieldProblem;

/// Validates that `text` is a single line within the title length limit.
fn validate_line(field: &str, text: &str, problems: &mut Vec<FieldProblem>) {
    problems.extend(validate_single_line(field, text, MAX_TITLE_CHARS));
}
