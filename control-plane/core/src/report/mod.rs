//! Statistics for uptime reports, and the schedules for emailing those reports.

mod groups;
mod outages;
mod schedule;
mod tally;

pub use groups::{count_label_values, select_group_labels};
pub use outages::{ReportedOutage, list_outages};
pub use schedule::{ScheduleSpec, retry_at};
pub use tally::{MeanDuration, ReportTotals};
