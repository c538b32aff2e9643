//! Tests for lenient input handling: resubmitting responses as requests, and alternative formats
//! for the same value.

use http::Method;
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_base::clock;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_test_fixtures::app::TestApp;
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

/// Creates one resource of each editable kind and returns their API paths.
async fn create_resources(app: &TestApp, token: &str) -> Vec<String> {
    let matchers = json!({ "monitors": ["*"] });
    let ends_at = ApiTimestamp::from(clock::wall() + TimeDelta::from_hours(1));
    let mut paths = Vec::new();
    for (kind, body) in [
        ("monitors", json!({ "name": "shop", "target": "https://example.com/", "timeout": "5s" })),
        ("channels", json!({ "name": "ops", "kind": "email", "config": { "to": "a@b.example" } })),
        ("routes", json!({ "name": "all", "channels": ["ops"] })),
        ("silences", json!({ "comment": "a", "matchers": matchers, "ends_at": ends_at })),
        ("maintenance-windows", json!({ "name": "a", "matchers": matchers, "ends_at": ends_at })),
    ] {
        let resource =
            app.post(&format!("/api/v1/{kind}"), token, body).await.assert_status(201).json();
        paths.push(format!("/api/v1/{kind}/{}", resource["id"].as_str().unwrap()));
    }
    paths
}

#[tokio::test]
async fn fetched_resource_can_be_sent_back_unchanged() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    for path in create_resources(&app, &token).await {
        let original_resource = app.get(&path, &token).await.assert_status(200).json();
        let mut methods = vec![Method::PATCH];
        if path.contains("monitors") || path.contains("routes") {
            methods.push(Method::PUT);
        }
        for method in methods {
            let send =
                async |body: &Value| app.request(method.clone(), &path, &token, body.clone()).await;
            let current_resource = app.get(&path, &token).await.assert_status(200).json();
            let updated_resource = send(&current_resource).await.assert_status(200).json();
            assert_eq!(updated_resource["name"], current_resource["name"], "{method} {path}");

            let mut wrong_id = updated_resource.clone();
            wrong_id["id"] = json!("0190163d-8694-739b-aea5-966c26f8ad91");
            send(&wrong_id).await.assert_status(422).assert_field_error("id");

            let mut stale_body = updated_resource.clone();
            stale_body["revision"] = json!(updated_resource["revision"].as_i64().unwrap() + 1);
            send(&stale_body).await.assert_status(412);
        }

        // A response can also be used to create a copy, as long as the name is changed.
        let mut copy = original_resource;
        if copy["name"].is_string() {
            copy["name"] = json!("copy");
        }
        let (collection, _) = path.rsplit_once('/').unwrap();
        let copy = app.post(collection, &token, copy).await.assert_status(201).json();
        assert!(!path.ends_with(copy["id"].as_str().unwrap()), "{copy}");
    }
}

#[tokio::test]
async fn changing_immutable_field_is_rejected() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    for path in create_resources(&app, &token).await {
        let (field, change) = match path.split('/').nth(3).unwrap() {
            "channels" => ("kind", json!({ "kind": "webhook" })),
            "silences" | "maintenance-windows" => {
                ("matchers", json!({ "matchers": { "monitors": ["shop"] } }))
            }
            _ => continue,
        };
        app.request(Method::PATCH, &path, &token, change)
            .await
            .assert_status(422)
            .assert_field_error(field);
    }
}

#[tokio::test]
async fn alternative_value_formats_are_normalized() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let cases = [
        ("/interval", json!(30), json!("30s")),
        ("/interval", json!("30"), json!("30s")),
        ("/interval", json!("30 s"), json!("30s")),
        ("/interval", json!("1 min"), json!("1m")),
        ("/interval", json!("PT30S"), json!("30s")),
        ("/interval", json!("1h30m"), json!("90m")),
        ("/timeout", json!(2.5), json!("2500ms")),
        ("/expect/status", json!(200), json!(["200"])),
        ("/expect/status", json!([200, "404"]), json!(["200", "404"])),
        ("/expect/status", json!("2xx"), json!(["200-299"])),
        ("/target", json!(" https://example.com/ "), json!("https://example.com/")),
        ("/http/method", json!("head"), json!("HEAD")),
        ("/kind", json!("HTTP"), json!("http")),
    ];
    for (index, (pointer, input, expected)) in cases.into_iter().enumerate() {
        let mut body = json!({ "name": format!("m{index}"), "target": "https://example.com/" });
        let mut value = &mut body;
        for field in pointer.split('/').skip(1) {
            value = &mut value[field];
        }
        *value = input.clone();
        let monitor = app.post("/monitors", &token, body).await.assert_status(201).json();
        assert_eq!(monitor.pointer(pointer), Some(&expected), "{pointer} {input}");
    }

    let legacy_body = json!({ "name": "old", "url": "https://example.com/", "interval": 60 });
    let monitor = app.post("/monitors", &token, legacy_body).await.assert_status(201).json();
    assert_eq!(
        (&monitor["target"], &monitor["interval"]),
        (&json!("https://example.com/"), &json!("1m"))
    );
}

#[tokio::test]
async fn patch_matches_header_names_case_insensitively() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let headers = json!({ "Authorization": "Bearer a", "Accept": "text/html" });
    let body =
        json!({ "name": "a", "target": "https://a.example/", "http": { "headers": headers } });
    let monitor = app.post("/monitors", &token, body).await.assert_status(201).json();
    let path = format!("/monitors/{}", monitor["id"].as_str().unwrap());
    let patch = json!({ "http": { "headers": { "authorization": "Bearer b", "ACCEPT": null } } });
    let updated_monitor =
        app.request(Method::PATCH, &path, &token, patch).await.assert_status(200).json();
    assert_eq!(updated_monitor["http"]["headers"], json!({ "Authorization": "__redacted__" }));
}

#[tokio::test]
async fn all_validation_errors_are_reported_together() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let body = json!({
        "name": "a/b", "target": "ftp://example.com", "intreval": "30s", "timeout": true,
        "http": { "redirects": 11, "method": "BREW" }, "regions": ["mars"], "notify": ["nobody"],
        "expect": { "latency": 300 },
    });

    let response = app.post("/monitors", &token, body).await.assert_status(422);
    let problem = response.json();
    let mut fields: Vec<_> = problem["errors"]
        .as_array()
        .unwrap()
        .iter()
        .map(|error| error["field"].as_str().unwrap())
        .collect();
    fields.sort_unstable();
    assert_eq!(
        fields,
        [
            "expect.latency",
            "http.method",
            "http.redirects",
            "intreval",
            "name",
            "notify[0]",
            "regions[0]",
            "target",
            "timeout"
        ]
    );

    let query_response = app.get("/monitors?limit=many&page=2", &token).await.assert_status(422);
    query_response.assert_field_error("limit").assert_field_error("page");
}

#[tokio::test]
async fn names_are_slugified_and_types_are_coerced() {
    on_both_databases(async |store| {
        let app = TestApp::with_store(store);
        let (_, token) = app.create_organisation().await;
        app.post("/api/v1/regions", &token, json!({ "name": "EU West" })).await.assert_status(201);
        let body = json!({
            "name": "My Website", "target": "https://example.com/", "regions": "EU West",
            "labels": null, "http": { "redirects": "3", "verify": "true" }, "policy": { "quorum": 1 },
        });
        let monitor = app.post("/monitors", &token, body).await.assert_status(201).json();
        assert_eq!(monitor["name"], "my-website");
        assert_eq!(monitor["regions"], json!(["eu-west"]));
        assert_eq!(monitor["http"]["redirects"], 3);
        assert_eq!(monitor["policy"]["quorum"], json!({ "count": 1 }));
        let page = app.get("/monitors?region=EU%20West&kind=HTTP", &token).await.assert_status(200).json();
        assert_eq!(page["items"][0]["id"], monitor["id"]);

        let ends_at = clock::wall().as_secs() + 3_600;
        let silence = json!({ "comment": "a", "matchers": { "monitors": monitor["id"] }, "ends_at": ends_at });
        let silence = app.post("/api/v1/silences", &token, silence).await.assert_status(201).json();
        assert_eq!(silence["matchers"]["monitors"], json!(["my-website"]));

        // Strings containing U+0000 can't be stored in the database, so they never match an
        // existing name.
        app.get("/monitors?region=%00", &token).await.assert_status(422);
        let body_with_nul = json!({ "name": "a", "target": "https://a.example/", "regions": ["\0"] });
        app.post("/monitors", &token, body_with_nul).await.assert_status(422).assert_field_error("regions[0]");
    })
    .await;
}

#[tokio::test]
async fn patch_renames_header_with_new_value() {
    let app = TestApp::new().await;
    let (_, token) = app.create_organisation().await;
    let http = json!({ "headers": { "X-Key": "a" } });
    let body = json!({ "name": "a", "target": "https://a.example/", "http": http });
    let monitor = app.post("/monitors", &token, body).await.assert_status(201).json();
    let path = format!("/monitors/{}", monitor["id"].as_str().unwrap());
    let patch = json!({ "http": { "headers": { "X-Key": null, "x-key": "b" } } });
    let updated_monitor =
        app.request(Method::PATCH, &path, &token, patch).await.assert_status(200).json();
    assert_eq!(
        updated_monitor["http"]["headers"].as_object().unwrap().len(),
        1,
        "{updated_monitor}"
    );
}
