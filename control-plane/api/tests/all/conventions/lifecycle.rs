//! Convention checks for listing, creating, reading, deleting and applying resources.

use super::client::{
    API_PREFIX, Client, column, fields, header, item_path, unique_name, with, without,
};
use super::table::{Lifecycle, Resource};
use serde_json::{Value, json};

pub(super) fn operations_are_documented(document: &Value, resource: &Resource) {
    let collection = format!("{API_PREFIX}{}", resource.path);
    let item = format!("{collection}/{{id}}");
    let (item, methods): (_, &[&str]) = match resource.lifecycle {
        Lifecycle::Editable(_) => (&item, &["delete", "get", "patch", "put"]),
        Lifecycle::Immutable => (&item, &["delete", "get"]),
        Lifecycle::Invited => (&item, &["delete", "get", "patch"]),
        Lifecycle::Singleton => (&collection, &["get", "patch"]),
    };
    let mut documented_methods: Vec<_> = fields(&document["paths"][item]).keys().collect();
    documented_methods.sort();
    assert_eq!(documented_methods, methods, "methods of {item}");

    let assert_parameter = |method: &str, path: &str, name: &str| {
        let parameters = document["paths"][path][method]["parameters"].as_array();
        let found = parameters.into_iter().flatten().any(|parameter| parameter["name"] == name);
        assert!(found, "{method} {path} doesn't document {name}");
    };
    for method in methods.iter().filter(|method| **method != "get") {
        assert_parameter(method, item, "If-Match");
    }
    if !matches!(resource.lifecycle, Lifecycle::Singleton) {
        assert_parameter("get", &collection, "limit");
        assert_parameter("get", &collection, "cursor");
        assert_parameter("post", &collection, "Idempotency-Key");
    }
    if matches!(resource.lifecycle, Lifecycle::Editable(_)) {
        assert_parameter("patch", item, "merge");
    }
    if resource.apply_kind.is_some() {
        assert_parameter("get", &collection, "source");
    }
}

pub(super) async fn get_honours_if_none_match(client: &Client, resource: &Resource) {
    let path = resource.create(client).await;
    client.get(&path).header("if-none-match", &client.etag(&path).await).expect(304).await;
    client.get(&path).header("if-none-match", "\"99\"").expect(200).await;
}

pub(super) async fn list_is_paginated(client: &Client, resource: &Resource) {
    let collection = resource.path;
    resource.create(client).await;
    resource.create(client).await;
    let latest = client.read(&resource.create(client).await).await;
    let list = client.read(collection).await;
    assert!(list["items"].as_array().unwrap().contains(&latest), "{latest} is not in {list}");

    let mut query = "limit=2".to_owned();
    let mut next_cursor = Value::Null;
    for expected_ids in column(&list["items"], "id").chunks(2) {
        let mut page = client.read(&format!("{collection}?{query}")).await;
        assert_eq!(column(&page["items"], "id"), expected_ids, "{collection}?{query}");
        next_cursor = page["next_cursor"].take();
        query = format!("limit=2&cursor={}", next_cursor.as_str().unwrap_or_default());
    }
    assert_eq!(next_cursor, Value::Null, "the last page of {collection}");

    // Version 0.4.0 ignored `limit` for these two lists.
    let status = if matches!(resource.path, "/people" | "/api-tokens") { 200 } else { 422 };
    client.get(&format!("{collection}?limit=0")).expect(status).await;
    for query in ["cursor=invalid", "limit=1&unknown=1"] {
        client.get(&format!("{collection}?{query}")).expect(422).await;
    }
}

pub(super) async fn post_returns_location_and_is_audited(client: &Client, resource: &Resource) {
    let response = client.post(resource.path, &resource.new_body()).expect(201).await;
    let created = response.json();
    let path = item_path(resource.path, &created);
    assert_eq!(header(&response, "location"), format!("{API_PREFIX}{path}"));

    let stored = client.read(&path).await;
    assert_eq!(stored["id"], created["id"]);
    assert!(stored["created_at"].is_string(), "{stored}");
    assert!(stored["token"].is_null(), "only POST may return a token: {stored}");

    let entry = client.latest_audit_entry().await;
    assert_eq!(entry["subject_id"], created["id"], "{entry}");
    assert_eq!(entry["action"], "created", "{entry}");
    client.delete(&path).header("if-match", header(&response, "etag")).expect(204).await;
}

pub(super) async fn post_is_idempotent(client: &Client, resource: &Resource) {
    let key = unique_name();
    let new_request =
        || client.post(resource.path, &resource.new_body()).header("idempotency-key", &key);
    let request = new_request();
    let first = request.expect(201).await;
    assert!(!first.headers.contains_key("idempotent-replayed"));
    let audit_entry = client.latest_audit_entry().await;

    let replay = request.expect(201).await;
    assert_eq!(header(&replay, "idempotent-replayed"), "true");
    assert_eq!(replay.text, first.text);
    for name in ["location", "etag", "content-type"] {
        assert_eq!(replay.headers.get(name), first.headers.get(name), "{name}");
    }

    new_request().expect(422).await.assert_field_error("Idempotency-Key");
    assert_eq!(client.latest_audit_entry().await, audit_entry);
}

pub(super) async fn delete_honours_if_match_and_is_audited(client: &Client, resource: &Resource) {
    let path = resource.create(client).await;
    let stored = client.read(&path).await;
    let previous_entry = client.latest_audit_entry().await;
    client.delete(&path).header("if-match", "\"99\"").expect(412).await;
    assert_eq!(client.read(&path).await, stored);

    client.delete(&path).header("if-match", &client.etag(&path).await).expect(204).await;
    let entry = client.latest_audit_entry().await;
    assert_ne!(entry, previous_entry);
    assert_eq!(entry["subject_id"], stored["id"], "{entry}");

    if resource.expires_on_delete {
        assert_eq!(client.read(&path).await["state"], "expired");
    } else {
        client.get(&path).expect(404).await;
        client.delete(&path).expect(404).await;
        assert!(!client.list(resource.path, "id").await.contains(&stored["id"]));
    }
}

/// Converts a POST body into a strict `apply` request from a new source.
fn apply_request(kind: &str, body: &Value) -> Value {
    let mut file = with(body, &json!({ "kind": kind }));
    if let Some(subtype) = body.get("kind") {
        file["type"] = subtype.clone();
    }
    json!({ "source": unique_name(), "strict": true, "resources": [file] })
}

async fn names_in_source(client: &Client, resource: &Resource, request: &Value) -> Vec<Value> {
    let source = request["source"].as_str().unwrap();
    client.list(&format!("{}?source={source}", resource.path), "name").await
}

pub(super) async fn list_filters_by_source(client: &Client, resource: &Resource, kind: &str) {
    resource.create(client).await;
    for body in [resource.new_body(), resource.new_body()] {
        let request = apply_request(kind, &body);
        assert!(names_in_source(client, resource, &request).await.is_empty());
        client.post("/apply", &request).expect(200).await;
        assert_eq!(names_in_source(client, resource, &request).await, [body["name"].clone()]);
    }
}

pub(super) async fn strict_apply_returns_resource_and_checks_revision(
    client: &Client,
    resource: &Resource,
    kind: &str,
) {
    let Lifecycle::Editable(edits) = &resource.lifecycle else { panic!("{kind} isn't editable") };
    let apply = async |request: &Value| {
        let result = client.post("/apply", request).expect(200).await.json();
        without(&result["resources"][0]["resource"], &["warnings"])
    };
    let mut request = apply_request(kind, &resource.new_body());
    let created = apply(&request).await;
    let path = item_path(resource.path, &created);
    assert_eq!(created, client.read(&path).await);
    assert_eq!(apply(&request).await, created);

    let edited = client.patch(&path, &edits.change).expect(200).await.json();
    request["resources"][0]["revision"] = created["revision"].clone();
    client.post("/apply", &request).expect(412).await.assert_field_error("resources[0].revision");

    request["resources"][0]["revision"] = edited["revision"].clone();
    let restored = apply(&request).await;
    assert_eq!(restored, client.read(&path).await);
    let metadata = ["revision", "updated_at", "value_changed_at"];
    assert_eq!(without(&restored, &metadata), without(&created, &metadata));
}

pub(super) async fn strict_apply_respects_ownership(
    client: &Client,
    resource: &Resource,
    kind: &str,
) {
    let body = resource.new_body();
    client.create(resource.path, &body).await;

    // The first source adopts the manually created resource, and the second takes it over.
    for option in ["adopt", "take_over"] {
        let mut request = apply_request(kind, &body);
        client.post("/apply", &request).expect(409).await.assert_field_error("resources[0].name");
        assert!(names_in_source(client, resource, &request).await.is_empty());

        request[option] = json!(true);
        client.post("/apply", &request).expect(200).await;
        assert_eq!(names_in_source(client, resource, &request).await, [body["name"].clone()]);
    }
}
