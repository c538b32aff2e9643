//! Everything about fields that the OpenAPI document doesn't specify.
//!
//! A path starts with the kind and omits list indices, as in `Monitor.flow.steps.body`.

use serde_json::{Value, json};

pub(crate) const SECRET: &str = "Secret";
pub(crate) const CHANNEL: &str = "Channel";
pub(crate) const MONITOR: &str = "Monitor";
pub(crate) const PAGE: &str = "StatusPage";
pub(crate) const WINDOW: &str = "MaintenanceWindow";

pub(crate) const ID: &str = "id";
pub(crate) const REVISION: &str = "revision";
pub(crate) const PING_URL: &str = "ping_url";
pub(crate) const SIGNING_SECRET: &str = "signing_secret";
pub(crate) const VALUE_VERSION: &str = "value_version";
pub(crate) const CHANGED_OUTSIDE: &str = "changed_outside";

/// Request fields that the provider sets itself.
pub(crate) const INTERNAL_FIELDS: [&str; 3] = [ID, REVISION, "remove_password"];

/// A word or a number of regions, which is a string instead of an object.
pub(crate) const QUORUM: &str = "Monitor.policy.quorum";

/// Integers that also accept a percentage, and so are strings.
pub(crate) const PERCENTAGE_PATHS: [&str; 4] = [
    "Monitor.expect.certificate_days",
    "Monitor.expect.chain_days",
    "Monitor.warn.certificate_days",
    "Monitor.warn.chain_days",
];

/// Overrides are usually added by hand, so they are drift only if the configuration lists some.
pub(crate) const ROTATION_OVERRIDES: &str = "Route.rotation.overrides";

/// Fields that aren't credentials, but often contain one, such as an `Authorization` header.
pub(crate) const SENSITIVE_PATHS: [&str; 13] = [
    "Monitor.flow.steps.body",
    "Monitor.flow.steps.headers",
    "Monitor.grpc.metadata",
    "Monitor.http.body",
    "Monitor.http.graphql.variables",
    "Monitor.http.headers",
    "Monitor.http.proxy",
    "Monitor.tcp.steps.send",
    "Monitor.tcp.steps.send_hex",
    "Monitor.udp.send",
    "Monitor.udp.send_hex",
    "Monitor.websocket.headers",
    "Monitor.websocket.send",
];

/// Returns the attribute for a top-level field, avoiding the names that Terraform reserves.
pub(crate) fn attribute_name(field: &str) -> &str {
    if field == "depends_on" { "needs" } else { field }
}

/// Adds explicit resets to `request` for the attributes that were removed since `prior`, where the
/// API would keep the stored value of an omitted field.
pub(crate) fn reset_removed_fields(kind: &str, prior: &Value, request: &mut Value) {
    let is_removed = |field: &str| !prior[field].is_null() && request[field].is_null();
    let mut resets =
        vec![("team", "team", json!("")), ("password", "remove_password", json!(true))];
    if kind == CHANNEL {
        resets.extend([("enabled", "enabled", json!(true)), ("fallback", "fallback", Value::Null)]);
    }
    resets.retain(|(attribute, ..)| is_removed(attribute));
    for (_, field, value) in resets {
        request[field] = value;
    }

    if !prior["rotation"]["overrides"].is_null()
        && let Some(Value::Object(rotation)) = request.get_mut("rotation")
    {
        rotation.entry("overrides").or_insert(json!([]));
    }
}
