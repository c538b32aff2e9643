//! `hyperverge report`.

use super::Selected;
use crate::print;
use crate::session::{client, with_query};
use anyhow::Result;

/// What a report has, whether it is printed or mailed.
#[derive(Debug, clap::Args)]
pub struct Contents {
    #[command(flatten)]
    pub(super) selected: Selected,
    /// The time zone of days and months, such as Europe/Berlin. The default is UTC.
    #[arg(long, value_name = "ZONE", alias = "timezone")]
    pub(super) time_zone: Option<String>,
    /// Group monitors by the values of this label.
    #[arg(long, value_name = "LABEL")]
    pub(super) group_by: Option<String>,
    /// The heading.
    #[arg(long)]
    pub(super) title: Option<String>,
    /// Leave out targets and internal names, so that it can go to a customer.
    #[arg(long)]
    pub(super) public: bool,
}

/// Options of `hyperverge report`.
#[derive(Debug, clap::Args)]
pub struct ReportOptions {
    /// A calendar month, such as 2026-03. The default is the last one that is over.
    #[arg(long, conflicts_with_all = ["from", "to"])]
    month: Option<String>,
    /// The start, such as 2026-03-01.
    #[arg(long, value_name = "TIME")]
    from: Option<String>,
    /// The first moment that is left out, such as 2026-04-01. The default is now.
    #[arg(long, value_name = "TIME", alias = "until", requires = "from")]
    to: Option<String>,
    #[command(flatten)]
    contents: Contents,
    /// html, csv or json.
    #[arg(long, default_value = "html")]
    format: String,
    /// The rows of a CSV file: monitors, labels, regions, objectives, outages or corrections.
    #[arg(long)]
    table: Option<String>,
}

impl ReportOptions {
    pub(crate) async fn run(self) -> Result<()> {
        let Contents { selected, time_zone, group_by, title, public } = self.contents;
        let list = |items: Vec<String>| (!items.is_empty()).then(|| items.join(","));
        let parameters = [
            ("month", self.month),
            ("from", self.from),
            ("to", self.to),
            ("time_zone", time_zone),
            ("monitor", list(selected.monitor)),
            ("label", list(selected.label)),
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
