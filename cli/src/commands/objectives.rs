//! The `hyperverge slos` commands.

use crate::client::Client;
use crate::commands::flags::{
    ADD_CHANNEL, LABEL_SELECTOR, MONITORS, NAME, REMOVE_CHANNEL, SOURCE_FILTER, TIME_ZONE,
};
use crate::fields;
use crate::print::row;
use crate::resource::{Definition, Flag, Resource, Verb, parse, print_rows};
use crate::teams;
use anyhow::Result;
use hyperverge_api_types::Objective;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_core::time_text::{format_elapsed, format_percent};
use serde_json::Value;

const FLAGS: &[Flag] = &[
    NAME,
    MONITORS,
    Flag::new("add-monitor", "MONITOR", "Add a monitor").adds_to("monitors"),
    Flag::new("remove-monitor", "MONITOR", "Remove a monitor").removes_from("monitors"),
    LABEL_SELECTOR,
    Flag::new("target", "PERCENT", "Target percentage, such as 99.9")
        .parser(parse::number)
        .required(),
    Flag::new(
        "latency",
        "DURATION",
        "Response time threshold, such as 300ms. If omitted, the SLO measures uptime",
    ),
    Flag::new(
        "window",
        "WINDOW",
        "Length of the rolling window, or `month` for the calendar month",
    )
    .create_default("30d"),
    TIME_ZONE,
    Flag::switch("count-maintenance", true, "Count time in maintenance windows towards the SLO"),
    Flag::list("notify", "CHANNEL", "Channels that receive burn rate alerts"),
    ADD_CHANNEL,
    REMOVE_CHANNEL,
    Flag::switch("no-alerts", false, "Turn off burn rate alerts").field("alerts"),
    Flag::switch("alerts", true, "Turn on burn rate alerts")
        .only_for(Verb::Edit)
        .conflicts_with(&["no-alerts"]),
    Flag::new("title", "TITLE", "Display name for customer reports"),
];

impl Resource for Objective {
    const PATH: &str = "objectives";
    const TYPE_NAME: &str = "SLO";
    const LIST_COMMAND: &str = "slos list";
    const COLUMNS: &[&str] =
        &["NAME", "TARGET", "WINDOW", "STATUS", "ACHIEVED", "BUDGET LEFT", "MONITORS"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List SLOs, starting with the smallest remaining error budget"),
            (Verb::Show, "Show an SLO and its error budget"),
            (Verb::Create, "Create an SLO"),
            (Verb::Edit, "Edit an SLO"),
            (Verb::Delete, "Delete an SLO"),
        ],
        filters: &[SOURCE_FILTER, teams::FILTER],
        flags: &[FLAGS, &[teams::OWNER.field("labels.team")]],
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(id, name);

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

        let status = budget.status_text();
        row![self.name, target, self.window, status, achieved_percent, remaining_budget, monitors]
    }

    async fn prepare_create(_client: &Client, body: &mut Value) -> Result<()> {
        let first_monitor = body.pointer("/monitors/0").cloned().unwrap_or_default();
        fields::set_default(body, "name", first_monitor);
        Ok(())
    }

    fn print_list(objectives: &mut [Self]) {
        let remaining_budget = |objective: &Self| {
            objective.state.as_ref().and_then(|state| state.budget.left).unwrap_or(0.0)
        };
        objectives.sort_by(|a, b| remaining_budget(a).total_cmp(&remaining_budget(b)));
        print_rows(objectives);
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
        assert_eq!(status(("unknown", 2, 1)), "no data now");
    }
}
