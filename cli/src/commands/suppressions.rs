//! The `hyperverge silences` and `hyperverge maintenance` commands.

use super::{
    ManagedListArgs, NoRepeatOptions, RepeatOptions, Resource, ResourceArg, parse_labels,
    run_action,
};
use crate::clock;
use crate::print::{self, row};
use crate::session::{Output, client, decode_and_warn, parse_argument, parse_optional_argument};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{
    MaintenanceWindow, Matchers, NewMaintenanceWindow, NewSilence, Page, Silence, Suppression,
    SuppressionState, Timestamp,
};
use hyperverge_protocol::duration::Span;
use serde::Serialize;

impl Resource for Silence {
    type List = Page<Self>;
    const PATH: &str = "silences";
    const TYPE_NAME: &str = "silence";
    const COLUMNS: &[&str] = &["ID", "COMMENT", "STATE", "ENDS"];

    fn id(&self) -> String {
        self.shared.id.to_string()
    }

    fn name(&self) -> String {
        self.comment.clone()
    }

    fn has_ended(&self) -> bool {
        self.shared.state.is(SuppressionState::Expired)
    }

    fn row(&self) -> Vec<String> {
        row![self.shared.id, self.comment, self.shared.state, self.shared.ends_at]
    }
}

impl Resource for MaintenanceWindow {
    type List = Page<Self>;
    const PATH: &str = "maintenance-windows";
    const TYPE_NAME: &str = "maintenance window";
    const COLUMNS: &[&str] = &["ID", "NAME", "STATE", "STARTS", "ENDS"];

    fn id(&self) -> String {
        self.shared.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn has_ended(&self) -> bool {
        self.shared.state.is(SuppressionState::Expired)
    }

    fn row(&self) -> Vec<String> {
        row![
            self.shared.id,
            self.name,
            self.shared.state,
            self.shared.starts_at,
            self.shared.ends_at
        ]
    }
}

/// Commands for silences and for maintenance windows.
#[derive(Debug, Subcommand)]
pub enum SuppressionsCommand<O: clap::Args, L: clap::Args> {
    /// List active, scheduled and expired entries.
    List(L),
    /// Suppress notifications for a period of time.
    Create {
        /// The reason, which is shown to other users.
        text: String,
        /// Name of a monitor, or `*` for all monitors.
        #[arg(long)]
        monitor: Vec<String>,
        /// Match monitors with this label, such as team=payments.
        #[arg(long, value_name = "NAME=VALUE")]
        label: Vec<String>,
        /// Start time, in RFC 3339 format. Defaults to now.
        #[arg(long, value_name = "TIME")]
        from: Option<String>,
        /// End time, in RFC 3339 format.
        #[arg(long, value_name = "TIME", required_unless_present = "duration")]
        until: Option<String>,
        /// How long to suppress notifications, such as 30m or 2h.
        #[arg(long = "for", value_name = "TIME", conflicts_with = "until")]
        duration: Option<Span>,
        #[command(flatten)]
        repeats: O,
    },
    /// End a silence or maintenance window now.
    End(ResourceArg),
}

/// Runs `hyperverge silences …`.
pub(crate) async fn run_silences(
    command: SuppressionsCommand<NoRepeatOptions, Output>,
) -> Result<()> {
    let to_request = |silence, _| Ok(silence);
    run(command, to_request, |silence: Silence| silence.shared).await
}

/// Runs `hyperverge maintenance …`.
pub(crate) async fn run_maintenance(
    command: SuppressionsCommand<RepeatOptions, ManagedListArgs>,
) -> Result<()> {
    let to_request = |silence, repeats: RepeatOptions| {
        let NewSilence { comment, matchers, starts_at, ends_at, .. } = silence;
        Ok(NewMaintenanceWindow {
            name: comment,
            matchers,
            starts_at,
            ends_at,
            repeats: repeats.into_repeats()?,
        })
    };
    run(command, to_request, |window: MaintenanceWindow| window.shared).await
}

fn add_span(start: Timestamp, span: Span) -> Timestamp {
    Timestamp(start.0.saturating_add_unsigned(span.as_millis()))
}

/// Runs a command for resource type `R`. `to_request` converts the common fields into the create
/// request for `R`.
async fn run<R: Resource, N: Serialize, O: clap::Args>(
    command: SuppressionsCommand<O, impl clap::Args + Into<ManagedListArgs>>,
    to_request: fn(NewSilence, O) -> Result<N>,
    common_fields: fn(R) -> Suppression,
) -> Result<()> {
    match command {
        SuppressionsCommand::List(args) => args.into().list::<R>().await,
        SuppressionsCommand::Create { text, monitor, label, from, until, duration, repeats } => {
            let starts_at = parse_optional_argument("starts_at", from.as_deref())?;
            let ends_at = match duration {
                Some(span) => add_span(starts_at.unwrap_or_else(clock::now), span),
                None => parse_argument("ends_at", &until.unwrap_or_default())?,
            };

            let silence = NewSilence {
                comment: text,
                matchers: Matchers { monitors: monitor, labels: parse_labels(&label)? },
                incident_id: None,
                starts_at,
                ends_at,
            };
            let body = to_request(silence, repeats)?;

            let suppression =
                common_fields(decode_and_warn(&client()?.post(R::PATH, &body).await?)?);
            print::line(&format!("{} until {}", suppression.id, suppression.ends_at));
            for name in suppression.unknown_monitors {
                print::line(&format!("No monitor is called {name}"));
            }
            Ok(())
        }
        SuppressionsCommand::End(selector) => run_action::<R>(&selector, None, "ended").await,
    }
}
