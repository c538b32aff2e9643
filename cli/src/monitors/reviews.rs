//! The `hyperverge monitors expiring` and `monitors top` commands.

use crate::client::{Page, Paginator};
use crate::clock;
use crate::commands::limit::{LimitArgs, note_if_truncated};
use crate::print::{self, row};
use crate::resource::LabelFilter;
use crate::session::{Output, client, with_query};
use crate::times::PeriodArgs;
use anyhow::Result;
use hyperverge_api_types::{AlertCount, Expiration, Timestamp};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::time_text::format_elapsed;
use serde_json::json;

const DAY_MS: i64 = 86_400_000;

/// Restricts a review to some of the monitors.
#[derive(Debug, clap::Args)]
struct Filter {
    #[arg(short, long, value_name = "SELECTOR", help = crate::resource::LABEL_HELP)]
    label: Vec<String>,
    /// Only include the monitors of these comma-separated teams.
    #[arg(long)]
    team: Option<String>,
}

impl Filter {
    fn into_parameters(self) -> Result<[(&'static str, Option<String>); 2]> {
        Ok([LabelFilter::parse(&self.label)?.query_parameter(), ("team", self.team)])
    }
}

/// Arguments for `hyperverge monitors expiring`.
#[derive(Debug, clap::Args)]
pub(crate) struct ExpiringOptions {
    /// How far to look ahead. A plain number is a number of days.
    #[arg(
        long,
        value_name = "DURATION",
        num_args = 0..=1,
        default_value = "30d",
        default_missing_value = "30d"
    )]
    within: String,
    /// Only list certificates, or only domains.
    #[arg(long = "type", value_name = "TYPE", value_parser = ["certificate", "domain"], ignore_case = true)]
    kind: Option<String>,
    #[command(flatten)]
    filter: Filter,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn list_expiring(options: ExpiringOptions) -> Result<()> {
    let ExpiringOptions { mut within, kind, filter, output } = options;
    let to_days = |(unit, days): (&str, u64)| {
        Some(days * u64::from(within.trim().strip_suffix(unit)?.parse::<u32>().ok()?))
    };
    if let Some(days) = [("", 1), ("mo", 31), ("y", 365)].into_iter().find_map(to_days) {
        within = format!("{days}d");
    }
    let parameters = [("within", Some(within.clone())), ("kind", kind)];
    let path = with_query("expirations", parameters.into_iter().chain(filter.into_parameters()?));
    let items = Paginator::new(&client()?, &path).fetch_all_json().await?;

    output.print(&json!(Page::unpaginated(items)), |page: &Page<Expiration>| {
        let rows: Vec<_> = page.items.iter().map(expiration_row).collect();
        print::table(&["EXPIRES", "DAYS LEFT", "TYPE", "HOST", "MONITORS"], &rows);
        if rows.is_empty() {
            print::stderr_line(&format!(
                "Nothing expires within {within}. This covers enabled monitors, and a domain \
                 needs its own monitor (--type domain)."
            ));
        }
    })
}

fn expiration_row(item: &Expiration) -> Vec<String> {
    let mut monitors = item.monitors.join(", ");
    let unlisted = item.monitor_count.saturating_sub(item.monitors.len() as u64);
    if unlisted > 0 {
        monitors += &format!(" and {unlisted} more");
    }
    let days_left = match days_until(item.expires_at) {
        ..0 => "expired".to_owned(),
        days => days.to_string(),
    };
    row![item.expires_at, days_left, item.kind, item.host, monitors]
}

/// Returns the number of full days until `at`, which is negative once it has passed.
pub(super) fn days_until(at: Timestamp) -> i64 {
    (at.0 - clock::now().0).div_euclid(DAY_MS)
}

/// Arguments for `hyperverge monitors top`.
#[derive(Debug, clap::Args)]
pub(crate) struct TopOptions {
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    filter: Filter,
    #[command(flatten)]
    limit: LimitArgs,
    #[command(flatten)]
    output: Output,
}

pub(super) async fn list_top(options: TopOptions) -> Result<()> {
    let TopOptions { period, filter, limit, output } = options;
    let parameters = [("since", period.since), ("until", period.until)];
    let path = with_query("alert-counts", parameters.into_iter().chain(filter.into_parameters()?));
    let page = limit.fetch(&client()?, &path).await?;

    output.print(&json!(page), |page: &Page<AlertCount>| {
        let rows: Vec<_> = page.items.iter().map(count_row).collect();
        print::table(&["MONITOR", "ALERTS", "INCIDENTS", "OUTAGES", "DURATION", "LATEST"], &rows);
        if let Some(AlertCount { monitor, alerts: 2.., deleted: false, .. }) = page.items.first() {
            print::stderr_line(&format!(
                "To try quieter settings, run `hyperverge backtest {monitor} --from 7d --notify-after 5m`."
            ));
        }
    })?;
    note_if_truncated(&page);
    Ok(())
}

fn count_row(count: &AlertCount) -> Vec<String> {
    let duration = format_elapsed(TimeDelta::from_secs(count.duration_seconds.cast_signed()));
    let name = format!("{}{}", count.monitor, if count.deleted { " (deleted)" } else { "" });
    row![name, count.alerts, count.incidents, count.outages, duration, count.last_started_at]
}
