//! Storage for region states and monitor verdicts (step 5 of the pipeline).
//!
//! `region_states` omits regions whose checks are consistently passing. `monitor_states` has one
//! row per monitor, which must be locked to change the verdict.

mod delays;
mod due;
pub(crate) mod failure;
mod lagging;
mod new_verdicts;
mod ongoing;
mod overview;
mod recent;
mod regions;
mod rows;
mod stamps;
mod unconfirmed;
mod verdicts;
mod worst;

use hyperverge_control_core::ids::{MonitorId, RegionId};

pub use delays::{delayed_until, is_catching_up};
pub use due::{
    due_for_evaluation, find_monitors_affected_by_success, is_huge_outage, nth_id_after,
};
pub use hyperverge_control_core::evaluation::{MonitorState, MonitorWithRegions};
pub use lagging::{LaggingMonitors, apply_display_verdicts, load_display_verdicts, max_result_lag};
pub use new_verdicts::{mark_unmonitored, set_verdicts};
pub use ongoing::{find_failing_in_region, update_region_states};
pub use overview::{MonitorOverview, RegionItem, load_overview, load_overviews};
pub use recent::{
    EvaluationHints, find_postponed, load_recent_checks, request_evaluation, save_evaluation_hints,
};
pub use regions::{load_monitors, load_specs};
pub use rows::{
    carry_over_region_states, delete_region_states, load_region_states, load_states_in_region,
    reset_region_states, upsert_region_state, upsert_region_states,
};
pub use stamps::{MonitorFingerprint, load_fingerprints};
pub use verdicts::{
    find_unknown_since, find_up_monitors, load_verdicts, lock, lock_available, lock_only,
    lock_with_outages,
};
pub use worst::{Position, Rank, Ranking};

/// Maximum number of rows written per statement.
const WRITE_BATCH_SIZE: usize = 1_000;

/// Identifies a monitor's state in one region.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RegionStateKey {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
}
