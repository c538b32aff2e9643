//! Prints the times at which a cron expression is due, in Unix seconds. Used by
//! `testing/harness/servers/test_cron.py`.
//!
//! The arguments are the expression, its time zone, and the start and end of the time range in Unix
//! seconds.

use hyperverge_control_core::heartbeat::Crontab;
use hyperverge_control_core::time::Timestamp;
use jiff::tz::TimeZone;
use std::error::Error;
use std::io::{BufWriter, Write};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [expression, zone, from, until] = &arguments[..] else {
        return Err("needs four arguments".into());
    };
    let crontab = Crontab::parse(expression, TimeZone::get(zone)?).ok_or("the line is refused")?;
    let mut cursor = Timestamp::from_secs(from.parse()?);
    let until = Timestamp::from_secs(until.parse()?);

    let mut out = BufWriter::new(std::io::stdout());
    while let Some(next) = crontab.next_after(cursor).filter(|next| *next <= until) {
        writeln!(out, "{}", next.as_secs())?;
        cursor = next;
    }
    Ok(out.flush()?)
}
