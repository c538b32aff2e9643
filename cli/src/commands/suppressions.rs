//! The `hyperverge silences` and `hyperverge maintenance` commands.

use super::{Named, Once, RepeatOptions, Resource, act, labels, list};
use crate::clock;
use crate::print::{self, row};
use crate::session::{Output, argument, client, optional_argument};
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
    const NOUN: &str = "silence";
    const HEAD: &[&str] = &["ID", "COMMENT", "STATE", "ENDS"];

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
    const NOUN: &str = "maintenance window";
    const HEAD: &[&str] = &["ID", "NAME", "STATE", "STARTS", "ENDS"];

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
pub enum SuppressionsCommand<O: clap::Args> {
    /// List active, scheduled and expired entries.
    List(Output),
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
    End(Named),
}

/// Runs `hyperverge silences …`.
pub(crate) async fn silences(command: SuppressionsCommand<Once>) -> Result<()> {
    let request = |new, _| Ok(new);
    run(command, request, |created: Silence| created.shared).await
}

/// Runs `hyperverge maintenance …`.
pub(crate) async fn maintenance(command: SuppressionsCommand<RepeatOptions>) -> Result<()> {
    let request = |new, repeats: RepeatOptions| {
        let NewSilence { comment, matchers, starts_at, ends_at, .. } = new;
        Ok(NewMaintenanceWindow {
            name: comment,
            matchers,
            starts_at,
            ends_at,
            repeats: repeats.read()?,
        })
    };
    run(command, request, |created: MaintenanceWindow| created.shared).await
}

fn after(start: Timestamp, span: Span) -> Timestamp {
    Timestamp(start.0.saturating_add_unsigned(span.as_millis()))
}

/// Runs a command for resource type `R`. `to_request` converts the common fields into the create
/// request for `R`.
async fn run<R: Resource, N: Serialize, O: clap::Args>(
    command: SuppressionsCommand<O>,
    request: fn(NewSilence, O) -> Result<N>,
    shared: fn(R) -> Suppression,
) -> Result<()> {
    match command {
        SuppressionsCommand::List(output) => list::<R>(output).await,
        SuppressionsCommand::Create { text, monitor, label, from, until, duration, repeats } => {
            let starts_at = optional_argument("starts_at", from.as_deref())?;
            let ends_at = match duration {
                Some(span) => after(starts_at.unwrap_or_else(clock::now), span),
                None => argument("ends_at", &until.unwrap_or_default())?,
            };

            let new = NewSilence {
                comment: text,
                matchers: Matchers { monitors: monitor, labels: labels(&label)? },
                incident_id: None,
                starts_at,
                ends_at,
            };
            let new = request(new, repeats)?;

            let created = shared(client()?.post(R::PATH, &new).await?);
            print::line(&format!("{} until {}", created.id, created.ends_at));
            for name in created.unknown_monitors {
                print::line(&format!("No monitor is called {name}"));
            }
            Ok(())
        }
        SuppressionsCommand::End(named) => act::<R>(&named, None, "ended").await,
    }
}
