//! A valid request body for each kind of resource.

use hyperverge_control_base::clock;
use hyperverge_control_core::time::TimeDelta;
use serde_json::{Value, json};
use uuid::Uuid;

pub(super) const CHANNEL_NAME: &str = "everywhere";
pub(super) const MONITOR_NAME: &str = "corrected";
pub(super) const STATUS_PAGE_NAME: &str = "written-on";

pub(super) fn no_body() -> Value {
    Value::Null
}

pub(crate) fn unique_name(prefix: &str) -> String {
    format!("{prefix}-{}", clock::new_id::<Uuid>().simple())
}

pub(super) fn region_body() -> Value {
    json!({ "name": unique_name("r") })
}

pub(super) fn monitor_body() -> Value {
    json!({ "name": unique_name("m"), "target": "https://example.com/" })
}

/// Returns a webhook channel whose URL is blocked by the egress rules.
pub(super) fn channel_body() -> Value {
    json!({ "name": unique_name("c"), "kind": "webhook", "config": { "url": "https://127.0.0.1:1/" } })
}

pub(super) fn smtp_body() -> Value {
    json!({ "host": "127.0.0.1", "port": 1, "from": "alerts@example.com" })
}

pub(super) fn preview_body() -> Value {
    json!({ "kind": "email", "config": { "to": ["a@example.com"] } })
}

/// Returns a route to the channel that exists in both `TenancyFixture` organisations.
pub(super) fn route_body() -> Value {
    json!({ "name": unique_name("r"), "channels": [CHANNEL_NAME] })
}

pub(super) fn silence_body() -> Value {
    json!({ "comment": "known", "matchers": { "monitors": ["*"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" })
}

pub(super) fn secret_body() -> Value {
    json!({ "name": unique_name("s"), "hosts": ["example.com"], "value": "made up" })
}

pub(super) fn status_page_body() -> Value {
    json!({ "name": unique_name("status"), "title": "Acme" })
}

pub(super) fn status_post_body() -> Value {
    json!({ "page": STATUS_PAGE_NAME, "kind": "incident", "title": "slow" })
}

pub(super) fn objective_body() -> Value {
    json!({ "name": unique_name("o"), "labels": { "team": "shop" }, "target": 99.9 })
}

pub(super) fn schedule_body() -> Value {
    json!({ "name": unique_name("s"), "to": ["a@example.com"] })
}

/// Returns a correction for the monitor that exists in both `TenancyFixture` organisations.
pub(super) fn correction_body() -> Value {
    let now = clock::wall();
    json!({ "kind": "outage", "monitors": [MONITOR_NAME], "starts_at": now - TimeDelta::from_mins(1), "ends_at": now, "reason": "why" })
}

pub(super) fn upload_body() -> Value {
    json!({ "format": "gatus", "files": [{ "name": "a.yaml", "content": "e30=" }] })
}

pub(super) fn window_body() -> Value {
    json!({ "name": "move", "matchers": { "monitors": ["*"] }, "ends_at": "2998-12-31T00:00:00Z",
        "starts_at": "2998-12-01T00:00:00Z" })
}

pub(super) fn login_body() -> Value {
    json!({ "email": format!("{}@example.com", unique_name("u")), "password": "not the password" })
}

pub(super) fn api_token_body() -> Value {
    json!({ "name": unique_name("t"), "role": "viewer" })
}
