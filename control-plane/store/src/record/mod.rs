//! Storage operations for recalculating a monitor's verdict history with
//! `hyperverge_control_core::record`.
//!
//! | Module | Purpose |
//! |---|---|
//! | `marks` | Tracks which histories are outdated |
//! | `completeness` | Determines how much of a history is reliable |
//! | `inputs` | Loads checks and the other inputs to recalculation |
//! | `corrections` | Writes history and logs the changes so that they can be explained |
//! | `incidents` | Updates incidents to match the history |
//!
//! Always lock a monitor's state with [`super::states::lock`] before locking its mark.

mod claims;
mod completeness;
mod corrections;
mod ends;
mod incidents;
mod inputs;
mod marks;

pub use claims::{finish, still_claimed};
pub use completeness::{completeness, is_incomplete};
pub use corrections::{correction_at, write};
pub use ends::{End, WaitingEnd, hold_ends, hurry_ends, release_ends, waiting_ends};
pub use incidents::{correct, known_incidents, set_recovered};
pub use inputs::{complete_through, inputs, kept_from};
pub use marks::{Claimed, MarkReason, any_due, claim, mark, mark_all};
