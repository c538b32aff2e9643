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
mod live_state;
pub mod logo;
pub mod markdown;
mod page;
mod password;
mod post;
mod renames;
mod response_times;
mod scheduling;
mod snapshot;
mod subscriber;

pub use announcement::MaintenanceNotice;
pub use appearance::{Appearance, PageLink};
pub use colour::Colour;
pub use live_state::StatusMonitorData;
pub use page::{
    Component, ComponentGroup, ComponentStateOverride, MAX_COMPONENTS, MAX_GROUPS,
    MAX_MONITORS_PER_COMPONENT, MAX_NETWORKS, MAX_TITLE_CHARS, StatusPage,
};
pub use password::{PagePassword, PasswordChange};
pub use post::{Impact, MAX_UPDATE_CHARS, MAX_UPDATES, Post, PostKind, PostState, Update};
pub use renames::renamed_components;
pub use response_times::{
    MAX_CHARTED_COMPONENTS, PublicRegion, RegionResponseTimes, ResponseTimes,
};
pub use scheduling::{DeliveryLimits, PageKey};
pub use snapshot::{
    ComponentState, ComponentStatus, DailyUptime, HISTORY_DAYS, PageSnapshot, build_snapshot,
};
pub use subscriber::{SubscriberCounts, SubscriberKind, build_post_email, find_update};

use crate::notification::suppression::validate_single_line;
use hyperverge_protocol::problem::FieldProblem;

/// Validates that `text` is a single line within the title length limit.
fn validate_line(field: &str, text: &str, problems: &mut Vec<FieldProblem>) {
    problems.extend(validate_single_line(field, text, MAX_TITLE_CHARS));
}
