//! The `hyperverge report-schedules` commands.

use super::report::Contents;
use super::{Named, Resource, act, list};
use crate::print::{self, row};
use crate::session::{Output, client};
use anyhow::Result;
use hyperverge_api_types::{Page, ReportMail, ReportSchedule};
use hyperverge_control_core::calendar::CalendarUnit;
use hyperverge_control_core::report::ScheduleSpec;

/// Commands for scheduled email reports.
#[derive(Debug, clap::Subcommand)]
pub enum ReportSchedulesCommand {
    /// List schedules, with the status of the latest email to each recipient.
    List(Output),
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
        contents: Contents,
    },
    /// Send the report for the last period now.
    Send(Named),
    /// Delete a schedule.
    Delete(Named),
}

impl ReportSchedulesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<ReportSchedule>(output).await,
            Self::Create { name, to, every, contents } => {
                let Contents { selected, time_zone, group_by, title, public } = contents;
                let (labels, monitors) = (selected.labels()?, selected.monitor);
                let new = ScheduleSpec {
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
                let made: ReportSchedule = client()?.post(ReportSchedule::PATH, &new).await?;
                print::line(&format!(
                    "{}: the first report is mailed at {}",
                    made.name, made.state.next_at
                ));
                Ok(())
            }
            Self::Send(named) => {
                let done = "queued; `report-schedules list` shows whether it was sent";
                act::<ReportSchedule>(&named, Some("send"), done).await
            }
            Self::Delete(named) => act::<ReportSchedule>(&named, None, "deleted").await,
        }
    }
}

impl Resource for ReportSchedule {
    type List = Page<Self>;
    const PATH: &str = "report-schedules";
    const NOUN: &str = "report schedule";
    const HEAD: &[&str] = &["NAME", "EVERY", "NEXT", "TO"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let recipient = |to: &String| match self.state.mails.iter().find(|it| it.recipient == *to) {
            None => to.clone(),
            Some(ReportMail { sent_at: Some(at), .. }) => format!("{to} (sent {at})"),
            Some(ReportMail { failure: Some(why), .. }) => format!("{to} (failed: {why})"),
            Some(_) => format!("{to} (queued)"),
        };
        row![
            self.name,
            self.every,
            self.state.next_at,
            Vec::from_iter(self.to.iter().map(recipient)).join(", ")
        ]
    }
}
