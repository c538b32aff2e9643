//! A monitor while its format's module builds it.

use hyperverge_protocol::duration::{self, Span};
use hyperverge_protocol::monitor::{Kind, MonitorSpec, StatusRange};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub(super) const ANY_STATUS: StatusRange = StatusRange { first: 100, last: 599 };

/// A monitor that may still break rules.
#[derive(Debug)]
pub(super) struct Draft {
    /// Its name is set when it is added to the others.
    pub(super) spec: MonitorSpec,
    /// What could not be converted.
    pub(super) left_out: Vec<String>,
    /// What was converted, but needs a look.
    pub(super) warnings: Vec<String>,
    /// What the source calls it.
    pub(super) origin: String,
    /// Differences that many monitors share. The report names each once.
    pub(super) notes: Vec<&'static str>,
    /// Whether `${NAME}` in its texts is a variable. Otherwise the file escapes it.
    pub(super) has_variables: bool,
    /// Fields that the file gets as `${NAME}`, although their type is not text.
    pub(super) variables: BTreeMap<&'static str, String>,
    /// Environment variables by name, each with the placeholder that its texts have for it.
    pub(super) secrets: BTreeMap<String, String>,
    /// The file's `warn.schema`. It stays out of `spec`, which is copied for each default.
    pub(super) schema: Option<Value>,
}

/// A duration of a format. A number without a unit means seconds.
#[derive(Debug, Clone, Deserialize)]
#[serde(untagged, expecting = "must be a duration such as 30s")]
pub(super) enum Period {
    Known(#[serde(deserialize_with = "duration::seconds")] Span),
    Variable(#[serde(deserialize_with = "variable")] String),
}

fn variable<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let text = Some(String::deserialize(deserializer)?).filter(|text| has_variable(text));
    text.ok_or_else(|| serde::de::Error::custom("has no variable"))
}

/// Whether `apply` puts an environment variable into the text.
pub(super) fn has_variable(text: &str) -> bool {
    text.match_indices("${").any(|(at, _)| !text[..at].ends_with('$'))
}

/// Visits the texts into which `apply` puts variables: all but the keys.
pub fn each_text(value: &mut Value, visit: &mut impl FnMut(&mut String)) {
    match value {
        Value::String(text) => visit(text),
        Value::Array(items) => items.iter_mut().for_each(|item| each_text(item, visit)),
        Value::Object(fields) => fields.values_mut().for_each(|field| each_text(field, visit)),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

impl Draft {
    pub(super) fn new(kind: Kind, target: &str) -> Self {
        let least = json!({ "name": "monitor", "kind": kind, "target": target });
        Self::of(serde_json::from_value(least).expect("all other fields have defaults"))
    }

    pub(super) fn of(spec: MonitorSpec) -> Self {
        Self {
            spec,
            left_out: Vec::new(),
            warnings: Vec::new(),
            origin: String::new(),
            notes: Vec::new(),
            has_variables: false,
            variables: BTreeMap::new(),
            secrets: BTreeMap::new(),
            schema: None,
        }
    }

    /// Returns a text that the file gets as `${variable}`. It is valid in a URL and as a token.
    pub(super) fn secret(&mut self, variable: &str) -> String {
        let placeholder = format!("__variable-{variable}-__");
        self.secrets.insert(variable.to_owned(), placeholder.clone());
        placeholder
    }

    pub(super) fn leave_out(&mut self, what: impl Into<String>) {
        self.left_out.push(what.into());
    }

    /// Leaves out something without which the check would give wrong results.
    pub(super) fn pause(&mut self, what: &str) {
        self.spec.enabled = false;
        self.leave_out(format!("{what}. The monitor is paused"));
    }

    /// For a `dns` check of a program that accepts an answer without records.
    pub(super) fn note_empty_answer(&mut self) {
        let rcode = &self.spec.expect.rcode;
        if rcode.is_empty() || rcode.iter().any(|code| code.eq_ignore_ascii_case("NOERROR")) {
            self.notes.push("that NOERROR without a record is up: it is down for a `dns` check");
        }
    }

    /// For a `heartbeat` monitor.
    pub(super) fn note_report_address(&mut self) {
        self.leave_out("its address for reports: the page of the new monitor shows another one");
    }

    /// Sets interval and timeout. The formats read 0 as their default.
    pub(super) fn set_periods(&mut self, interval: Option<Period>, timeout: Option<Period>) {
        let mut known = |field, period| match period? {
            Period::Known(span) => Some(span).filter(|span| !span.0.is_zero()),
            Period::Variable(text) => {
                self.variables.insert(field, text);
                None
            }
        };
        self.spec.interval = known("interval", interval).unwrap_or(self.spec.interval);
        self.spec.timeout = known("timeout", timeout);
    }

    /// Accepts any certificate.
    pub(super) fn skip_verification(&mut self) {
        match self.spec.kind {
            Kind::Http => self.spec.http.verify = false,
            _ => self.spec.tls.verify = false,
        }
    }

    /// Keeps those expected statuses that are also in `allowed`.
    pub(super) fn narrow_status(&mut self, allowed: &[StatusRange]) {
        let shared = |one: &StatusRange, other: &StatusRange| {
            let (first, last) = (one.first.max(other.first), one.last.min(other.last));
            (first <= last).then_some(StatusRange { first, last })
        };
        let status = &mut self.spec.expect.status;
        let each = |one| allowed.iter().filter_map(move |other| shared(one, other));
        *status = status.iter().flat_map(each).collect();
    }

    /// Expects the body to contain a text, or not to. Each further text becomes an assertion.
    pub(super) fn expect_text(&mut self, text: &str, is_wanted: bool) {
        let (field, not) = match is_wanted {
            true => (&mut self.spec.expect.body, ""),
            false => (&mut self.spec.expect.body_without, "!"),
        };
        match field {
            _ if text.is_empty() => {}
            None => *field = Some(text.to_owned()),
            Some(_) => {
                self.spec.assert.push(format!("{not}response.body.contains({})", json!(text)))
            }
        }
    }
}

/// Says why a type of check is not imported. `what` is the format's word for "type".
pub(super) fn unknown_type(what: &str, word: &str) -> String {
    match Kind::ALL.into_iter().map(Kind::as_str).find(|kind| kind.eq_ignore_ascii_case(word)) {
        _ if word.is_empty() => format!("it has no {what}"),
        Some(kind) => format!("the {what} `{word}`: write a monitor with `type: {kind}`"),
        None => format!("HyperVerge has no check of the {what} `{word}`"),
    }
}

/// Joins a host and a port, if there is one.
pub(super) fn host_and_port(host: &str, port: Option<u32>) -> String {
    let host = host.trim();
    match port {
        None => host.to_owned(),
        Some(port) if host.parse::<std::net::Ipv6Addr>().is_ok() => format!("[{host}]:{port}"),
        Some(port) => format!("{host}:{port}"),
    }
}
