//! Statistics for uptime reports, and the schedules for emailing those reports.

mod groups;
mod outages;
mod schedule;
mod tally;

pub use groups::{select_group_labels, count_label_values};
pub use outages::{ReportedOutage, list_outages};
pub use schedule::{ScheduleSpec, retry_at};
pub use tally::{MeanDuration, ReportTotals};
