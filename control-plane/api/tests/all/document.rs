//! Tests for the generated OpenAPI document.

use hyperverge_control_api as api;
use hyperverge_test_fixtures::app::TestApp;
use serde_json::Value;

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
    let document = document();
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

fn document() -> Value {
    serde_json::to_value(api::openapi()).unwrap()
}

fn resolve<'a>(document: &'a Value, schema: &'a Value) -> &'a Value {
    schema["$ref"].as_str().map_or(schema, |target| document.pointer(&target[1..]).unwrap())
}

/// Returns the schema of a request body or a response.
fn body_schema<'a>(document: &'a Value, message: &'a Value) -> &'a Value {
    let (_, content) = entries(&message["content"]).next().expect("a body");
    resolve(document, &content["schema"])
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn editable_resources(document: &Value) -> Vec<(&String, &Value)> {
    let resources: Vec<_> = entries(&document["paths"])
        .filter(|(_, item)| item["put"].is_object() && item["patch"].is_object())
        .collect();
    assert!(resources.len() >= 11, "found only {} editable resources", resources.len());
    resources
}

#[test]
fn document_meets_requirements_of_client_generators() {
    let document = document();
    assert!(document["info"]["license"]["identifier"].is_string());
    assert!(document["servers"][0]["url"].is_string());

    let go_config = include_str!("../../../../deploy/openapi-generator/go.yaml");
    let schemas = &document["components"]["schemas"];
    for (name, schema) in entries(schemas) {
        if name.strip_prefix("New").is_some_and(|model| schemas[model].is_object()) {
            assert!(go_config.contains(&format!(" {name}: ")), "go.yaml must rename {name}");
        }
        for (field, property) in entries(&schema["properties"]) {
            let breaks_go = property["$ref"].is_string() && property["default"].is_object();
            assert!(!breaks_go, "{name}.{field} has an object default beside a reference");
        }
    }
}

fn assert_is_partial(document: &Value, schema: &Value, location: &str) {
    let resolved = resolve(document, schema);
    assert_eq!(schema.get("default").or(resolved.get("default")), None, "default of {location}");
    assert_eq!(resolved.get("required"), None, "required fields of {location}");
    for (field, property) in entries(&resolved["properties"]) {
        assert_is_partial(document, property, &format!("{location}.{field}"));
    }
    for alternative in
        ["oneOf", "anyOf"].iter().filter_map(|key| resolved[key].as_array()).flatten()
    {
        assert_is_partial(document, alternative, location);
    }
}

#[test]
fn patch_schemas_have_every_field_without_defaults() {
    let document = document();
    for (path, item) in editable_resources(&document) {
        let patch = body_schema(&document, &item["patch"]["requestBody"]);
        let put = body_schema(&document, &item["put"]["requestBody"]);
        for (field, _) in entries(&put["properties"]) {
            assert!(patch["properties"][field].is_object(), "PATCH {path} lacks {field}");
        }
        assert_is_partial(&document, patch, path);
    }
}

#[test]
fn response_fields_are_either_writable_or_marked_read_only() {
    let document = document();
    for (path, item) in editable_resources(&document) {
        let response = &body_schema(&document, &item["get"]["responses"]["200"])["properties"];
        let request = &body_schema(&document, &item["put"]["requestBody"])["properties"];
        assert_eq!(response["id"]["readOnly"], true, "{path}");
        assert_eq!(response["updated_at"]["readOnly"], true, "{path}");
        assert_eq!(response["warnings"]["readOnly"], true, "{path}");
        assert_ne!(response["revision"]["readOnly"], true, "{path}: clients must send it back");
        for (field, property) in entries(response).filter(|(field, _)| *field != "id") {
            assert!(request[field].is_object(), "PUT {path} lacks {field}");
            assert_eq!(property["readOnly"], request[field]["readOnly"], "{path} {field}");
        }
    }
}

#[test]
fn credentials_are_marked_as_secret() {
    let document = document();
    let schemas = &document["components"]["schemas"];
    for (schema, field, is_secret) in [
        ("NewNamedSecret", "value", true),
        ("SecretChange", "value", true),
        ("AuthChange", "bearer", true),
        ("Oauth2", "client_secret", true),
        ("Oauth2", "client_id", false),
        ("TlsOptions", "key", true),
        ("CreatedChannel", "secret", true),
        ("ChannelConfigChange", "url", true),
        ("ChannelConfigChange", "api_key", true),
        ("ChannelConfigChange", "chat_id", false),
        ("MadeApiToken", "token", true),
        ("Me", "token", false),
    ] {
        let is_marked = schemas[schema]["properties"][field]["x-secret"] == true;
        assert_eq!(is_marked, is_secret, "{schema}.{field}");
    }

    for config in schemas["ChannelConfig"]["anyOf"].as_array().unwrap() {
        let has_secret = entries(&config["properties"]).any(|(_, field)| field["x-secret"] == true);
        assert_eq!(has_secret, config["title"] != "email", "{}", config["title"]);
    }
}
