//! Tests authorisation and tenant isolation for every route and every kind of caller.
//!
//! The tests fail if a route in the OpenAPI document is missing from the table of cases, if a
//! request for another organisation's resource returns anything but HTTP 404, or if a list includes
//! another organisation's resources.

use crate::support::bodies::unique_name;
use crate::support::operations::{route_cases, signs_caller_out};
use crate::support::tenancy::TenancyFixture;
use http::Method;
use hyperverge_control_api as api;
use hyperverge_control_core::people::Role;
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[tokio::test]
async fn every_route_enforces_roles_and_tenant_isolation() {
    let fixture = TenancyFixture::new().await;
    for case in route_cases() {
        let name = format!("{} {}", case.method, case.path);
        let Some(min_role) = case.min_role else {
            let (response, _) = fixture.run_case(&case, "").await;
            assert_eq!(response.status, case.status, "{name}, anonymous: {response:?}");
            continue;
        };

        let (response, _) = fixture.run_case(&case, "").await;
        assert_eq!(response.status, 401, "{name}, anonymous: {response:?}");
        let path = case.path.replace("{id}", &unique_name("x")).replace("{email}", "a@example.com");
        for (token, token_state) in fixture.invalid_tokens.iter().zip(["revoked", "expired"]) {
            let response =
                fixture.app.request(case.method.clone(), &path, token, (case.body)()).await;
            assert_eq!(response.status, 401, "{name}, {token_state} API token: {response:?}");
        }

        if !signs_caller_out(&case) {
            let (response, resource_id) =
                fixture.run_case(&case, &fixture.other_org_owner_token).await;
            let expected = match case.path {
                path if path.contains('{') => 404,
                // The post refers to a status page that belongs to a different organisation.
                "/api/v1/status-posts" if case.method == Method::POST => 422,
                _ => case.status,
            };
            assert_eq!(response.status, expected, "{name}, stranger: {response:?}");
            assert!(
                resource_id.is_empty() || !response.text.contains(&resource_id),
                "{name}: {response:?}"
            );
        }

        let callers = [
            (Role::Viewer, &fixture.viewer_token),
            (Role::Editor, &fixture.editor_token),
            (Role::Admin, &fixture.admin_token),
        ];
        for (role, token) in callers {
            if signs_caller_out(&case) {
                let token = fixture.app.create_member_token(fixture.organisation, role).await;
                assert_eq!(fixture.run_case(&case, &token).await.0.status, case.status, "{name}");
                continue;
            }
            let (response, _) = fixture.run_case(&case, token).await;
            let expected = if role >= min_role { case.status } else { 403 };
            assert_eq!(response.status, expected, "{name}, {role:?}: {response:?}");
        }
    }
}

#[test]
fn every_route_has_test_case() {
    let document: Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let mut routes = BTreeSet::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        for method in item.as_object().unwrap().keys() {
            routes.insert(format!("{} {path}", method.to_uppercase()));
        }
    }

    let covered_routes: BTreeSet<String> =
        route_cases().iter().map(|row| format!("{} {}", row.method, row.path)).collect();
    let untested_routes: Vec<_> = routes.difference(&covered_routes).collect();
    assert!(untested_routes.is_empty(), "routes without a row: {untested_routes:?}");
    let stale_cases: Vec<_> =
        covered_routes.difference(&routes).filter(|row| row.contains("/api/v1/")).collect();
    assert!(stale_cases.is_empty(), "rows without a route: {stale_cases:?}");
}

#[test]
fn documented_roles_match_enforced_roles() {
    let document: Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let mut mismatches = Vec::new();
    for case in route_cases().iter().filter(|case| case.path.starts_with("/api/v1/")) {
        let operation = &document["paths"][case.path][case.method.as_str().to_lowercase()];
        let documented = &operation["x-required-role"];
        let enforced = json!(case.min_role);
        if *documented != enforced {
            mismatches.push(format!("{} {}: {documented}, not {enforced}", case.method, case.path));
        }
    }
    assert!(mismatches.is_empty(), "incorrect x-required-role: {mismatches:#?}");
}
