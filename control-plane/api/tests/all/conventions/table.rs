//! The resources of the API, with the sample data that the convention checks need.
//!
//! Write sample values in the form that the API returns them, such as `1m` rather than `60s`.

use super::client::{Client, unique_name};
use hyperverge_control_base::clock;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use serde_json::{Value, json};

/// Paths that look like resources in the OpenAPI document, but that clients don't manage.
pub(super) const EXEMPT: [&str; 10] = [
    // Optional settings that are only replaced as a whole. `system/smtp.rs` tests them.
    "/organisation/smtp",
    // Created by the control plane, by agents, or by visitors of a status page.
    "/agents",
    "/dead-letters",
    "/groups",
    "/incidents",
    "/status-subscribers",
    // An append-only part of an incident.
    "/incidents/{id}/comments",
    // Part of a user's sign-in state.
    "/me/sessions",
    "/people/invitations",
    "/people/{id}/provider",
];

const STARTS_AT: &str = "2998-12-01T00:00:00.000Z";
const ENDS_AT: &str = "2998-12-01T02:00:00.000Z";
const LATER: &str = "2998-12-01T03:00:00.000Z";

pub(super) struct Resource {
    pub(super) path: &'static str,
    /// Builds a minimal POST body from a unique name.
    body: fn(&str) -> Value,
    /// The `kind` in configuration files, if `apply` manages the resource.
    pub(super) apply_kind: Option<&'static str>,
    /// Whether DELETE expires the resource and keeps it as history.
    pub(super) expires_on_delete: bool,
    pub(super) lifecycle: Lifecycle,
}

pub(super) enum Lifecycle {
    /// Has a revision, and supports list, POST, GET, PUT, PATCH and DELETE.
    Editable(Box<Edits>),
    /// Supports list, POST, GET and DELETE.
    Immutable,
    /// Supports list, GET, PATCH and DELETE. POST only sends an invitation.
    Invited,
    /// Supports GET and PATCH.
    Singleton,
}

pub(super) struct Edits {
    /// A valid change to one field.
    pub(super) change: Value,
    /// A field that has no default.
    pub(super) required: &'static str,
    /// Optional fields, with values that differ from their defaults.
    pub(super) optional: Value,
    /// The `optional` fields whose defaults would widen an audience or delete records.
    pub(super) kept_by_put: &'static [&'static str],
    /// Partial updates to the objects in `optional`.
    pub(super) nested: Value,
    /// Fields that can't be changed, with values that are otherwise valid.
    pub(super) immutable: Value,
}

impl Edits {
    fn new(change: Value) -> Self {
        Self {
            change,
            required: "name",
            optional: json!({}),
            kept_by_put: &[],
            nested: json!({}),
            immutable: json!({}),
        }
    }
}

impl Resource {
    fn new(path: &'static str, lifecycle: Lifecycle, body: fn(&str) -> Value) -> Self {
        Self { path, body, apply_kind: None, expires_on_delete: false, lifecycle }
    }

    fn editable(path: &'static str, edits: Edits, body: fn(&str) -> Value) -> Self {
        Self::new(path, Lifecycle::Editable(Box::new(edits)), body)
    }

    fn applied_as(self, kind: &'static str) -> Self {
        Self { apply_kind: Some(kind), ..self }
    }

    fn expiring_on_delete(self) -> Self {
        Self { expires_on_delete: true, ..self }
    }

    pub(super) fn new_body(&self) -> Value {
        (self.body)(&unique_name())
    }

    /// Creates an instance with default settings, and returns its path.
    pub(super) async fn create(&self, client: &Client) -> String {
        match self.lifecycle {
            Lifecycle::Singleton => self.path.to_owned(),
            Lifecycle::Invited => {
                let (id, _) = client.app.create_user(client.organisation, Role::Viewer).await;
                format!("{}/{id}", self.path)
            }
            _ => client.create(self.path, &self.new_body()).await,
        }
    }
}

/// Creates the resources that the sample data refers to.
pub(super) async fn create_dependencies(client: &Client) {
    client.create("/monitors", &monitor_body("shop")).await;
    for name in ["primary", "secondary"] {
        client.create("/channels", &channel_body(name)).await;
        let page = json!({ "name": name, "title": "Acme", "parts": [{ "name": "Shop" }] });
        client.create("/status-pages", &page).await;
    }
}

pub(super) fn resources() -> Vec<Resource> {
    vec![
        monitors(),
        channels(),
        routes(),
        silences(),
        maintenance_windows(),
        objectives(),
        report_schedules(),
        secrets(),
        status_pages(),
        status_posts(),
        regions(),
        Resource::new("/corrections", Lifecycle::Immutable, |name| {
            let now = clock::wall();
            json!({ "kind": "outage", "monitors": ["shop"], "reason": name,
                "starts_at": now - TimeDelta::from_mins(1), "ends_at": now })
        }),
        Resource::new(
            "/api-tokens",
            Lifecycle::Immutable,
            |name| json!({ "name": name, "role": "viewer" }),
        ),
        Resource::new("/enrollment-tokens", Lifecycle::Immutable, |name| json!({ "region": name })),
        Resource::new(
            "/people",
            Lifecycle::Invited,
            |name| json!({ "email": format!("{name}@acme.test"), "role": "viewer" }),
        ),
        Resource::new("/organisation", Lifecycle::Singleton, |_| Value::Null),
    ]
}

pub(super) fn monitor_body(name: &str) -> Value {
    json!({ "name": name, "target": "https://shop.test/" })
}

pub(super) fn channel_body(name: &str) -> Value {
    json!({ "name": name, "kind": "email", "config": { "to": ["ops@acme.test"] } })
}

pub(super) fn window_body(name: &str) -> Value {
    json!({ "name": name, "matchers": { "labels": { "team": "shop" } },
        "starts_at": STARTS_AT, "ends_at": ENDS_AT })
}

fn monitors() -> Resource {
    let edits = Edits {
        optional: json!({ "interval": "5m", "enabled": false, "notify": ["primary"],
            "labels": { "team": "shop", "tier": "1" } }),
        kept_by_put: &["notify"],
        nested: json!({ "labels": { "tier": "2" } }),
        ..Edits::new(json!({ "title": "Changed" }))
    };
    Resource::editable("/monitors", edits, monitor_body).applied_as("Monitor")
}

fn channels() -> Resource {
    let edits = Edits {
        optional: json!({ "enabled": false, "default": false, "remind_every": "2h", "time_zone": "Europe/Berlin",
            "templates": { "title": "Alert", "text": "Details" } }),
        kept_by_put: &["default", "enabled"],
        nested: json!({ "templates": { "title": "Changed" } }),
        immutable: json!({ "kind": "webhook" }),
        ..Edits::new(json!({ "time_zone": "Asia/Tokyo" }))
    };
    Resource::editable("/channels", edits, channel_body).applied_as("Channel")
}

fn routes() -> Resource {
    let edits = Edits {
        optional: json!({ "match": { "labels": { "team": "shop" }, "severity": ["warning"] },
            "escalate": [{ "after": "10m", "channels": ["secondary"] }],
            "hours": [{ "from": "09:00", "until": "17:00", "time_zone": "Europe/Berlin" }] }),
        kept_by_put: &["match", "hours"],
        nested: json!({ "match": { "severity": ["critical"] } }),
        ..Edits::new(json!({ "channels": ["secondary"] }))
    };
    Resource::editable("/routes", edits, |name| json!({ "name": name, "channels": ["primary"] }))
        .applied_as("Route")
}

fn silences() -> Resource {
    let edits = Edits {
        required: "comment",
        immutable: json!({ "matchers": { "monitors": ["other-*"] },
            "starts_at": "2998-12-01T01:00:00Z" }),
        ..Edits::new(json!({ "ends_at": LATER }))
    };
    let body = |name: &str| {
        json!({ "comment": name, "matchers": { "monitors": ["shop"] },
            "starts_at": STARTS_AT, "ends_at": ENDS_AT })
    };
    Resource::editable("/silences", edits, body).expiring_on_delete()
}

fn maintenance_windows() -> Resource {
    Resource::editable("/maintenance-windows", Edits::new(json!({ "ends_at": LATER })), window_body)
        .applied_as("MaintenanceWindow")
        .expiring_on_delete()
}

fn objectives() -> Resource {
    let edits = Edits {
        optional: json!({ "title": "Shop", "count_maintenance": true, "notify": ["primary"],
            "labels": { "team": "shop", "tier": "1" } }),
        nested: json!({ "labels": { "tier": "2" } }),
        kept_by_put: &["notify"],
        ..Edits::new(json!({ "target": 99.5 }))
    };
    let body = |name: &str| json!({ "name": name, "monitors": ["shop"], "target": 99.9 });
    Resource::editable("/objectives", edits, body).applied_as("Objective")
}

fn report_schedules() -> Resource {
    let edits = Edits {
        optional: json!({ "title": "Shop", "public": true,
            "labels": { "team": "shop", "tier": "1" } }),
        nested: json!({ "labels": { "tier": "2" } }),
        kept_by_put: &["labels", "public"],
        ..Edits::new(json!({ "to": ["sales@acme.test"] }))
    };
    let body = |name: &str| json!({ "name": name, "to": ["ops@acme.test"] });
    Resource::editable("/report-schedules", edits, body).applied_as("ReportSchedule")
}

fn secrets() -> Resource {
    let edits = Edits::new(json!({ "hosts": ["shop.test"] }));
    let body = |name: &str| {
        json!({ "name": name, "hosts": ["api.test", "shop.test"],
            "value": "sample value" })
    };
    Resource::editable("/secrets", edits, body).applied_as("Secret")
}

fn status_pages() -> Resource {
    let edits = Edits {
        optional: json!({ "colour": "#112233", "published": true, "networks": ["192.0.2.0/24"],
            "links": [{ "title": "Help", "url": "https://acme.test/help" }] }),
        kept_by_put: &["networks"],
        ..Edits::new(json!({ "title": "Changed" }))
    };
    Resource::editable("/status-pages", edits, |name| json!({ "name": name, "title": "Acme" }))
        .applied_as("StatusPage")
}

fn status_posts() -> Resource {
    let edits = Edits {
        required: "title",
        optional: json!({ "parts": ["Shop"],
            "updates": [{ "state": "looking", "text": "Investigating" }] }),
        kept_by_put: &["updates", "parts"],
        immutable: json!({ "page": "secondary", "kind": "maintenance" }),
        ..Edits::new(json!({ "title": "Changed" }))
    };
    Resource::editable("/status-posts", edits, |name| {
        json!({ "page": "primary", "kind": "incident", "title": name,
            "starts_at": "2025-01-01T00:00:00.000Z" })
    })
}

fn regions() -> Resource {
    let edits = Edits {
        optional: json!({ "private": true }),
        kept_by_put: &["private"],
        ..Edits::new(json!({ "private": true }))
    };
    Resource::editable("/regions", edits, |name| json!({ "name": name }))
}
