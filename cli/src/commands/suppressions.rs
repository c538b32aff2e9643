//! The `hyperverge silences` and `hyperverge maintenance` commands.

use crate::client::Client;
use crate::commands::flags::{END, LABEL_SELECTOR, NAME, SOURCE_FILTER, START};
use crate::print::{self, row};
use crate::resource::{
    Definition, Flag, Resource, ResourceArg, StandardVerbs, UpdateMethod, Verb, parse, run_action,
};
use crate::session::find_monitor_id;
use crate::syntax::UsageError;
use crate::{clock, fields, teams, times};
use anyhow::{Result, bail};
use hyperverge_api_types::{
    MaintenanceWindow, Matchers, Repeats, Silence, Suppression, SuppressionState, Timestamp,
};
use serde::Deserialize;
use serde_json::{Value, json};

const ACTIVE_FILTER: Flag = Flag::switch("active", true, "Only list active entries");

const MATCH_MONITORS: Flag =
    Flag::list("monitor", "MONITOR", "Monitors to include, or '*' for all monitors")
        .field("matchers.monitors")
        .short('m');
const MATCH_LABELS: Flag = LABEL_SELECTOR.field("matchers.labels");

const END_FLAGS: &[Flag] = &[
    END.required(),
    Flag::new("for", "DURATION", "How long to suppress alerts, such as 30m or 2h")
        .short('d')
        .conflicts_with(&["until"]),
];

const SILENCE_FLAGS: &[Flag] = &[
    Flag::new("comment", "REASON", "Reason for the silence, shown to other users"),
    MATCH_MONITORS.only_for(Verb::Create),
    MATCH_LABELS.only_for(Verb::Create),
    START.only_for(Verb::Create),
];

const MAINTENANCE_FLAGS: &[Flag] = &[
    NAME,
    Flag::new("add-monitor", "MONITOR", "Add a monitor").adds_to("matchers.monitors"),
    Flag::new("remove-monitor", "MONITOR", "Remove a monitor").removes_from("matchers.monitors"),
    Flag::switch("daily", true, "Repeat every day").conflicts_with(&["weekly", "monthly"]),
    Flag::list("weekly", "DAYS", "Repeat on these days of the week, such as saturday,sunday")
        .conflicts_with(&["monthly"]),
    Flag::list(
        "monthly",
        "DAYS",
        "Repeat on these days of the month, such as 15 or 'first sunday'",
    ),
    Flag::new(
        "time-zone",
        "ZONE",
        "Time zone of a recurring window. Defaults to your local time zone",
    )
    .field("repeats.time_zone"),
    Flag::new("repeat-until", "TIME", "When to stop repeating")
        .field("repeats.until")
        .parser(parse::future_time),
];

const TEAM: Flag = teams::OWNER.field("matchers.labels.team").only_for(Verb::Create);

impl Resource for Silence {
    const PATH: &str = "silences";
    const TYPE_NAME: &str = "silence";
    const LIST_COMMAND: &str = "silences list";
    const COLUMNS: &[&str] = &["ID", "COMMENT", "STATE", "ENDS", "MONITORS"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List active, scheduled and expired silences"),
            (Verb::Show, "Show a silence"),
            (Verb::Create, "Silence alerts for a period of time"),
            (Verb::Edit, "Edit or extend a silence"),
            (Verb::Delete, "End a silence now"),
        ],
        verb_aliases: &[(Verb::Delete, "end"), (Verb::Delete, "expire")],
        filters: &[ACTIVE_FILTER, teams::FILTER],
        flags: &[SILENCE_FLAGS, END_FLAGS, &[TEAM]],
        positionals: &["comment", "monitor"],
        deleted_message: "ended",
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(shared.id, comment);

    fn has_ended(&self) -> bool {
        self.shared.state.is(SuppressionState::Expired)
    }

    fn row(&self) -> Vec<String> {
        let mut scope = describe_monitors(&self.shared);
        if let Some(id) = self.incident_id {
            let separator = if scope.is_empty() { "" } else { "; " };
            scope += &format!("{separator}incident {id} and any grouped under it");
        }
        row![self.shared.id, self.comment, self.shared.state, self.shared.ends_at, scope]
    }

    async fn prepare_create(client: &Client, body: &mut Value) -> Result<()> {
        infer_matchers(client, body, "comment").await?;
        fields::set_default(body, "comment", json!("Silenced from the CLI"));
        resolve_duration(body, &Value::Null)
    }

    fn prepare_edit(patch: &mut Value, current: &Value) -> Result<()> {
        resolve_duration(patch, current)
    }

    fn print_saved(&self, _action: &str) {
        print_saved(&self.shared);
    }
}

impl Resource for MaintenanceWindow {
    const PATH: &str = "maintenance-windows";
    const TYPE_NAME: &str = "maintenance window";
    const LIST_COMMAND: &str = "maintenance list";
    const COLUMNS: &[&str] = &["ID", "NAME", "STATE", "STARTS", "ENDS", "REPEATS", "MONITORS"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List active, scheduled and past maintenance windows"),
            (Verb::Show, "Show a maintenance window"),
            (
                Verb::Create,
                "Schedule a maintenance window. It starts now unless you specify --from",
            ),
            (Verb::Edit, "Edit a maintenance window"),
            (Verb::Delete, "End or cancel a maintenance window, including all future occurrences"),
        ],
        verb_aliases: &[(Verb::Delete, "end"), (Verb::Delete, "cancel")],
        filters: &[ACTIVE_FILTER, teams::FILTER, SOURCE_FILTER],
        flags: &[&[MATCH_MONITORS, MATCH_LABELS, START], END_FLAGS, MAINTENANCE_FLAGS, &[TEAM]],
        deletion_warning: Some(
            "this also cancels any future occurrences, which `maintenance end-occurrence` keeps",
        ),
        update: UpdateMethod::Put,
        positionals: &["name", "monitor"],
        deleted_message: "ended",
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(shared.id, name);

    fn has_ended(&self) -> bool {
        self.shared.state.is(SuppressionState::Expired)
    }

    fn row(&self) -> Vec<String> {
        let Suppression { id, state, starts_at, ends_at, .. } = &self.shared;
        let starts_at = self.next_starts_at.unwrap_or(*starts_at);
        let ends_at = self.next_ends_at.unwrap_or(*ends_at);
        let repeats = match Repeats::deserialize(json!(self.repeats)) {
            _ if self.repeats.is_none() => "no".to_owned(),
            Ok(Repeats { until: Some(until), .. }) => {
                format!("until {}", times::display_stable(until))
            }
            _ => "yes".to_owned(),
        };
        row![id, self.name, state, starts_at, ends_at, repeats, describe_monitors(&self.shared)]
    }

    /// Omits windows that were replaced or cancelled before their start, because they never applied.
    fn print_list(windows: &mut [Self]) {
        let is_listed = |window: &&Self| {
            let repeats = Repeats::deserialize(json!(window.repeats)).ok();
            let end = repeats.and_then(|repeats| repeats.until).unwrap_or(window.shared.ends_at);
            !window.has_ended() || end > window.shared.starts_at
        };
        let rows = Vec::from_iter(windows.iter().filter(is_listed).map(Self::row));
        print::table(Self::COLUMNS, &rows);
    }

    async fn prepare_create(client: &Client, body: &mut Value) -> Result<()> {
        infer_matchers(client, body, "name").await?;
        fields::set_default(body, "name", json!("Scheduled maintenance"));
        Self::prepare_edit(body, &Value::Null)
    }

    fn prepare_edit(patch: &mut Value, current: &Value) -> Result<()> {
        resolve_duration(patch, current)?;
        keep_duration(patch, current);
        resolve_recurrence(patch, current)
    }

    fn print_saved(&self, _action: &str) {
        print_saved(&self.shared);
    }
}

/// Commands for maintenance windows.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum MaintenanceCommand {
    #[command(flatten)]
    Standard(StandardVerbs<MaintenanceWindow>),
    /// End the maintenance that is in progress, and keep the window's future occurrences.
    EndOccurrence(ResourceArg),
}

impl MaintenanceCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::Standard(verb) => verb.run().await,
            Self::EndOccurrence(window) => {
                run_action::<MaintenanceWindow>(&window, Some("end-occurrence"), "occurrence ended")
                    .await
            }
        }
    }
}

/// Lists the monitor names, followed by the label selector that they must also match.
fn describe_monitors(suppression: &Suppression) -> String {
    let matchers = Matchers::deserialize(json!(suppression.matchers)).unwrap_or_default();
    let names = matchers.monitors.join(",");
    let selector = matchers.selector.and(&matchers.labels).to_string();
    let separator = if names.is_empty() || selector.is_empty() { "" } else { " with " };
    format!("{names}{separator}{selector}")
}

/// Treats `create shop --for 1h` as `--monitor shop`, if a monitor has that name.
async fn infer_matchers(client: &Client, body: &mut Value, text_field: &str) -> Result<()> {
    if body.get("matchers").is_none()
        && let Some(name) = body[text_field].as_str()
        && find_monitor_id(client, name).await?.is_some()
    {
        body["matchers"] = json!({ "monitors": [name] });
    }
    fields::set_default(body, "matchers", json!({}));
    Ok(())
}

/// Converts `--for` to an end time. For a one-off period that has started, it counts from now.
fn resolve_duration(body: &mut Value, current: &Value) -> Result<()> {
    let Value::String(text) = fields::take(body, "for") else { return Ok(()) };
    let span = text.parse().map_err(|error| UsageError(format!("--for {error}")))?;

    let start_of = |resource: &Value| resource["starts_at"].as_str()?.parse::<Timestamp>().ok();
    let now = clock::now();
    let current_start =
        start_of(current).filter(|start| *start > now || current["repeats"].is_object());
    body["ends_at"] = json!(times::add_span(start_of(body).or(current_start).unwrap_or(now), span));
    Ok(())
}

/// Moves the end along with the start, unless the patch sets both.
fn keep_duration(patch: &mut Value, current: &Value) {
    let parse = |time: &Value| time.as_str()?.parse::<Timestamp>().ok();
    let times = [&patch["starts_at"], &current["starts_at"], &current["ends_at"]].map(parse);
    if let [Some(new_start), Some(start), Some(end)] = times {
        fields::set_default(patch, "ends_at", json!(Timestamp(new_start.0 + (end.0 - start.0))));
    }
}

/// Converts `--daily`, `--weekly` and `--monthly` to a recurrence rule, replacing any existing one.
fn resolve_recurrence(body: &mut Value, current: &Value) -> Result<()> {
    let [daily, weekly, monthly] =
        ["daily", "weekly", "monthly"].map(|flag| fields::take(body, flag));
    if daily.is_null() && weekly.is_null() && monthly.is_null() {
        if body.get("repeats").is_some_and(Value::is_object) && current["repeats"].is_null() {
            bail!(UsageError::new("a recurring window requires --daily, --weekly or --monthly"));
        }
        return Ok(());
    }

    let rule = body["repeats"].as_object().or(current["repeats"].as_object());
    let mut rule = rule.cloned().unwrap_or_default();
    for (field, days) in [("on", weekly), ("monthly", monthly)] {
        if days.is_array() {
            rule.insert(field.to_owned(), days);
        } else if let Some(old_days) = rule.get_mut(field) {
            *old_days = json!([]);
        }
    }
    rule.entry("time_zone")
        .or_insert_with(|| json!(times::local_zone().iana_name().unwrap_or("UTC")));
    body["repeats"] = rule.into();
    Ok(())
}

fn print_saved(suppression: &Suppression) {
    print::line(&format!(
        "{} until {}",
        suppression.id,
        times::display_stable(suppression.ends_at)
    ));
    if suppression.starts_at > clock::now() {
        print::stderr_line(&format!("It starts on {}.", times::display(suppression.starts_at)));
    }
    for name in &suppression.unknown_monitors {
        print::line(&format!("Warning: no monitor is named {name}"));
    }
}
