//! The `hyperverge routes` commands.

use super::new_route::NewRouteOptions;
use super::{ManagedListArgs, Resource, ResourceArg, parse_labels, run_action};
use crate::print::{self, display_or_empty, row};
use crate::session::{Output, client, decode_and_warn, parse_optional_argument};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{Page, Route, RouteTest, RouteTestResult};
use serde_json::{Value, json};

impl Resource for Route {
    type List = Page<Self>;
    const PATH: &str = "routes";
    const TYPE_NAME: &str = "route";
    const COLUMNS: &[&str] = &["NAME", "MATCHES", "CHANNELS", "ESCALATES", "HOURS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let steps = format_list(&json!(self.escalate));
        let hours = format_list(&json!(self.hours));
        let matches = Some(format_fields(&json!(self.matches))).filter(|text| !text.is_empty());
        let matches = matches.unwrap_or_else(|| "every monitor".to_owned());
        row![self.name, matches, self.channels.join(", "), steps, hours]
    }
}

/// Formats an object's non-empty fields as `name: value`, including fields unknown to this version.
fn format_fields(object: &Value) -> String {
    let fields =
        object.as_object().into_iter().flatten().map(|(name, value)| (name, format_value(value)));
    let non_empty_fields = fields.filter(|(_, value)| !value.is_empty());
    non_empty_fields.map(|(name, value)| format!("{name}: {value}")).collect::<Vec<_>>().join(", ")
}

/// Formats a value without JSON punctuation, for example as `critical warning` or `team=payments`.
fn format_value(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(format_value).collect::<Vec<_>>().join(" "),
        Value::Object(pairs) => {
            let pairs = pairs.iter().map(|(name, value)| format!("{name}={}", format_value(value)));
            pairs.collect::<Vec<_>>().join(" ")
        }
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Formats each object in a list with [`format_fields`].
fn format_list(list: &Value) -> String {
    list.as_array().into_iter().flatten().map(format_fields).collect::<Vec<_>>().join("; ")
}

/// Commands for routes.
#[derive(Debug, Subcommand)]
pub enum RoutesCommand {
    /// List all routes.
    List(ManagedListArgs),
    /// Create a route.
    Create {
        #[command(flatten)]
        route: NewRouteOptions,
        #[command(flatten)]
        output: Output,
    },
    /// Show who would be notified of an incident.
    Test {
        /// Name of the failing monitor.
        #[arg(long)]
        monitor: Option<String>,
        /// Label of the incident, such as team=payments.
        #[arg(long, value_name = "NAME=VALUE")]
        label: Vec<String>,
        /// Severity of the incident: critical, warning or info.
        #[arg(long)]
        severity: Option<String>,
        /// Subject of the incident, such as region or latency. Defaults to monitor.
        #[arg(long)]
        subject: Option<String>,
        /// Start time of the incident, in RFC 3339 format. Defaults to now.
        #[arg(long, value_name = "TIME")]
        at: Option<String>,
        #[command(flatten)]
        output: Output,
    },
    /// Delete a route.
    Delete(ResourceArg),
}

impl RoutesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(args) => args.list::<Route>().await,
            Self::Create { route, output } => {
                let body = route.into_body()?;
                let response = decode_and_warn(&client()?.post(Route::PATH, &body).await?)?;
                output
                    .print(&response, |route: &Route| print::table(Route::COLUMNS, &[route.row()]))
            }
            Self::Test { monitor, label, severity, subject, at, output } => {
                let test = RouteTest {
                    monitor,
                    labels: Some(parse_labels(&label)?).filter(|labels| !labels.is_empty()),
                    severity: parse_optional_argument("severity", severity.as_deref())?,
                    verdict: None,
                    scope: None,
                    subject: parse_optional_argument("subject", subject.as_deref())?,
                    at: parse_optional_argument("at", at.as_deref())?,
                };
                let response = client()?.post("routes/test", &test).await?;
                output.print(&response, |result| {
                    print::line(&describe_recipients(result));
                    describe_suppressions(result).for_each(|note| print::stderr_line(&note));
                })
            }
            Self::Delete(selector) => run_action::<Route>(&selector, None, "deleted").await,
        }
    }
}

/// Lists the channels that would be notified, or explains why there are none.
fn describe_recipients(result: &RouteTestResult) -> String {
    if result.channels.is_empty() {
        format!("Nobody would be notified: {}", display_or_empty(&result.why))
    } else {
        result.channels.join(", ")
    }
}

/// Explains what suppresses the notification. The caller writes this to standard error, because
/// scripts read the channel names from standard output.
fn describe_suppressions(result: &RouteTestResult) -> impl Iterator<Item = String> {
    let active = result.hold.iter().map(|suppression| {
        format!(
            "Suppressed by the {} {:?} until {}",
            suppression.kind, suppression.name, suppression.until
        )
    });
    let dependencies = result.dependencies.iter().map(|dependency| {
        let name = &dependency.name;
        match (dependency.suppresses, dependency.is_down) {
            (true, true) => format!("Suppressed, because the dependency {name} is down"),
            (true, false) => format!("Suppressed whenever the dependency {name} is down"),
            (false, _) => {
                format!("Not suppressed by the dependency {name}, which has a lower severity")
            }
        }
    });
    active.chain(dependencies)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formatting_route_matcher_omits_empty_fields() {
        let matches =
            json!({ "labels": { "team": "pay" }, "scope": [], "severity": ["critical", "info"] });
        assert_eq!(format_fields(&matches), "labels: team=pay, severity: critical info");
    }
}
