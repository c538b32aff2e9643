//! The `hyperverge report` command.

use super::report_summary;
use crate::client::web_page;
use crate::resource::LabelFilter;
use crate::session::{client, decode_response, with_query};
use crate::{print, times};
use anyhow::Result;
use std::io::IsTerminal;

/// Arguments for `hyperverge report`.
#[derive(Debug, clap::Args)]
pub(crate) struct ReportOptions {
    /// Monitors to include, like --monitor.
    #[arg(value_name = "MONITOR")]
    names: Vec<String>,
    /// Calendar month to report on, such as 2026-03. Defaults to the last complete month.
    #[arg(long, conflicts_with_all = ["from", "to", "until"])]
    month: Option<String>,
    /// Start of the period, such as 2026-03-01 or 30d.
    #[arg(long, value_name = "TIME", value_parser = times::expand_past)]
    from: Option<String>,
    /// End of the period (exclusive), such as 2026-04-01. Defaults to now.
    #[arg(long, value_name = "TIME", value_parser = times::expand_past, requires = "from")]
    to: Option<String>,
    /// Last day of the period (inclusive), such as 2026-03-31.
    #[arg(long, value_name = "TIME", value_parser = times::expand_range_end, requires = "from", conflicts_with = "to")]
    until: Option<String>,
    /// Monitors to include.
    #[arg(short, long, value_name = "MONITOR", value_delimiter = ',')]
    monitor: Vec<String>,
    #[arg(short, long, value_name = "SELECTOR", help = crate::resource::LABEL_HELP)]
    label: Vec<String>,
    /// Time zone that defines days and months, such as Europe/Berlin. Defaults to UTC.
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Group monitors by the values of this label.
    #[arg(long, value_name = "LABEL")]
    group_by: Option<String>,
    /// Title of the report.
    #[arg(long)]
    title: Option<String>,
    /// Omit targets and internal names, so that the report can be shared with customers.
    #[arg(long)]
    public: bool,
    /// Output format: html, csv, json or text. Defaults to text in a terminal, and otherwise to html.
    #[arg(short = 'o', long)]
    format: Option<String>,
    /// Table to output as CSV: monitors, labels, regions, objectives, outages or corrections.
    #[arg(long)]
    table: Option<String>,
}

impl ReportOptions {
    pub(crate) async fn run(self) -> Result<()> {
        let join_non_empty = |items: Vec<String>| (!items.is_empty()).then(|| items.join(","));
        let default_format = if std::io::stdout().is_terminal() { "text" } else { "html" };
        let format = self.format.as_deref().unwrap_or(default_format).to_lowercase();
        let is_summary = matches!(format.as_str(), "text" | "table");
        let format = if is_summary { "json".to_owned() } else { format };
        let is_data = matches!(format.as_str(), "csv" | "json");
        let is_default_period = self.month.is_none() && self.from.is_none();
        let parameters = [
            ("month", self.month),
            ("from", self.from),
            ("to", self.to.or(self.until)),
            ("time_zone", self.time_zone),
            ("monitor", join_non_empty([self.names, self.monitor].concat())),
            LabelFilter::parse(&self.label)?.query_parameter(),
            ("group_by", self.group_by),
            ("title", self.title),
            ("public", Some(self.public.to_string())),
            ("format", Some(format)),
            ("table", self.table),
        ];
        let report = client()?.get_text(&with_query("reports", parameters)).await?;
        if is_data && let Some(page) = web_page::describe(report.as_bytes()) {
            anyhow::bail!("received {page}");
        }
        if is_summary {
            report_summary::print(
                &decode_response(&serde_json::from_str(&report)?)?,
                is_default_period,
            );
        } else {
            print::text(&report);
        }
        Ok(())
    }
}
