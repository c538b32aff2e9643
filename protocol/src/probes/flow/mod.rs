//! `kind: flow`: a sequence of requests that share cookies and pass values on.

mod check;

use super::{FactInfo, FactType, ProbeKind, Target};
use crate::duration::{Span, some_seconds};
use crate::json::trimmed;
use crate::monitor::{Auth, Expect, Method, MonitorSpec, StatusRange, is_default, status_ranges};
use crate::placeholders::{is_built_in, names, pieces};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Steps of a flow.
pub const STEPS: usize = 20;
/// Values that one step may take.
pub const TAKEN: usize = 16;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Url,
    has_options: |spec| spec.flow != FlowOptions::default(),
    speaks_tls,
    login: None,
    check: check::check,
    facts: &[&PASSED, &TIMES],
    reasons: &[],
};

pub static PASSED: FactInfo =
    FactInfo { name: "flow.passed", value: FactType::Number, about: "Steps that went well." };
pub static TIMES: FactInfo = FactInfo {
    name: "flow.times",
    value: FactType::Text,
    about: "How long each step took, such as `sign in 120 ms, order 45 ms`.",
};

/// Options of `kind: flow`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FlowOptions {
    /// The steps, in order. After one that fails, only those for the clean-up run.
    pub steps: Vec<FlowStep>,
}

/// One request. `{{name}}` in its address, `headers`, `body` and `auth` is replaced by a value of an
/// earlier step, or by a built-in one such as `uuid`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FlowStep {
    /// Names the step in messages.
    pub name: String,
    #[serde(default)]
    pub method: Method,
    /// Path at the target, such as `/orders?draft=1`. Beside `url`, it is empty or absent.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub path: String,
    /// A whole URL instead of `path`, for another host. One taken value, such as `{{next}}`, is a
    /// link: the step asks it unchanged, if it leads to the origin of the target.
    #[serde(default, deserialize_with = "trimmed", skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Credentials for this step. By default, steps at the target's origin use `http.auth`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth: Option<Auth>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
    /// As `expect.status`.
    #[serde(default = "usual_status", deserialize_with = "status_ranges")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>, example = json!(["200-299"])))]
    pub status: Vec<StatusRange>,
    /// Expressions about this answer, each of which must be true.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assert: Vec<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub warn: StepWarn,
    /// Values for later steps by name, each an expression such as `response.json().token`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub take: BTreeMap<String, String>,
    /// The step is repeated until this expression is true, within the monitor's timeout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// The pause between the tries of `until`. The default is 1s.
    #[serde(default, deserialize_with = "some_seconds", skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// The step also runs after a failure, if the values that it uses are there.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cleanup: bool,
}

/// Soft limits of a step. If it exceeds one, the flow goes on, and is `degraded`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StepWarn {
    /// A JSON Schema that the body should satisfy.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub schema: Option<serde_json::Value>,
}

fn usual_status() -> Vec<StatusRange> {
    Expect::default().status
}

impl FlowStep {
    /// The URL of the step, with its placeholders. For a link, the origin that it must stay at.
    pub fn address(&self, target: &str) -> String {
        let own = self.url.clone().filter(|_| self.link().is_none());
        own.unwrap_or_else(|| format!("{}{}", origin(target), self.path))
    }

    /// The name of the taken value that is its whole `url`.
    pub fn link(&self) -> Option<&str> {
        let url = self.url.as_deref()?;
        let is_whole = pieces(url).map(|(text, _)| text).eq(["", ""]);
        names(url).next().filter(|name| is_whole && !is_built_in(name))
    }

    /// The names of the values that its request uses.
    pub fn placeholders(&self) -> impl Iterator<Item = &str> {
        let texts = self.headers.values().chain(&self.body).chain(&self.url).chain([&self.path]);
        texts.map(String::as_str).chain(self.auth.iter().flat_map(Auth::texts)).flat_map(names)
    }

    /// The pause between the tries of `until`.
    pub fn pause(&self) -> Duration {
        self.every.map_or(Duration::from_secs(1), |every| every.0)
    }
}

/// A URL without its path, as it is written.
fn origin(url: &str) -> &str {
    let host = url.find("://").map_or(0, |at| at + 3);
    &url[..url[host..].find(['/', '?', '#']).map_or(url.len(), |at| host + at)]
}

fn speaks_tls(spec: &MonitorSpec) -> bool {
    let others = spec.flow.steps.iter().filter_map(|step| step.url.as_ref());
    let token_urls = spec.oauth2_clients().map(|client| &client.token_url);
    let mut urls = others.chain(token_urls).chain([&spec.target]);
    urls.any(|url| url.get(..6).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https:")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_ends_before_path_and_query() {
        assert_eq!(origin("https://a.example:1/x?y"), "https://a.example:1");
        assert_eq!(origin("https://a.example"), "https://a.example");
    }
}
