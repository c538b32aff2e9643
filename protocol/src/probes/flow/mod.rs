//! Flow monitors, which run a sequence of requests that share cookies and pass values to later
//! steps.

mod check;

use super::{FactInfo, FactType, ProbeKind, TargetFormat};
use crate::duration::{Span, some_seconds};
use crate::json::trimmed;
use crate::monitor::{Auth, Expect, Method, MonitorSpec, StatusRange, is_default, status_ranges};
use crate::placeholders::{is_built_in, names, split_template};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Maximum number of steps in a flow.
pub const MAX_FLOW_STEPS: usize = 20;
/// Maximum number of values that one step can capture with `take`.
pub const MAX_CAPTURES_PER_STEP: usize = 16;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Url,
    has_options: |spec| spec.flow != FlowOptions::default(),
    uses_tls,
    login: None,
    validate: check::check,
    facts: &[&PASSED, &TIMES],
    reasons: &[],
};

pub static PASSED: FactInfo = FactInfo {
    name: "flow.passed",
    value: FactType::Number,
    about: "The number of steps that passed.",
};
pub static TIMES: FactInfo = FactInfo {
    name: "flow.times",
    value: FactType::Text,
    about: "How long each step took, such as `sign in 120 ms, order 45 ms`.",
};

/// Options for flow monitors, which run a sequence of HTTP requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FlowOptions {
    /// The steps to run, in order. After a step fails, only `cleanup` steps run.
    pub steps: Vec<FlowStep>,
}

/// One request in a flow. `{{name}}` in its URL, `headers`, `body` or `auth` is replaced with a
/// value captured by an earlier step, or with a built-in value such as `uuid`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FlowStep {
    /// The step's name, as shown in messages.
    pub name: String,
    #[serde(default)]
    pub method: Method,
    /// The request path on the target, such as `/orders?draft=1`. Must be empty or omitted if `url`
    /// is set.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub path: String,
    /// An absolute URL to use instead of `path`, for requests to another host. To follow a link
    /// captured by an earlier step, use only its placeholder, such as `{{next}}`. The link is used
    /// unchanged, and must have the same origin as the target.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Credentials for this step. Requests to the target's origin default to `http.auth`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth: Option<Auth>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// Accepted status codes, in the same format as `expect.status`.
    #[serde(default = "default_status", deserialize_with = "status_ranges")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>, example = json!(["200-299"])))]
    pub status: Vec<StatusRange>,
    /// Expressions that must all be true for this step's response.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assert: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub warn: StepWarn,
    /// Values to capture for later steps, keyed by name. Each is an expression such as
    /// `response.json().token`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub take: BTreeMap<String, String>,
    /// Repeats the step until this expression is true or the monitor's timeout expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// Delay between attempts when `until` is set. Defaults to 1s.
    #[serde(default, deserialize_with = "some_seconds", skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// Runs the step even after an earlier step fails, provided that the values it uses were
    /// captured.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cleanup: bool,
}

/// Warning conditions for a step. If one is not met, the flow continues but the result is
/// `degraded`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StepWarn {
    /// A JSON Schema that the body should satisfy.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub schema: Option<serde_json::Value>,
}

fn default_status() -> Vec<StatusRange> {
    Expect::default().status
}

impl FlowStep {
    /// Returns the step's URL with placeholders unexpanded. For a step that follows a captured
    /// link, returns the origin that the link must have.
    pub fn address(&self, target: &str) -> String {
        match &self.url {
            Some(url) if self.link().is_none() => url.clone(),
            _ => format!("{}{}", origin(target), self.path),
        }
    }

    /// If `url` consists of exactly one captured value, returns that value's name.
    pub fn link(&self) -> Option<&str> {
        let url = self.url.as_deref()?;
        let is_single_placeholder = split_template(url).map(|(text, _)| text).eq(["", ""]);
        names(url).next().filter(|name| is_single_placeholder && !is_built_in(name))
    }

    /// Returns the names of the placeholders in the step's request.
    pub fn placeholders(&self) -> impl Iterator<Item = &str> {
        let templates =
            self.headers.values().chain(&self.body).chain(&self.url).chain([&self.path]);
        templates
            .map(String::as_str)
            .chain(self.auth.iter().flat_map(Auth::templates))
            .flat_map(names)
    }

    /// Returns the delay between attempts when `until` is set.
    pub fn pause(&self) -> Duration {
        self.every.map_or(Duration::from_secs(1), |delay| delay.0)
    }
}

/// Returns the scheme and authority of `url`, without normalising them.
fn origin(url: &str) -> &str {
    let host_start = url.find("://").map_or(0, |index| index + 3);
    &url[..url[host_start..].find(['/', '?', '#']).map_or(url.len(), |index| host_start + index)]
}

fn uses_tls(spec: &MonitorSpec) -> bool {
    let step_urls = spec.flow.steps.iter().filter_map(|step| step.url.as_ref());
    let token_urls = spec.oauth2_clients().map(|client| &client.token_url);
    let mut urls = step_urls.chain(token_urls).chain([&spec.target]);
    urls.any(|url| url.get(..6).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https:")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_excludes_path_and_query() {
        assert_eq!(origin("https://a.example:1/x?y"), "https://a.example:1");
        assert_eq!(origin("https://a.example"), "https://a.example");
    }
}
