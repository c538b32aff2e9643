//! Tests authorisation and tenant isolation for every route and every kind of caller.
//!
//! The tests fail if a route in the OpenAPI document is missing from the table of cases, if a
//! request for another organisation's resource returns anything but HTTP 404, or if a list includes
//! another organisation's resources.

use crate::support::operations::{World, ends, rows, unique};
use http::Method;
use hyperverge_control_api as api;
use hyperverge_control_core::people::Role;
use serde_json::Value;
use std::collections::BTreeSet;

#[tokio::test]
async fn each_route_answers_each_caller_as_it_should() {
    let world = World::new().await;
    for row in rows() {
        let name = format!("{} {}", row.method, row.path);
        let Some(least) = row.least else {
            let (answer, _) = world.call(&row, "").await;
            assert_eq!(answer.status, row.status, "{name}, anonymous: {answer:?}");
            continue;
        };

        let (answer, _) = world.call(&row, "").await;
        assert_eq!(answer.status, 401, "{name}, anonymous: {answer:?}");
        let path = row.path.replace("{id}", &unique("x")).replace("{email}", "a@example.com");
        for (token, why) in world.ended.iter().zip(["revoked", "expired"]) {
            let answer = world.app.call(row.method.clone(), &path, token, (row.body)()).await;
            assert_eq!(answer.status, 401, "{name}, {why} API token: {answer:?}");
        }

        if !ends(&row) {
            let (answer, thing) = world.call(&row, &world.stranger).await;
            let expected = match row.path {
                path if path.contains('{') => 404,
                // The post refers to a status page that belongs to a different organisation.
                "/api/v1/status-posts" if row.method == Method::POST => 422,
                _ => row.status,
            };
            assert_eq!(answer.status, expected, "{name}, stranger: {answer:?}");
            assert!(thing.is_empty() || !answer.text.contains(&thing), "{name}: {answer:?}");
        }

        let callers = [
            (Role::Viewer, &world.viewer),
            (Role::Editor, &world.editor),
            (Role::Admin, &world.admin),
        ];
        for (role, token) in callers {
            if ends(&row) {
                let token = world.app.member(world.organisation, role).await;
                assert_eq!(world.call(&row, &token).await.0.status, row.status, "{name}");
                continue;
            }
            let (answer, _) = world.call(&row, token).await;
            let expected = if role >= least { row.status } else { 403 };
            assert_eq!(answer.status, expected, "{name}, {role:?}: {answer:?}");
        }
    }
}

#[test]
fn every_route_has_its_row() {
    let document: Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let mut routes = BTreeSet::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for method in item.as_object().unwrap().keys() {
            routes.insert(format!("{} {path}", method.to_uppercase()));
        }
    }

    let rows: BTreeSet<String> =
        rows().iter().map(|row| format!("{} {}", row.method, row.path)).collect();
    let missing: Vec<_> = routes.difference(&rows).collect();
    assert!(missing.is_empty(), "routes without a row: {missing:?}");
    let stale: Vec<_> = rows.difference(&routes).filter(|row| row.contains("/api/v1/")).collect();
    assert!(stale.is_empty(), "rows without a route: {stale:?}");
}
