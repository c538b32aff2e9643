//! Imports an openstatus CLI configuration file, in which each top-level key defines a monitor.

use super::draft::{ANY_STATUS, Draft, Period, host_and_port, unknown_type};
use super::imported::{Imported, title};
use super::loose;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, Method, StatusRange};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Monitor {
    kind: String,
    active: bool,
    frequency: Option<Period>,
    /// Request timeout in milliseconds.
    timeout: u32,
    /// Response time in milliseconds above which the check is degraded.
    degraded_after: u32,
    retry: Option<u32>,
    regions: Vec<String>,
    request: Request,
    assertions: Vec<Assertion>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Request {
    url: String,
    method: Method,
    headers: BTreeMap<String, String>,
    body: Option<String>,
    follow_redirects: Option<bool>,
    host: String,
    port: Option<u32>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Assertion {
    kind: String,
    compare: String,
    key: String,
    target: String,
}

/// Maps openstatus comparison names to CEL operators.
const SIGNS: [(&str, &str); 6] =
    [("eq", "=="), ("not_eq", "!="), ("gt", ">"), ("gte", ">="), ("lt", "<"), ("lte", "<=")];

fn is_neutral(key: &str, value: &Value) -> bool {
    key == "name" || (key == "public" && loose::plain(value) == Some(false))
}

pub(super) fn convert(file: &Value) -> Imported {
    add(file, Imported::default())
}

pub(super) fn add(file: &Value, mut imported: Imported) -> Imported {
    let entries: Option<BTreeMap<String, Value>> = imported.read("the file", file, is_neutral);
    for (key, entry) in entries.unwrap_or_default() {
        imported.add_entry(&title(&entry, "name", &key), &entry, is_neutral, monitor);
    }
    imported
}

fn monitor(monitor: Monitor) -> Result<Draft, String> {
    let request = monitor.request;
    let mut draft = match monitor.kind.trim().to_lowercase().as_str() {
        "http" => http(request),
        "tcp" => Draft::new(Kind::Tcp, &host_and_port(&request.host, request.port)),
        other => return Err(unknown_type("kind", other)),
    };

    let millis = |ms: u32| (ms > 0).then(|| Span::from_millis(ms.into()));
    draft.set_periods(monitor.frequency, millis(monitor.timeout).map(Period::Known));
    draft.spec.warn.latency = millis(monitor.degraded_after);
    draft.spec.enabled = monitor.active;
    if let Some(retries) = monitor.retry {
        draft.spec.policy.fail_after = retries.saturating_add(1);
    }

    let is_http = draft.spec.kind == Kind::Http;
    if is_http && monitor.assertions.iter().any(|assertion| assertion.status().is_some()) {
        // Allow all status codes and let the assertions restrict them, because our default only
        // accepts 2xx.
        draft.spec.expect.status = vec![ANY_STATUS];
    }
    for assertion in &monitor.assertions {
        if !is_http || assertion.add_to(&mut draft).is_none() {
            let Assertion { kind, compare, target, .. } = assertion;
            draft.pause(&format!("the assertion `{kind} {compare} {target}`"));
        }
    }

    if !monitor.regions.is_empty() {
        draft.leave_out("its regions: all your regions check it");
    }
    Ok(draft)
}

fn http(request: Request) -> Draft {
    let mut draft = Draft::new(Kind::Http, &request.url);
    let http = &mut draft.spec.http;
    (http.method, http.headers, http.body) = (request.method, request.headers, request.body);
    if request.follow_redirects == Some(false) {
        http.redirects = 0;
    }
    draft
}

impl Assertion {
    fn sign(&self) -> Option<&'static str> {
        SIGNS.iter().find(|(word, _)| *word == self.compare).map(|(_, sign)| *sign)
    }

    /// If this is a status code assertion, returns its operator and status code.
    fn status(&self) -> Option<(&'static str, u16)> {
        if self.kind != "statusCode" {
            return None;
        }
        let code = self.target.trim().parse().ok()?;
        Some((self.sign()?, code))
    }

    /// Adds the assertion to `draft`. Returns `None` if the assertion is unsupported.
    fn add_to(&self, draft: &mut Draft) -> Option<()> {
        let header = format!("response.headers[{}]", json!(self.key));
        let target = json!(self.target);
        match (self.kind.as_str(), self.compare.as_str()) {
            ("statusCode", _) => match self.status()? {
                ("==", code) => draft.narrow_status(&[StatusRange { first: code, last: code }]),
                (sign, code) => draft.spec.assert.push(format!("response.status {sign} {code}")),
            },
            ("textBody", "contains") => draft.expect_text(&self.target, true),
            ("textBody", "not_contains") => draft.expect_text(&self.target, false),
            ("header", "eq" | "not_eq") => {
                draft.spec.assert.push(format!("{header} {} {target}", self.sign()?));
            }
            ("header", "contains") => {
                draft.spec.assert.push(format!("{header}.contains({target})"))
            }
            _ => return None,
        }
        Some(())
    }
}
