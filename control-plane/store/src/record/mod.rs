//! Storage operations for recalculating a monitor's verdict history with
//! `hyperverge_control_core::record`.
//!
//! | Module | Purpose |
//! |---|---|
//! | `marks` | Queues requests to recalculate outdated histories |
//! | `completeness` | Determines how much of a history is reliable |
//! | `inputs` | Loads checks and the other inputs to recalculation |
//! | `corrections` | Writes history and logs the changes so that they can be explained |
//! | `incidents` | Updates incidents to match the history |
//! | `starts` | Finds incidents that may have started earlier than they say |
//!
//! Always lock a monitor's state with [`super::states::lock`] before locking its recalculation
//! request.

mod claims;
mod completeness;
mod corrections;
mod incidents;
mod inputs;
mod marks;
mod recoveries;
mod starts;

pub use claims::{finish_claims, lock_valid_claims};
pub use completeness::{is_incomplete, load_completeness};
pub use corrections::{correction_at, write_history};
pub use incidents::{correct_incident, load_incidents, set_recovered_at, shorten_settling};
pub use inputs::{
    load_arrivals, load_context, load_watermarks, next_check_at, retention_start,
    sample_agent_monitors,
};
pub use marks::{
    ClaimedRecalculation, RecalculationReason, any_due, claim, has_late_results_due,
    mark_all_outdated, mark_outdated,
};
pub use recoveries::{
    ResolvedIncident, defer_recoveries, expedite_recoveries, find_uncertain_durations,
    find_with_late_results, load_deferred_notifications,
};
pub use starts::{load_uncertain_starts, prioritise_uncertain_starts};
