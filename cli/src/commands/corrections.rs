//! The `hyperverge corrections` commands.

use super::{MonitorSelector, Resource, ResourceArg, list, run_action};
use crate::print::{self, row};
use crate::session::{Output, client, parse_argument};
use anyhow::Result;
use hyperverge_api_types::{Correction, NewCorrection, Page};
use hyperverge_control_core::uptime::CorrectionKind;

/// Commands for uptime corrections.
#[derive(Debug, clap::Subcommand)]
pub enum CorrectionsCommand {
    /// List corrections, most recent first.
    List(Output),
    /// Exclude a past period from uptime calculations.
    Exclude(CorrectionOptions),
    /// Record a past period as downtime.
    AddOutage(CorrectionOptions),
    /// Delete a correction, identified by its ID or its reason.
    Delete(ResourceArg),
}

/// The period and monitors that a correction applies to.
#[derive(Debug, clap::Args)]
pub struct CorrectionOptions {
    /// The reason for the correction, shown on status pages and in reports.
    reason: String,
    #[command(flatten)]
    selected: MonitorSelector,
    /// Start of the period, in UTC unless an offset is given.
    #[arg(long, value_name = "TIME")]
    from: String,
    /// End of the period.
    #[arg(long, value_name = "TIME", alias = "until")]
    to: String,
}

impl CorrectionsCommand {
    pub(crate) async fn run(self) -> Result<()> {
        let (kind, options) = match self {
            Self::List(output) => return list::<Correction>(output).await,
            Self::Delete(selector) => {
                return run_action::<Correction>(&selector, None, "deleted").await;
            }
            Self::Exclude(options) => (CorrectionKind::Exclude, options),
            Self::AddOutage(options) => (CorrectionKind::Outage, options),
        };

        let request = NewCorrection {
            kind,
            labels: options.selected.labels()?,
            monitors: options.selected.monitor,
            starts_at: parse_argument("starts_at", &options.from)?,
            ends_at: parse_argument("ends_at", &options.to)?,
            reason: options.reason,
        };
        let correction: Correction = client()?.post(Correction::PATH, &request).await?;
        print::table(Correction::COLUMNS, &[correction.row()]);
        Ok(())
    }
}

impl Resource for Correction {
    type List = Page<Self>;
    const PATH: &str = "corrections";
    const TYPE_NAME: &str = "correction";
    const COLUMNS: &[&str] = &["ID", "KIND", "FROM", "TO", "MONITORS", "REASON"];

    fn id(&self) -> String {
        self.span.id.to_string()
    }

    fn name(&self) -> String {
        self.span.reason.clone()
    }

    fn row(&self) -> Vec<String> {
        let labels = self.labels.iter().map(|(name, value)| format!("{name}={value}"));
        let selectors = Vec::from_iter(self.monitors.iter().cloned().chain(labels)).join(", ");
        let span = &self.span;
        let monitors = format!("{}: {selectors}", self.monitor_count);
        row![span.id, span.kind, span.starts_at, span.ends_at, monitors, span.reason]
    }
}
