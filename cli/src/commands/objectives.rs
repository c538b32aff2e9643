//! The `hyperverge objectives` commands.

use super::{ManagedListArgs, MonitorSelector, Resource, ResourceArg, run_action};
use crate::client::Paginator;
use crate::print::{self, row};
use crate::session::{client, decode_and_warn, parse_argument, parse_optional_argument};
use anyhow::Result;
use hyperverge_api_types::{Objective, Page};
use hyperverge_control_core::objective::{ObjectiveSpec, ObjectiveStatus};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::time_text::{format_elapsed, format_percent};

/// Commands for service level objectives (SLOs).
#[derive(Debug, clap::Subcommand)]
pub enum ObjectivesCommand {
    /// List SLOs, starting with the smallest remaining error budget.
    List(ManagedListArgs),
    /// Create an SLO.
    Create(Box<ObjectiveOptions>),
    /// Delete an SLO.
    Delete(ResourceArg),
}

/// Arguments for `hyperverge objectives create`.
#[derive(Debug, clap::Args)]
pub struct ObjectiveOptions {
    name: String,
    #[command(flatten)]
    selected: MonitorSelector,
    /// Percentage of time that the objective must be met, such as 99.9.
    #[arg(long, value_name = "PERCENT")]
    target: String,
    /// Maximum acceptable response time, such as 300ms. If omitted, only outages count against the
    /// SLO.
    #[arg(long, value_name = "DURATION")]
    latency: Option<String>,
    /// Length of the rolling window, or `month` for the calendar month.
    #[arg(long, default_value = "30d")]
    window: String,
    /// Time zone that defines the calendar month. Defaults to UTC.
    #[arg(long, value_name = "ZONE", alias = "timezone")]
    time_zone: Option<String>,
    /// Count time in maintenance windows towards the SLO.
    #[arg(long)]
    count_maintenance: bool,
    /// Channel to notify when the error budget is burning too fast.
    #[arg(long, value_name = "CHANNEL", value_delimiter = ',')]
    notify: Vec<String>,
    /// Don't open an incident when the error budget is burning too fast.
    #[arg(long)]
    no_alerts: bool,
    /// Display name for customer-facing reports.
    #[arg(long)]
    title: Option<String>,
}

impl ObjectivesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(args) if args.output.is_table() => {
                print_table(&args.path::<Objective>()).await
            }
            Self::List(args) => args.list::<Objective>().await,
            Self::Create(options) => create(*options).await,
            Self::Delete(selector) => run_action::<Objective>(&selector, None, "deleted").await,
        }
    }
}

async fn print_table(path: &str) -> Result<()> {
    let mut objectives: Vec<Objective> =
        Paginator::new(&client()?, path).fetch_all::<Page<Objective>, _>().await?;
    let remaining_budget = |objective: &Objective| {
        objective.state.as_ref().and_then(|state| state.budget.left).unwrap_or(0.0)
    };
    objectives.sort_by(|a, b| remaining_budget(a).total_cmp(&remaining_budget(b)));
    print::table(Objective::COLUMNS, &Vec::from_iter(objectives.iter().map(Objective::row)));
    Ok(())
}

async fn create(options: ObjectiveOptions) -> Result<()> {
    let spec = ObjectiveSpec {
        name: options.name,
        title: options.title,
        labels: options.selected.labels()?,
        monitors: options.selected.monitor,
        target: parse_argument("target", &options.target)?,
        latency: parse_optional_argument("latency", options.latency.as_deref())?,
        window: parse_argument("window", &options.window)?,
        time_zone: options.time_zone,
        count_maintenance: options.count_maintenance,
        alerts: !options.no_alerts,
        notify: options.notify,
    };

    let objective: Objective = decode_and_warn(&client()?.post(Objective::PATH, &spec).await?)?;
    print::line(&format!("{}: created", objective.name));
    Ok(())
}

impl Resource for Objective {
    type List = Page<Self>;
    const PATH: &str = "objectives";
    const TYPE_NAME: &str = "objective";
    const COLUMNS: &[&str] =
        &["NAME", "TARGET", "WINDOW", "STATUS", "ACHIEVED", "BUDGET LEFT", "MONITORS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let criterion =
            self.latency.as_ref().map_or("up".to_owned(), |latency| format!("within {latency}"));
        let target = format!("{}% {criterion}", self.target);
        let Some(state) = &self.state else {
            return row![self.name, target, self.window, "not calculated", "", "", ""];
        };

        let budget = &state.budget;
        let margin = format_elapsed(TimeDelta::from_millis(
            ((budget.allowed_seconds - budget.bad_seconds).abs() * 1e3) as i64,
        ));
        let remaining_budget = match budget.left {
            Some(fraction) if fraction >= 0.0 => {
                format!("{} ({margin})", format_percent(fraction, 0))
            }
            Some(_) => format!("none ({margin} over)"),
            None => String::new(),
        };
        let achieved_percent =
            budget.achieved.map(|ratio| format_percent(ratio, 3)).unwrap_or_default();
        let monitors = match state.monitors_without_data {
            0 => state.monitors.to_string(),
            count => format!("{} ({count} without data)", state.monitors),
        };

        // A monthly SLO can be below target without being missed, because the rest of the month may
        // make up for it.
        let is_below_target = budget
            .achieved
            .is_some_and(|ratio| (ratio * 1e6).round() < (self.target * 1e4).round());
        let status = match budget.status.is(ObjectiveStatus::Met) {
            // Version 0.3.0 reports `met` even if no monitor has data.
            true if state.monitors_without_data == state.monitors => "no data now".to_owned(),
            false if budget.status.is(ObjectiveStatus::Unknown) && budget.achieved.is_some() => {
                "no data now".to_owned()
            }
            true if is_below_target => "below target so far".to_owned(),
            _ => budget.status.to_string(),
        };

        row![self.name, target, self.window, status, achieved_percent, remaining_budget, monitors]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn slo_without_data_is_not_reported_as_met() {
        let status = |(status, monitors, without_data): (&str, u32, u32)| {
            let timestamp = "2026-01-01T00:00:00Z";
            let budget = json!({ "status": status, "achieved": 1, "allowed_seconds": 1,
                "bad_seconds": 0, "good_seconds": 100, "unknown_seconds": 0 });
            let state = json!({ "at": timestamp, "from": timestamp, "to": timestamp, "budget": budget, "curve": [],
                "burn_rates": {}, "monitors": monitors, "monitors_without_data": without_data });
            let objective = json!({ "id": "0".repeat(32), "name": "shop", "monitors": [],
                "labels": {}, "target": 99, "window": "30d", "count_maintenance": false,
                "alerts": true, "notify": [], "state": state, "revision": 1,
                "created_at": timestamp, "updated_at": timestamp });
            serde_json::from_value::<Objective>(objective).unwrap().row().remove(3)
        };
        assert_eq!(status(("met", 2, 0)), "met");
        assert_eq!(
            [("met", 2, 2), ("met", 0, 0), ("unknown", 2, 1)].map(status),
            ["no data now"; 3]
        );
    }
}
