//! The `hyperverge report-schedules` commands.

use super::report::ReportContentArgs;
use super::{ManagedListArgs, Resource, ResourceArg, run_action};
use crate::print::{self, row};
use crate::session::{client, decode_and_warn};
use anyhow::Result;
use hyperverge_api_types::{Page, ReportMail, ReportSchedule};
use hyperverge_control_core::calendar::CalendarUnit;
use hyperverge_control_core::report::ScheduleSpec;

/// Commands for scheduled email reports.
#[derive(Debug, clap::Subcommand)]
pub enum ReportSchedulesCommand {
    /// List schedules, with the status of the latest email to each recipient.
    List(ManagedListArgs),
    /// Create a schedule.
    Create {
        name: String,
        /// Email address of a recipient. Can be repeated.
        #[arg(long, value_name = "ADDRESS", value_delimiter = ',', required = true)]
        to: Vec<String>,
        /// How often to send the report: day, week or month.
        #[arg(long, default_value = "month", value_parser = CalendarUnit::parse_lenient)]
        every: CalendarUnit,
        #[command(flatten)]
        contents: ReportContentArgs,
    },
    /// Send the report for the last period now.
    Send(ResourceArg),
    /// Delete a schedule.
    Delete(ResourceArg),
}

impl ReportSchedulesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(args) => args.list::<ReportSchedule>().await,
            Self::Create { name, to, every, contents } => {
                let ReportContentArgs { selected, time_zone, group_by, title, public } = contents;
                let labels = selected.labels()?;
                let monitors = selected.monitor;
                let spec = ScheduleSpec {
                    name,
                    title,
                    to,
                    every,
                    time_zone,
                    monitors,
                    labels,
                    group_by,
                    public,
                };
                let schedule: ReportSchedule =
                    decode_and_warn(&client()?.post(ReportSchedule::PATH, &spec).await?)?;
                print::line(&format!(
                    "{}: the first report is mailed at {}",
                    schedule.name, schedule.state.next_at
                ));
                Ok(())
            }
            Self::Send(selector) => {
                let message = "queued; `report-schedules list` shows whether it was sent";
                run_action::<ReportSchedule>(&selector, Some("send"), message).await
            }
            Self::Delete(selector) => {
                run_action::<ReportSchedule>(&selector, None, "deleted").await
            }
        }
    }
}

impl Resource for ReportSchedule {
    type List = Page<Self>;
    const PATH: &str = "report-schedules";
    const TYPE_NAME: &str = "report schedule";
    const COLUMNS: &[&str] = &["NAME", "EVERY", "NEXT", "TO"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let format_recipient = |address: &String| match self
            .state
            .mails
            .iter()
            .find(|email| email.recipient == *address)
        {
            None => address.clone(),
            Some(ReportMail { sent_at: Some(time), .. }) => format!("{address} (sent {time})"),
            Some(ReportMail { failure: Some(error), .. }) => format!("{address} (failed: {error})"),
            Some(_) => format!("{address} (queued)"),
        };
        row![
            self.name,
            self.every,
            self.state.next_at,
            Vec::from_iter(self.to.iter().map(format_recipient)).join(", ")
        ]
    }
}
