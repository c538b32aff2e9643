//! Tests that a monitor no agent can run is saved but left unassigned, with a warning in the
//! response.

use crate::replay::ApiScene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

#[tokio::test]
async fn an_answer_names_the_regions_whose_agents_are_too_old() {
    on_both(async |store| {
        // The fixture's agent only supports basic HTTP checks, like agents from the first release.
        let asked = ApiScene::new(store, 1).await;
        let target = "https://shop.example/";
        let login = json!({ "username": "u", "password": "p" });
        for (name, spec, missing) in [
            ("plain", json!({}), None),
            (
                "digest",
                json!({ "http": { "auth": { "digest": login } } }),
                Some("http:digest: upgrade them"),
            ),
            (
                "share",
                json!({ "warn": { "certificate_days": "25%" } }),
                Some("certificate:share: upgrade them"),
            ),
            (
                "ping",
                json!({ "kind": "icmp", "target": "shop.example" }),
                Some("probe:icmp: `hyperverge-agent doctor` says why"),
            ),
        ] {
            let mut wanted = json!({ "name": name, "target": target });
            wanted.as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
            let made = asked.post("monitors", wanted).await;
            let warning = made["warnings"][0].as_str();
            assert_eq!(warning.is_some(), missing.is_some(), "{made}");
            let said = warning.unwrap_or_default();
            assert!(said.contains(missing.unwrap_or_default()), "{said}");
            assert!(said.is_empty() || said.starts_with("no agent in eu-west can run"), "{said}");
        }
    })
    .await;
}
