//! Arguments for recurring maintenance windows.

use crate::session::{parse_argument, parse_optional_argument};
use anyhow::Result;
use hyperverge_api_types::Repeats;

// Used in place of `RepeatOptions` for silences, which can't recur.
#[derive(Debug, clap::Args)]
pub struct NoRepeatOptions {}

#[derive(Debug, clap::Args)]
pub struct RepeatOptions {
    /// Repeat the window every day.
    #[arg(long, group = "repeats", requires = "time_zone")]
    daily: bool,
    /// Repeat the window on these days of the week, such as saturday,sunday.
    #[arg(
        long,
        value_name = "DAYS",
        value_delimiter = ',',
        group = "repeats",
        requires = "time_zone"
    )]
    weekly: Vec<String>,
    /// Repeat the window on these days of the month, such as "first sunday", "last friday" or 15.
    #[arg(
        long,
        value_name = "DAYS",
        value_delimiter = ',',
        group = "repeats",
        requires = "time_zone"
    )]
    monthly: Vec<String>,
    /// Time zone in which the window recurs at the same local time, such as Europe/Berlin.
    #[arg(long, value_name = "ZONE", requires = "repeats")]
    time_zone: Option<String>,
    /// When to stop repeating, in RFC 3339 format.
    #[arg(long, value_name = "TIME", requires = "repeats")]
    repeat_until: Option<String>,
}

impl RepeatOptions {
    pub(super) fn into_repeats(self) -> Result<Option<Repeats>> {
        let Some(time_zone) = self.time_zone else { return Ok(None) };
        Ok(Some(Repeats {
            on: self
                .weekly
                .iter()
                .map(|day| parse_argument("weekly", day))
                .collect::<Result<_, _>>()?,
            monthly: self
                .monthly
                .iter()
                .map(|day| parse_argument("monthly", day))
                .collect::<Result<_, _>>()?,
            time_zone,
            until: parse_optional_argument("repeat-until", self.repeat_until.as_deref())?,
        }))
    }
}
