//! The `hyperverge report-schedules` commands.

use crate::check::exit_code;
use crate::commands::flags::{LABEL_SELECTOR, MONITORS, NAME, SOURCE_FILTER, TIME_ZONE};
use crate::print::{self, row};
use crate::resource::{Definition, Flag, Resource, ResourceArg, StandardVerbs, Verb, print_rows};
use crate::session::client;
use crate::syntax::UsageError;
use crate::teams;
use crate::times;
use anyhow::Result;
use hyperverge_api_types::{ReportMail, ReportSchedule};
use hyperverge_control_core::calendar::CalendarUnit;
use serde_json::{Value, json};
use std::process::ExitCode;
use std::time::Duration;

const SEND_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Limits how long `send` waits for the first attempt to email each recipient.
const MAX_SEND_POLLS: usize = 60;

/// Commands for scheduled email reports.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum ReportSchedulesCommand {
    #[command(flatten)]
    Standard(StandardVerbs<ReportSchedule>),
    /// Send the report for the last period now.
    Send(ResourceArg),
}

impl ReportSchedulesCommand {
    pub(crate) async fn run(self) -> Result<ExitCode> {
        match self {
            Self::Standard(verb) => verb.run().await.map(|()| ExitCode::SUCCESS),
            Self::Send(selector) => send(&selector.name_or_id).await,
        }
    }
}

/// Queues the report, and prints the result for each recipient.
async fn send(name: &str) -> Result<ExitCode> {
    let client = client()?;
    let path = ReportSchedule::resolve_path(&client, name).await?;
    let mut schedule: ReportSchedule = client.post(&format!("{path}/send"), &json!({})).await?;
    for _ in 0..MAX_SEND_POLLS {
        if schedule.state.mails.iter().all(|mail| mail.sent_at.is_some() || mail.failure.is_some())
        {
            break;
        }
        tokio::time::sleep(SEND_POLL_INTERVAL).await;
        schedule = client.get(&path).await?;
    }
    ReportSchedule::print_list(std::slice::from_mut(&mut schedule));
    Ok(exit_code(schedule.state.mails.iter().all(|mail| mail.failure.is_none())))
}

const FLAGS: &[Flag] = &[
    NAME,
    Flag::list("to", "EMAIL", "Email addresses of the recipients").required(),
    Flag::new("every", "PERIOD", "How often to send the report: day, week or month")
        .create_default("month")
        .parser(parse_period),
    Flag::new("add-recipient", "EMAIL", "Add a recipient").adds_to("to"),
    Flag::new("remove-recipient", "EMAIL", "Remove a recipient").removes_from("to"),
    MONITORS,
    LABEL_SELECTOR,
    TIME_ZONE,
    Flag::new("group-by", "LABEL", "Group monitors by the values of this label"),
    Flag::new("title", "TITLE", "Title of the report"),
    Flag::switch(
        "public",
        true,
        "Omit targets and internal names, so that the report can be shared with customers",
    ),
];

fn parse_period(flag: &str, text: &str) -> Result<Value> {
    let unit = CalendarUnit::parse_lenient(text)
        .map_err(|error| UsageError(format!("invalid value '{text}' for {flag}: {error}")))?;
    Ok(json!(unit))
}

fn print_next_report(schedule: &ReportSchedule) {
    let time = times::display(schedule.state.next_at);
    print::line(&format!("{}: the next report will be sent on {time}", schedule.name));
    print_warning(schedule);
}

fn print_warning(schedule: &ReportSchedule) {
    if let Some(warning) = &schedule.state.warning {
        print::stderr_line(&format!("Warning: {}: {warning}", schedule.name));
    }
}

impl Resource for ReportSchedule {
    const PATH: &str = "report-schedules";
    const TYPE_NAME: &str = "report schedule";
    const LIST_COMMAND: &str = "report-schedules list";
    const COLUMNS: &[&str] = &["NAME", "EVERY", "NEXT", "TO"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List report schedules and their delivery status"),
            (Verb::Show, "Show a report schedule"),
            (Verb::Create, "Create a report schedule"),
            (Verb::Edit, "Edit a report schedule"),
            (Verb::Delete, "Delete a report schedule"),
        ],
        filters: &[SOURCE_FILTER, teams::FILTER],
        flags: &[FLAGS, &[teams::OWNER.field("labels.team")]],
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(id, name);

    fn row(&self) -> Vec<String> {
        let format_recipient = |address: &String| match self
            .state
            .mails
            .iter()
            .find(|email| email.recipient == *address)
        {
            None => address.clone(),
            Some(ReportMail { sent_at: Some(time), .. }) => {
                format!("{address} (sent {})", times::display_stable(*time))
            }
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

    fn print_list(schedules: &mut [Self]) {
        print_rows(schedules);
        schedules.iter().for_each(print_warning);
    }

    fn print_saved(&self, _action: &str) {
        print_next_report(self);
    }
}
