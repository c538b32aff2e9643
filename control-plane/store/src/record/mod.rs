//! What it takes to compute a monitor's record again (`hyperverge_control_core::record`).
//!
//! | file | has |
//! |---|---|
//! | `marks` | which records are outdated |
//! | `completeness` | how far readers may believe a record |
//! | `inputs` | the checks and everything else that the record depends on |
//! | `corrections` | writes a record, and keeps what changed for explanations |
//! | `incidents` | the incidents that follow the record |
//!
//! Lock a monitor's verdict ([`super::states::lock`]) before its mark.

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
