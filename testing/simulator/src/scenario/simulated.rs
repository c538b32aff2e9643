//! Rejects monitor settings that a simulated target can't honour.
//!
//! Simulated targets implement no protocol: they succeed, respond slowly or fail as a fault
//! dictates. Request options and response assertions would be silently ignored, so they are
//! rejected to avoid the impression that they were tested.

use super::problems::ValidationErrors;
use super::{Monitor, Scenario};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::net::IpAddr;

/// Monitor fields that the simulator supports, including their nested fields.
const SUPPORTED_FIELDS: [&str; 16] = [
    "name",
    "kind",
    "target",
    "interval",
    "timeout",
    "regions",
    "policy",
    "notify",
    "depends_on",
    "labels",
    "runbook",
    "expect.status",
    "expect.latency",
    "warn.latency",
    "enabled",
    "heartbeat.grace",
];
/// Monitor keys that only exist in the simulator.
const SIMULATOR_KEYS: [&str; 4] = ["address", "certificate", "copies", "hosts"];
/// The HTTP status returned by a healthy simulated target.
const HEALTHY_STATUS: u16 = 200;

/// Reports every monitor setting that the simulator would ignore.
pub(super) fn check(scenario: &Scenario, errors: &mut ValidationErrors) {
    let defaults = default_spec();
    for (index, entry) in scenario.file.monitors.iter().enumerate() {
        let prefix = format!("monitors[{index}]");
        find_ignored_fields(entry, &defaults, "", &mut |path, message| {
            errors.add(FieldProblem::new(format!("{prefix}.{path}"), message));
        });
        check_copies(entry, &prefix, errors);
    }

    let mut hosts = BTreeMap::new();
    for monitor in &scenario.monitors {
        check_monitor(scenario, monitor, errors);
        let (address, entry) =
            hosts.entry(monitor.host.as_str()).or_insert((&monitor.address, monitor.entry_index));
        let message = format!(
            "must be what monitors[{entry}] says: `{}` resolves to {address} there",
            monitor.host
        );
        let is_consistent = **address == monitor.address;
        errors.ensure(is_consistent, format!("{}.address", monitor.field_path()), message);
    }
}

/// Returns a monitor specification with all optional fields at their defaults.
fn default_spec() -> Value {
    let spec = MonitorSpec::from_json(br#"{ "name": "a", "target": "http://a.example" }"#);
    spec.ok().and_then(|spec| serde_json::to_value(spec).ok()).unwrap_or_default()
}

fn find_ignored_fields(
    fields: &Map<String, Value>,
    defaults: &Value,
    prefix: &str,
    report: &mut impl FnMut(&str, String),
) {
    for (key, value) in fields {
        let path = if prefix.is_empty() { key.clone() } else { format!("{prefix}.{key}") };
        let is_simulator_key = prefix.is_empty() && SIMULATOR_KEYS.contains(&key.as_str());
        let default_value = defaults.get(key);
        let is_empty = match value {
            Value::Array(list) => list.is_empty(),
            value => value.is_null(),
        };

        match value {
            _ if path == "enabled" => {
                if *value != Value::Bool(true) {
                    report(&path, "must be true; a change can pause it".to_owned());
                }
            }
            _ if is_simulator_key || is_empty || SUPPORTED_FIELDS.contains(&path.as_str()) => {}
            _ if default_value == Some(value) => {}
            Value::Object(nested) => {
                find_ignored_fields(nested, default_value.unwrap_or(&Value::Null), &path, report);
            }
            _ => report(&path, unsupported_field_message(&path)),
        }
    }
}

fn unsupported_field_message(path: &str) -> String {
    match path {
        "network.addresses" => {
            "is not for a simulated target; `address` says what its host resolves to".to_owned()
        }
        _ => "is not for a simulated target, which answers well or as a fault says".to_owned(),
    }
}

/// Checks that `copies`, `hosts` and the `#` placeholder are used consistently.
fn check_copies(entry: &Map<String, Value>, path: &str, errors: &mut ValidationErrors) {
    let number = |key: &str| entry.get(key).and_then(Value::as_u64);
    let has_placeholder =
        |key: &str| entry.get(key).and_then(Value::as_str).is_some_and(|text| text.contains('#'));
    let field = |key: &str| format!("{path}.{key}");
    let copies = number("copies");
    let hosts = number("hosts");
    match (copies, hosts) {
        (Some(copies), Some(hosts)) => {
            let in_range = (1..=copies).contains(&hosts);
            errors.ensure(in_range, field("hosts"), "must be from 1 to `copies`");
            let message = "must have a `#`, which becomes the number of the host, for `hosts`";
            errors.ensure(has_placeholder("target"), field("target"), message);
        }
        (None, Some(_)) => errors.ensure(false, field("hosts"), "must have `copies` beside it"),
        (_, None) => {
            for key in ["target", "address"] {
                let message = "must have no `#` without `hosts`, of which it becomes the number";
                errors.ensure(!has_placeholder(key), field(key), message);
            }
        }
    }
}

fn check_monitor(scenario: &Scenario, monitor: &Monitor, errors: &mut ValidationErrors) {
    let spec = &monitor.spec;
    let path = monitor.field_path();
    let entry = &scenario.file.monitors[monitor.entry_index];

    let accepts_healthy_status =
        spec.expect.status.iter().any(|range| range.contains(HEALTHY_STATUS));
    let message = "must take 200, which a simulated target answers when it is well";
    errors.ensure(accepts_healthy_status, format!("{path}.expect.status"), message);

    let valid_address = monitor.address.parse::<IpAddr>().is_ok();
    errors.ensure(valid_address, format!("{path}.address"), "must be an IP address");
    let address_matches_host = monitor.needs_dns_lookup() || monitor.address == monitor.host;
    let message = "must be left out: the target names its address itself";
    errors.ensure(address_matches_host, format!("{path}.address"), message);

    let valid_certificate = !entry.contains_key("certificate") || monitor.uses_tls();
    let message = "is shown only where TLS is spoken: by an https:// target, or kind tls";
    errors.ensure(valid_certificate, format!("{path}.certificate"), message);
}
