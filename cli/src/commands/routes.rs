//! The `hyperverge routes` commands.

use super::new_route::NewRouteOptions;
use super::{Named, Resource, act, labels, list};
use crate::print::{self, optional, row};
use crate::session::{Output, client, optional_argument};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{Page, Route, RouteTest, RouteTestResult};
use serde_json::{Value, json};

impl Resource for Route {
    type List = Page<Self>;
    const PATH: &str = "routes";
    const NOUN: &str = "route";
    const HEAD: &[&str] = &["NAME", "MATCHES", "CHANNELS", "ESCALATES", "HOURS"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let (steps, hours) = (items(&json!(self.escalate)), items(&json!(self.hours)));
        let matches = Some(fields(&json!(self.matches))).filter(|text| !text.is_empty());
        let matches = matches.unwrap_or_else(|| "every monitor".to_owned());
        row![self.name, matches, self.channels.join(", "), steps, hours]
    }
}

/// Formats an object's non-empty fields as `name: value`, including fields unknown to this version.
fn fields(object: &Value) -> String {
    let fields = object.as_object().into_iter().flatten().map(|(name, value)| (name, words(value)));
    let set = fields.filter(|(_, value)| !value.is_empty());
    set.map(|(name, value)| format!("{name}: {value}")).collect::<Vec<_>>().join(", ")
}

/// Formats a value without JSON punctuation, for example as `critical warning` or `team=payments`.
fn words(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(words).collect::<Vec<_>>().join(" "),
        Value::Object(pairs) => {
            let pairs = pairs.iter().map(|(name, value)| format!("{name}={}", words(value)));
            pairs.collect::<Vec<_>>().join(" ")
        }
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Formats each object in a list with [`format_fields`].
fn items(list: &Value) -> String {
    list.as_array().into_iter().flatten().map(fields).collect::<Vec<_>>().join("; ")
}

/// Commands for routes.
#[derive(Debug, Subcommand)]
pub enum RoutesCommand {
    /// List all routes.
    List(Output),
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
    Delete(Named),
}

impl RoutesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<Route>(output).await,
            Self::Create { route, output } => {
                let body = route.body()?;
                let answer = client()?.post(Route::PATH, &body).await?;
                output.print(&answer, |route: &Route| print::table(Route::HEAD, &[route.row()]))
            }
            Self::Test { monitor, label, severity, subject, at, output } => {
                let test = RouteTest {
                    monitor,
                    labels: Some(labels(&label)?).filter(|labels| !labels.is_empty()),
                    severity: optional_argument("severity", severity.as_deref())?,
                    verdict: None,
                    scope: None,
                    subject: optional_argument("subject", subject.as_deref())?,
                    at: optional_argument("at", at.as_deref())?,
                };
                let answer = client()?.post("routes/test", &test).await?;
                output.print(&answer, |result| print::line(&notified(result)))
            }
            Self::Delete(named) => act::<Route>(&named, None, "deleted").await,
        }
    }
}

/// Lists the channels that would be notified, or explains why there are none.
fn notified(result: &RouteTestResult) -> String {
    match result.channels.is_empty() {
        true => format!("Nobody would be notified: {}", optional(&result.why)),
        false => result.channels.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn match_shows_only_its_set_fields() {
        let matches =
            json!({ "labels": { "team": "pay" }, "scope": [], "severity": ["critical", "info"] });
        assert_eq!(fields(&matches), "labels: team=pay, severity: critical info");
    }
}
