//! The options with which a maintenance window repeats.

use crate::session::{argument, optional_argument};
use anyhow::Result;
use hyperverge_api_types::Repeats;

// A silence has none of them.
#[derive(Debug, clap::Args)]
pub struct Once {}

#[derive(Debug, clap::Args)]
pub struct RepeatOptions {
    /// Repeat it every day.
    #[arg(long, group = "repeats", requires = "time_zone")]
    daily: bool,
    /// Repeat it on these weekdays, such as saturday,sunday.
    #[arg(
        long,
        value_name = "DAYS",
        value_delimiter = ',',
        group = "repeats",
        requires = "time_zone"
    )]
    weekly: Vec<String>,
    /// Repeat it on these days of each month, such as "first sunday", "last friday" or 15.
    #[arg(
        long,
        value_name = "DAYS",
        value_delimiter = ',',
        group = "repeats",
        requires = "time_zone"
    )]
    monthly: Vec<String>,
    /// The zone in which it keeps its local time, such as Europe/Berlin.
    #[arg(long, value_name = "ZONE", requires = "repeats")]
    time_zone: Option<String>,
    /// When it stops repeating, RFC 3339.
    #[arg(long, value_name = "TIME", requires = "repeats")]
    repeat_until: Option<String>,
}

impl RepeatOptions {
    pub(super) fn read(self) -> Result<Option<Repeats>> {
        let Some(time_zone) = self.time_zone else { return Ok(None) };
        Ok(Some(Repeats {
            on: self.weekly.iter().map(|day| argument("weekly", day)).collect::<Result<_, _>>()?,
            monthly: self
                .monthly
                .iter()
                .map(|day| argument("monthly", day))
                .collect::<Result<_, _>>()?,
            time_zone,
            until: optional_argument("repeat-until", self.repeat_until.as_deref())?,
        }))
    }
}
