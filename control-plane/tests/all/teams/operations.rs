//! Calls every write operation as the owning team and as another team.

use super::fixture::{Teams, body, text};
use crate::support::bodies::unique_name;
use crate::support::operations::route_cases;
use crate::support::tenancy::insert_subscriber;
use hyperverge_control_api as api;
use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_test_fixtures::seed::insert_dead_letter;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use uuid::Uuid;

/// These pass authorisation, but return HTTP 409 because no agent has checked the monitor.
const NEED_CHECKS: [&str; 2] = ["POST /monitors/{id}/trace", "POST /incidents/{id}/resolve"];

/// Maps each operation, such as `POST /monitors`, to its class.
fn classes() -> BTreeMap<&'static str, &'static str> {
    let lines = include_str!("operations.txt").lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| line.split_once(' ')).map(|(class, name)| (name, class)).collect()
}

fn write_operations() -> BTreeSet<String> {
    let document: Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let mut operations = BTreeSet::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for method in item.as_object().unwrap().keys().filter(|method| *method != "get") {
            operations.insert(format!("{} {}", method.to_uppercase(), path.replace("/api/v1", "")));
        }
    }
    operations
}

/// Replaces the mail server with one that only counts connections.
async fn count_emails(teams: &Teams) -> Arc<AtomicUsize> {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let shared = &teams.owner.app.shared;
    let mut settings = Settings::clone(&shared.settings());
    settings.mail.smtp_url = Secret::new(format!("smtp://{}", listener.local_addr().unwrap()));
    shared.set_settings(settings);

    let count = Arc::<AtomicUsize>::default();
    let counter = count.clone();
    tokio::spawn(async move {
        while let Ok(_connection) = listener.accept().await {
            counter.fetch_add(1, Ordering::SeqCst);
        }
    });
    count
}

/// Creates the resource of team `payments` that an operation acts on.
async fn create_target(teams: &Teams, operation: &str, collection: &str) -> Value {
    let app = &teams.owner.app;
    let organisation = teams.owner.organisation;
    let id = match collection {
        "incidents" => teams.open_incident(&unique_name("m"), "payments").await,
        "status-subscribers" => insert_subscriber(app, organisation, "payments").await.to_string(),
        "dead-letters" => {
            let channel = teams.owner.get("/api/v1/channels/payments").await;
            insert_dead_letter(app, organisation, &text(&channel["id"])).await.to_string()
        }
        _ => {
            let fields = match operation.rsplit('/').next() {
                Some("rotate-key") => {
                    json!({ "kind": "heartbeat", "target": "backup", "interval": "1h" })
                }
                Some("rotate-secret") => {
                    json!({ "kind": "webhook", "config": { "url": "https://example.com/" } })
                }
                Some("overrides") => json!({ "rotation": { "channels": ["payments"], "every": "7d",
                    "starts": "2026-01-05T09:00", "time_zone": "UTC" } }),
                _ => Value::Null,
            };
            return teams
                .as_owner(&format!("POST /{collection}"), body(collection, "payments", fields))
                .await;
        }
    };
    json!({ "id": id })
}

/// Returns a request line and body that act on resources of team `payments`.
async fn owned_request(teams: &Teams, operation: &str) -> (String, Value) {
    let collection = operation.split('/').nth(1).unwrap();
    let new = |collection| body(collection, "payments", Value::Null);
    if !operation.contains("{id}") {
        let request = match operation {
            "POST /apply" => json!({ "source": "git",
                "resources": [body("monitors", "payments", json!({ "kind": "Monitor" }))] }),
            "POST /checks" => new("monitors"),
            "POST /tests" => json!({ "monitors": ["payments"] }),
            "POST /dead-letters/replay" => json!({ "channel": "payments" }),
            "PATCH /monitors" => json!({ "select": { "labels": { "team": "payments" } },
                "change": { "interval": "5m" } }),
            _ => new(collection),
        };
        return (operation.to_owned(), request);
    }

    let target = create_target(teams, operation, collection).await;
    let request = match operation {
        "POST /incidents/{id}/comments" => json!({ "text": "on it" }),
        "POST /status-posts/{id}/updates" => json!({ "state": "over", "text": "fixed" }),
        "POST /routes/{id}/overrides" => json!({ "channel": "payments" }),
        "POST /maintenance-windows/{id}/replace" => new(collection),
        _ if collection == "secrets" => {
            body(collection, "payments", json!({ "name": target["name"] }))
        }
        _ if operation.starts_with("PUT") || operation.starts_with("PATCH") => new(collection),
        _ => Value::Null,
    };
    (operation.replace("{id}", &text(&target["id"])), request)
}

/// Returns the role matrix's request for an operation that doesn't depend on a team.
fn generic_request(operation: &str) -> (String, Value) {
    let name = operation.replace(' ', " /api/v1");
    let case =
        route_cases().into_iter().find(|case| format!("{} {}", case.method, case.path) == name);
    let line =
        operation.replace("{id}", &Uuid::nil().to_string()).replace("{email}", "a@example.com");
    (line, (case.unwrap().body)())
}

#[tokio::test]
async fn every_write_operation_is_limited_to_the_owning_team() {
    let classified = classes().into_keys().map(str::to_owned).collect();
    let mismatches = &write_operations() ^ &classified;
    assert!(mismatches.is_empty(), "classify or remove in operations.txt: {mismatches:#?}");

    on_both_databases(async |store| {
        let teams = Teams::new(store).await;
        let emails = count_emails(&teams).await;
        for (operation, class) in classes() {
            if class == "owned" {
                let (line, request) = owned_request(&teams, operation).await;
                let sent = emails.load(Ordering::SeqCst);
                let message = teams.denied(&teams.search, &line, request.clone()).await;
                assert!(
                    message.ends_with("belongs to team payments, but you are in team search"),
                    "{operation}: {message}"
                );
                assert_eq!(emails.load(Ordering::SeqCst), sent, "{operation} sent an email");
                if NEED_CHECKS.contains(&operation) {
                    teams.send(&teams.payments, &line, request).await.assert_status(409);
                } else {
                    teams.allowed(&teams.payments, &line, request).await;
                }
                continue;
            }

            let (line, request) = generic_request(operation);
            let status = teams.send(&teams.payments, &line, request).await.status;
            let (line, request) = generic_request(operation);
            if class == "neutral" {
                assert_eq!(
                    teams.send(&teams.search, &line, request).await.status,
                    status,
                    "{operation}"
                );
            } else {
                assert_eq!(status, 403, "{operation}");
                teams.denied(&teams.search, &line, request).await;
            }
        }
        assert!(emails.load(Ordering::SeqCst) > 0, "the owning team's channel test sent nothing");
    })
    .await;
}
