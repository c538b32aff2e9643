//! Tests that a monitor no agent can run is saved but left unassigned, with a warning in the
//! response.

use crate::replay::ApiFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

#[tokio::test]
async fn response_warns_about_regions_with_outdated_agents() {
    on_both_databases(async |store| {
        // The fixture's agent supports HTTP checks, but has no feature capabilities.
        let api = ApiFixture::new(store, 1).await;
        let target = "https://shop.example/";
        let bearer = |token| json!({ "http": { "auth": { "bearer": token } } });
        for (name, spec, expected_warning) in [
            ("plain", json!({}), None),
            ("standard", bearer("abc"), None),
            ("other", bearer("1|abc"), Some("http:bearer-ascii capability; upgrade the agents")),
            (
                "ping",
                json!({ "kind": "icmp", "target": "shop.example" }),
                Some("probe:icmp capability; run `hyperverge-agent doctor` for details"),
            ),
        ] {
            let mut request = json!({ "name": name, "target": target });
            request.as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
            let response = api.post("monitors", request).await;
            let warning = response["warnings"][0].as_str();
            assert_eq!(warning.is_some(), expected_warning.is_some(), "{response}");
            let message = warning.unwrap_or_default();
            assert!(message.contains(expected_warning.unwrap_or_default()), "{message}");
            assert!(
                message.is_empty() || message.starts_with("no agent in eu-west can run"),
                "{message}"
            );
        }
    })
    .await;
}
