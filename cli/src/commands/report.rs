//! The `hyperverge report` command.

use super::MonitorSelector;
use crate::print;
use crate::session::{client, with_query};
use anyhow::Result;

/// Options shared by printed and emailed reports.
#[derive(Debug, clap::Args)]
pub struct ReportContentArgs {
    #[command(flatten)]
    pub(super) selected: MonitorSelector,
    /// Time zone that defines days and months, such as Europe/Berlin. Defaults to UTC.
    #[arg(long, value_name = "ZONE", alias = "timezone")]
    pub(super) time_zone: Option<String>,
    /// Group monitors by the values of this label.
    #[arg(long, value_name = "LABEL")]
    pub(super) group_by: Option<String>,
    /// Title of the report.
    #[arg(long)]
    pub(super) title: Option<String>,
    /// Omit targets and internal names, so that the report can be shared with customers.
    #[arg(long)]
    pub(super) public: bool,
}

/// Arguments for `hyperverge report`.
#[derive(Debug, clap::Args)]
pub struct ReportOptions {
    /// Calendar month to report on, such as 2026-03. Defaults to the last complete month.
    #[arg(long, conflicts_with_all = ["from", "to"])]
    month: Option<String>,
    /// Start of the period, such as 2026-03-01.
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// End of the period (exclusive), such as 2026-04-01. Defaults to now.
    #[arg(long, value_name = "TIME", alias = "until", requires = "from")]
    to: Option<String>,
    #[command(flatten)]
    contents: ReportContentArgs,
    /// Output format: html, csv or json.
    #[arg(long, default_value = "html")]
    format: String,
    /// Table to output as CSV: monitors, labels, regions, objectives, outages or corrections.
    #[arg(long)]
    table: Option<String>,
}

impl ReportOptions {
    pub(crate) async fn run(self) -> Result<()> {
        let ReportContentArgs { selected, time_zone, group_by, title, public } = self.contents;
        let join_non_empty = |items: Vec<String>| (!items.is_empty()).then(|| items.join(","));
        let parameters = [
            ("month", self.month),
            ("from", self.from),
            ("to", self.to),
            ("time_zone", time_zone),
            ("monitor", join_non_empty(selected.monitor)),
            ("label", join_non_empty(selected.label)),
            ("group_by", group_by),
            ("title", title),
            ("public", Some(public.to_string())),
            ("format", Some(self.format)),
            ("table", self.table),
        ];
        print::text(&client()?.get_text(&with_query("reports", parameters)).await?);
        Ok(())
    }
}
