//! Tests changes that reach beyond the resource in the request.

use super::fixture::{Teams, body, text};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

fn with_secret(name: &str) -> Value {
    json!({ "http": { "auth": { "bearer": format!("{{{{secret.{name}}}}}") } } })
}

#[tokio::test]
async fn resources_cannot_be_taken_given_away_or_widened() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        teams.owner.create("routes", body("routes", "search", json!({ "name": "search" }))).await;
        let bulk =
            |change| json!({ "select": { "labels": { "team": "search" } }, "change": change });
        let original = teams.owner.get("/api/v1/monitors/payments").await;
        let own = teams.owner.get("/api/v1/monitors/search").await;
        let clone = format!("POST /monitors?clone_of={}", text(&original["id"]));

        for (line, request) in [
            ("PATCH /monitors/payments", json!({ "labels": { "team": "search" } })),
            ("PATCH /monitors/search", json!({ "labels": { "team": "payments" } })),
            ("PATCH /monitors/search", json!({ "labels": { "team": null } })),
            ("PATCH /monitors", bulk(json!({ "labels": { "team": "payments" } }))),
            ("PATCH /monitors", bulk(json!({ "notify": ["payments"] }))),
            (
                "PATCH /monitors",
                json!({ "select": { "ids": [own["id"], original["id"]] },
                "change": { "enabled": false } }),
            ),
            (
                "PATCH /routes/search",
                json!({ "match": { "labels": null, "severity": ["critical"] } }),
            ),
            ("PATCH /routes/search", json!({ "match": { "labels": { "team": "*" } } })),
            ("PATCH /channels/search", json!({ "default": true })),
            ("PATCH /channels/search", json!({ "team": null })),
            ("PATCH /channels/payments", json!({ "team": "search" })),
            ("PATCH /secrets/search", json!({ "team": "*" })),
            (&clone, body("monitors", "search", Value::Null)),
            ("POST /checks", body("monitors", "search", json!({ "id": original["id"] }))),
            (
                "POST /tests",
                json!({ "specs": [body("monitors", "search", json!({ "name": "payments" }))] }),
            ),
        ] {
            teams.denied(&teams.search, line, request).await;
        }

        let without_team = body("channels", "search", json!({ "team": null }));
        let channel = teams.as_owner("PUT /channels/search", without_team).await;
        assert_eq!([&channel["team"], &channel["default"]], [&json!("search"), &json!(false)]);
    })
    .await;
}

#[tokio::test]
async fn other_teams_resources_cannot_be_used_until_shared() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        teams.owner.create("regions", json!({ "name": "office", "private": true })).await;
        let in_office = json!({ "regions": ["office"] });
        let monitors = json!({ "monitors": ["payments"] });
        for (collection, fields) in [
            ("monitors", with_secret("PAYMENTS")),
            ("monitors", in_office.clone()),
            ("monitors", json!({ "notify": ["payments"] })),
            (
                "channels",
                json!({ "kind": "ntfy",
                "config": { "url": "https://example.com/a", "token": "{{secret.payments}}" } }),
            ),
            ("routes", json!({ "escalate": [{ "after": "5m", "channels": ["payments"] }] })),
            (
                "routes",
                json!({ "rotation": { "channels": ["payments"], "every": "7d",
                "starts": "2026-01-05T09:00", "time_zone": "UTC" } }),
            ),
            ("objectives", json!({ "notify": ["payments"] })),
            ("report-schedules", monitors.clone()),
            ("silences", json!({ "matchers": monitors })),
            ("silences", json!({ "matchers": { "monitors": ["*"] } })),
            ("silences", json!({ "matchers": { "monitors": ["not-created-yet"] } })),
            ("status-pages", json!({ "parts": [{ "name": "Pay", "monitors": ["payments"] }] })),
        ] {
            teams
                .denied(
                    &teams.search,
                    &format!("POST /{collection}"),
                    body(collection, "search", fields),
                )
                .await;
        }
        for fields in [with_secret("payments"), in_office.clone()] {
            let spec = body("monitors", "search", fields);
            teams.denied(&teams.search, "POST /tests", json!({ "specs": [spec] })).await;
            teams.denied(&teams.search, "POST /checks", spec).await;
        }

        teams.as_owner("PATCH /secrets/payments", json!({ "team": "*" })).await;
        teams.as_owner("PATCH /regions/office", json!({ "team": "search" })).await;
        for fields in [with_secret("payments"), in_office, json!({ "depends_on": ["payments"] })] {
            teams
                .allowed(&teams.search, "POST /monitors", body("monitors", "search", fields))
                .await;
        }
        teams.denied(&teams.search, "PATCH /secrets/payments", json!({ "value": "mine" })).await;

        // A reference that an editor added survives the team's edits, and follows a rename.
        teams.as_owner("PATCH /monitors/search", json!({ "notify": ["payments"] })).await;
        teams.allowed(&teams.payments, "PATCH /channels/payments", json!({ "name": "pay" })).await;
        let monitor = teams
            .allowed(&teams.search, "PATCH /monitors/search", json!({ "interval": "5m" }))
            .await;
        assert_eq!(monitor["notify"], json!(["pay"]));
    })
    .await;
}

#[tokio::test]
async fn only_the_owning_team_sees_a_ping_url() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        let job =
            json!({ "name": "job", "kind": "heartbeat", "target": "backup", "interval": "1h" });
        teams.owner.create("monitors", body("monitors", "payments", job)).await;
        for (token, is_shown) in [(&teams.payments, true), (&teams.search, false)] {
            let heartbeat = teams.allowed(token, "GET /monitors/job/heartbeat", Value::Null).await;
            assert_eq!(heartbeat["url"].is_string(), is_shown, "{heartbeat}");
        }
    })
    .await;
}

#[tokio::test]
async fn reused_names_and_handovers_report_affected_resources() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        let parts = json!({ "parts": [{ "name": "Pay", "monitors": ["payments"] }] });
        teams.as_owner("PATCH /status-pages/payments", parts).await;
        teams.as_owner("DELETE /monitors/payments", Value::Null).await;

        let monitor = |team| body("monitors", team, json!({ "name": "payments" }));
        for request in ["POST /monitors", "PATCH /monitors/search"] {
            let response = teams.send(&teams.search, request, monitor("search")).await;
            assert_eq!(response.status, 409, "{response:?}");
        }
        let mut file = monitor("payments");
        file["kind"] = json!("Monitor");
        let request = json!({ "source": "git", "dry_run": true, "resources": [file] });
        let plan = teams.allowed(&teams.payments, "POST /apply", request).await;
        assert!(plan["items"][0]["warnings"].to_string().contains("already lists"), "{plan}");

        let created = teams.allowed(&teams.payments, "POST /monitors", monitor("payments")).await;
        assert!(created["warnings"].to_string().contains("already lists"), "{created}");
        let moved = teams.as_owner("PATCH /monitors/payments", monitor("search")).await;
        assert!(moved["warnings"].to_string().contains("no longer cover"), "{moved}");
    })
    .await;
}

#[tokio::test]
async fn window_name_resolves_to_the_callers_team() {
    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        let callers = [(&teams.payments, "payments"), (&teams.search, "search")];
        for (token, team) in callers {
            let fields = json!({ "name": "deploy", "matchers": { "monitors": [team] } });
            teams
                .allowed(
                    token,
                    "POST /maintenance-windows",
                    body("maintenance-windows", team, fields),
                )
                .await;
        }
        for (token, team) in callers {
            let window = teams.allowed(token, "GET /maintenance-windows/deploy", Value::Null).await;
            assert_eq!(window["matchers"]["labels"]["team"], team);
        }
    })
    .await;
}
