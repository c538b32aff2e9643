//! Statistics for uptime reports, and the schedules for emailing those reports.

mod groups;
mod outages;
mod schedule;
mod tally;

pub use groups::{group_labels, label_values};
pub use outages::{ReportedOutage, outages};
pub use schedule::{ScheduleSpec, retry_at};
pub use tally::{Mean, Tally};
