//! Tests for the generated OpenAPI document.

use hyperverge_control_api as api;
use hyperverge_test_fixtures::app::TestApp;

/// If this fails, regenerate the file with `hyperverge-control-plane openapi > docs/openapi.json`.
#[test]
fn committed_openapi_document_is_up_to_date() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
    let committed_text = std::fs::read_to_string(path).unwrap();
    let generated_text = api::openapi_text().unwrap();
    let first_difference =
        committed_text.lines().zip(generated_text.lines()).find(|(old, new)| old != new);
    assert!(
        committed_text == generated_text,
        "docs/openapi.json is not what the code says (first: {first_difference:?}); \
         make it anew: hyperverge-control-plane openapi > docs/openapi.json"
    );
}

#[tokio::test]
async fn serves_openapi_3_1_document() {
    let app = TestApp::new().await;
    let document = app.get("/api/v1/openapi.json", "").await.assert_status(200).json();
    assert_eq!(document["openapi"], "3.1.0");
    let monitors = &document["paths"]["/api/v1/monitors"];
    assert!(monitors["post"]["requestBody"].is_object());
    let problem_content_type = "application/problem+json";
    let error_ref = monitors["get"]["responses"]["401"]["$ref"].as_str().expect("a shared answer");
    let error_response = document.pointer(error_ref.trim_start_matches('#')).expect("a component");
    assert!(error_response["content"][problem_content_type].is_object());
}

#[test]
fn openapi_references_resolve_and_operation_ids_are_unique() {
    let document: serde_json::Value = serde_json::from_str(&api::openapi_text().unwrap()).unwrap();
    let text = document.to_string();
    for reference in text.split("\"$ref\":\"#").skip(1) {
        let pointer = reference.split('"').next().unwrap();
        assert!(document.pointer(pointer).is_some(), "{pointer} leads nowhere");
    }

    let mut ids: Vec<&str> = document["paths"]
        .as_object()
        .unwrap()
        .values()
        .flat_map(|item| item.as_object().unwrap().values())
        .map(|operation| operation["operationId"].as_str().unwrap())
        .collect();
    let total = ids.len();
    ids.sort_unstable();
    ids.dedup();
    assert_eq!(ids.len(), total);
}
