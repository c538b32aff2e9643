//! Tests for `apply` requests that create and prune monitors across multiple batches.

use hyperverge_test_fixtures::app::App;
use serde_json::{Value, json};

fn monitor(name: &str, parents: &[&str]) -> Value {
    json!({ "kind": "Monitor", "name": name, "target": "https://example.com/", "depends_on": parents })
}

fn names<'a>(answer: &'a Value, action: &str) -> Vec<&'a str> {
    let items = answer["items"].as_array().unwrap().iter().filter(|it| it["action"] == action);
    items.map(|item| item["name"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn batches_keep_names_unique_and_parents_present() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let apply = async |source: &str, resources: &[Value]| {
        let body = json!({ "source": source, "resources": resources, "prune": true });
        app.post("/api/v1/apply", &owner, body).await.expect(200).json()
    };
    let twice = apply("git", &[monitor("a", &[]), monitor("a", &[])]).await;
    assert_eq!((names(&twice, "refused"), &twice["applied"]), (vec!["a"], &json!(false)));

    let mut all: Vec<Value> = (0..250).map(|n| monitor(&format!("m{n}"), &[])).collect();
    all.push(monitor("child", &["m1", "m249"]));
    all[0]["http"] = json!({ "auth": { "bearer": "first-token" } });
    assert_eq!(names(&apply("git", &all).await, "created").len(), 251);
    assert_eq!(apply("git", &all).await["unchanged"], 251);

    apply("other", &[monitor("grandchild", &["child"])]).await;
    let needed = apply("git", &all[..1]).await;
    assert_eq!(names(&needed, "refused"), ["m1", "m249", "child"]);

    apply("other", &[monitor("grandchild", &[])]).await;
    all[0]["http"]["auth"]["bearer"] = json!("second-token");
    let pruned = apply("git", &all[..1]).await;
    assert_eq!((names(&pruned, "changed"), names(&pruned, "ended").len()), (vec!["m0"], 250));
    let log = app.get("/api/v1/audit-log?subject=m249", &owner).await.expect(200).json();
    assert_eq!([&log["items"][0]["action"], &log["items"][1]["action"]], ["deleted", "created"]);
    let left = app.get("/api/v1/monitors", &owner).await.expect(200).json();
    assert_eq!(left["items"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn refused_parent_is_not_called_missing() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let body =
        json!({ "source": "git", "resources": [monitor("a", &["gone"]), monitor("b", &["a"])] });
    let answer = app.post("/api/v1/apply", &owner, body).await.expect(200).json();
    let rule = |item: usize| &answer["items"][item]["errors"][0]["rule"];
    assert_eq!(rule(0), "names a monitor that does not exist");
    assert_eq!(rule(1), "names a new monitor that has an error, or that depends on this one");
}
