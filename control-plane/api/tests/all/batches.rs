//! Tests for `apply` requests that create and prune monitors across multiple batches.

use hyperverge_test_fixtures::app::TestApp;
use serde_json::{Value, json};

fn monitor(name: &str, dependencies: &[&str]) -> Value {
    json!({ "kind": "Monitor", "name": name, "target": "https://example.com/", "depends_on": dependencies })
}

fn names_with_action<'a>(response: &'a Value, action: &str) -> Vec<&'a str> {
    let items =
        response["items"].as_array().unwrap().iter().filter(|item| item["action"] == action);
    items.map(|item| item["name"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn bulk_monitor_apply_enforces_unique_names_and_dependencies() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let apply = async |source: &str, resources: &[Value]| {
        let body =
            json!({ "source": source, "resources": resources, "prune": true, "strict": false });
        app.post("/api/v1/apply", &owner, body).await.assert_status(200).json()
    };
    let duplicate_result = apply("git", &[monitor("a", &[]), monitor("a", &[])]).await;
    assert_eq!(
        (names_with_action(&duplicate_result, "refused"), &duplicate_result["applied"]),
        (vec!["a"], &json!(false))
    );

    let mut monitors: Vec<Value> = (0..250).map(|n| monitor(&format!("m{n}"), &[])).collect();
    monitors.push(monitor("child", &["m1", "m249"]));
    monitors[0]["http"] = json!({ "auth": { "bearer": "first-token" } });
    assert_eq!(names_with_action(&apply("git", &monitors).await, "created").len(), 251);
    assert_eq!(apply("git", &monitors).await["unchanged"], 251);

    apply("other", &[monitor("grandchild", &["child"])]).await;
    let blocked_prune = apply("git", &monitors[..1]).await;
    assert_eq!(names_with_action(&blocked_prune, "refused"), ["m1", "m249", "child"]);

    apply("other", &[monitor("grandchild", &[])]).await;
    monitors[0]["http"]["auth"]["bearer"] = json!("second-token");
    let prune_result = apply("git", &monitors[..1]).await;
    assert_eq!(
        (
            names_with_action(&prune_result, "changed"),
            names_with_action(&prune_result, "ended").len()
        ),
        (vec!["m0"], 250)
    );
    let log = app.get("/api/v1/audit-log?subject=m249", &owner).await.assert_status(200).json();
    assert_eq!([&log["items"][0]["action"], &log["items"][1]["action"]], ["deleted", "created"]);
    let remaining_monitors = app.get("/api/v1/monitors", &owner).await.assert_status(200).json();
    assert_eq!(remaining_monitors["items"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn apply_distinguishes_invalid_dependency_from_missing_one() {
    let app = TestApp::new().await;
    let (_, owner) = app.create_organisation().await;
    let body = json!({ "source": "git", "strict": false, "resources": [monitor("a", &["gone"]), monitor("b", &["a"])] });
    let response = app.post("/api/v1/apply", &owner, body).await.assert_status(200).json();
    let error_message = |index: usize| &response["items"][index]["errors"][0]["rule"];
    assert_eq!(error_message(0), "refers to a monitor that does not exist");
    assert_eq!(
        error_message(1),
        "refers to a new monitor that is invalid or would create a circular dependency"
    );
}
