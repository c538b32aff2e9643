//! Storage for region states and monitor verdicts (step 5 of the pipeline).
//!
//! `region_states` has no row for a region that is steadily up. `monitor_states` has one row per
//! monitor, which must be locked to change the verdict.

mod behind;
mod delays;
mod due;
mod failure;
mod lasting;
mod new_verdicts;
mod overview;
mod recent;
mod regions;
mod rows;
mod stamps;
mod verdicts;
mod worst;

use hyperverge_control_core::ids::{MonitorId, RegionId};

pub use behind::{Behind, lag, show, shown_verdicts};
pub use delays::{delayed_until, is_catching_up};
pub use due::{due_for_evaluation, has_more_streaks_than, nth_after, unsteady};
pub use hyperverge_control_core::evaluation::{MonitorState, MonitorWithRegions};
pub use lasting::{failing_in, repeat_rows, rows_in};
pub use new_verdicts::{set_verdict, set_verdicts, unwatch};
pub(crate) use overview::phases;
pub use overview::{MonitorRegions, RegionItem, monitor_regions, overview};
pub use recent::{Outlook, recent, reconsider, set_outlooks};
pub use regions::{specs, watched};
pub(crate) use rows::read_row;
pub use rows::{delete_row, delete_rows, delete_rows_at, put_row, put_rows, rows};
pub use stamps::{Stamp, stamps};
pub use verdicts::{lock, lock_available, lock_with_outages, up_of, verdicts};
pub use worst::{Position, Rank, Ranking};

/// Maximum number of rows written per statement.
const ROWS: usize = 1_000;

/// Identifies a monitor's state in one region.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub monitor_id: MonitorId,
    pub region_id: RegionId,
}
