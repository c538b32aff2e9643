//! The `hyperverge routes` commands.

use crate::client::Client;
use crate::commands::flags::{ADD_CHANNEL, LABEL_SELECTOR, NAME, REMOVE_CHANNEL, SOURCE_FILTER};
use crate::commands::rotations::{self, OverrideOptions, describe_on_call};
use crate::print::{self, display_or_empty, row};
use crate::resource::{Definition, Flag, Format, Resource, StandardVerbs, Verb, parse, print_rows};
use crate::session::{Output, client, decode_and_warn, parse_optional_argument};
use crate::syntax::UsageError;
use crate::teams;
use crate::times;
use anyhow::{Result, bail};
use clap::Subcommand;
use hyperverge_api_types::{Route, RouteTest, RouteTestResult};
use serde_json::{Value, json};

const FLAGS: &[Flag] = &[
    NAME,
    Flag::list(
        "channel",
        "CHANNEL",
        "Channels to notify immediately, regardless of who is on call",
    )
    .field("channels")
    .required(),
    ADD_CHANNEL.field("channels"),
    REMOVE_CHANNEL.field("channels"),
    LABEL_SELECTOR.field("match.labels"),
    Flag::list("severity", "SEVERITY", "Only match these severities: critical, warning or info")
        .field("match.severity"),
    Flag::list(
        "scope",
        "SCOPE",
        "Only match these scopes: local, regional or global. Defaults to regional, global and \
         lasting local failures",
    )
    .field("match.scope"),
    Flag::list(
        "subject",
        "TYPE",
        "Incident types to match, such as agent,region. Defaults to monitor",
    )
    .field("match.subject"),
    Flag::new(
        "escalate",
        "AFTER=CHANNELS",
        "Escalate unacknowledged incidents, such as 10m=sms,call. Repeat for more steps",
    )
    .format(Format::Repeated(parse_escalation_step)),
];

fn parse_escalation_step(flag: &str, text: &str) -> Result<Value> {
    let Some((delay, channels)) = text.split_once('=') else {
        bail!(UsageError(format!("{flag} requires a delay and channels, such as 10m=sms,call")));
    };
    let channels: Vec<_> = channels.split(',').map(str::trim).collect();
    Ok(json!({ "after": delay.trim(), "channels": channels }))
}

impl Resource for Route {
    const PATH: &str = "routes";
    const TYPE_NAME: &str = "route";
    const LIST_COMMAND: &str = "routes list";
    const COLUMNS: &[&str] = &["NAME", "MATCHES", "CHANNELS", "ESCALATES", "HOURS"];
    const DEFINITION: Definition = Definition {
        verbs: &[
            (Verb::List, "List routes"),
            (Verb::Show, "Show a route"),
            (Verb::Create, "Create a route"),
            (Verb::Edit, "Edit a route"),
            (Verb::Delete, "Delete a route"),
        ],
        filters: &[SOURCE_FILTER, teams::FILTER],
        flags: &[FLAGS, rotations::FLAGS, &[teams::OWNER.field("match.labels.team")]],
        ..Definition::DEFAULT
    };
    crate::resource::identified_by!(id, name);

    fn row(&self) -> Vec<String> {
        let backup = self.on_call.as_ref().and_then(|on_call| on_call.escalates_to.as_ref());
        let mut steps = json!(self.escalate);
        if let (Some(steps), Some(backup)) = (steps.as_array_mut(), backup) {
            steps.push(
                json!({ "after": json!(self.rotation)["escalate_after"], "channels": [backup] }),
            );
        }
        let steps = format_list(&steps);
        let hours = format_list(&json!(self.hours));
        let matches = Some(format_fields(&json!(self.matches))).filter(|text| !text.is_empty());
        let matches = matches.unwrap_or_else(|| "every monitor".to_owned());
        let mut channels = self.channels.clone();
        channels.extend(self.on_call.as_ref().map(describe_on_call));
        row![self.name, matches, channels.join(", "), steps, hours]
    }

    async fn prepare_create(_client: &Client, body: &mut Value) -> Result<()> {
        rotations::fill_defaults(body);
        Ok(())
    }

    fn prepare_edit(patch: &mut Value, _current: &Value) -> Result<()> {
        rotations::fill_defaults(patch);
        Ok(())
    }

    async fn print_created(_client: &Client, response: &Value) -> Result<()> {
        print_rows(&[decode_and_warn::<Self>(response)?]);
        Ok(())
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
pub(crate) enum RoutesCommand {
    #[command(flatten)]
    Standard(StandardVerbs<Route>),
    /// Show who is on call now and next, for each route with a rotation.
    OnCall(Output),
    /// Put a channel on call for a while, for example to swap shifts.
    Override(OverrideOptions),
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
        /// Incident type, such as region or latency. Defaults to monitor.
        #[arg(long)]
        subject: Option<String>,
        /// Start time of the incident, such as 2027-01-31T22:00Z or 'tomorrow 02:00'. Defaults to now.
        #[arg(long, value_name = "TIME")]
        at: Option<String>,
        #[command(flatten)]
        output: Output,
    },
}

impl RoutesCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::Standard(verb) => verb.run().await,
            Self::OnCall(output) => rotations::print_on_call(output).await,
            Self::Override(options) => options.run().await,
            Self::Test { monitor, label, severity, subject, at, output } => {
                let pairs = label.iter().flat_map(|text| parse::split_labels(text));
                let labels =
                    pairs.map(|text| parse::pair("--label", text)).collect::<Result<_>>()?;
                let test = RouteTest {
                    monitor,
                    labels: (!label.is_empty()).then_some(labels),
                    severity: parse_optional_argument("severity", severity.as_deref())?,
                    verdict: None,
                    scope: None,
                    subject: parse_optional_argument("subject", subject.as_deref())?,
                    at: parse_optional_argument(
                        "at",
                        at.as_deref().map(times::expand_future).as_deref(),
                    )?,
                };
                let response = client()?.post("routes/test", &test).await?;
                output.print(&response, |result| {
                    print::line(&describe_recipients(result));
                    if !result.lasting_channels.is_empty() {
                        let names = result.lasting_channels.join(", ");
                        print::stderr_line(&format!("Warned after 5 minutes: {names}"));
                    }
                    for route in result.routes.iter().filter(|route| route.matches) {
                        if let Some(on_call) = &route.on_call {
                            print::stderr_line(&format!(
                                "{}: {}",
                                route.name,
                                describe_on_call(on_call)
                            ));
                        }
                        let steps = format_list(&json!(route.escalate));
                        if !steps.is_empty() {
                            print::stderr_line(&format!("{} escalates {steps}", route.name));
                        }
                    }
                    describe_suppressions(result).for_each(|note| print::stderr_line(&note));
                })
            }
        }
    }
}

/// Lists the channels that would be notified, or explains why there are none.
fn describe_recipients(result: &RouteTestResult) -> String {
    if result.channels.is_empty() {
        let when = if result.lasting_channels.is_empty() { "" } else { " at first" };
        format!("Nobody would be notified{when}: {}", display_or_empty(&result.why))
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
            suppression.kind,
            suppression.name,
            times::display(suppression.until)
        )
    });
    let dependencies = result.dependencies.iter().map(|dependency| {
        let name = &dependency.name;
        match (dependency.suppresses, dependency.is_down) {
            (true, true) => format!("Suppressed, because the dependency {name} is down"),
            (true, false) => format!("Suppressed whenever the dependency {name} is down"),
            (false, _) => {
                format!(
                    "Not suppressed by the dependency {name}, which has a lower severity or is \
                 silenced in another team"
                )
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
