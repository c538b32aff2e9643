//! Tests for lenient input handling: resubmitting responses as requests, and alternative formats
//! for the same value.

use http::Method;
use hyperverge_control_api::Timestamp as ApiTimestamp;
use hyperverge_control_base::clock;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

/// Creates one resource of each editable kind and returns their API paths.
async fn things(app: &App, token: &str) -> Vec<String> {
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
        let made = app.post(&format!("/api/v1/{kind}"), token, body).await.expect(201).json();
        paths.push(format!("/api/v1/{kind}/{}", made["id"].as_str().unwrap()));
    }
    paths
}

#[tokio::test]
async fn what_get_answers_can_be_sent_back() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    for path in things(&app, &token).await {
        let read = app.get(&path, &token).await.expect(200).json();
        let mut methods = vec![Method::PATCH];
        if path.contains("monitors") || path.contains("routes") {
            methods.push(Method::PUT);
        }
        for method in methods {
            let send =
                async |body: &Value| app.call(method.clone(), &path, &token, body.clone()).await;
            let read = app.get(&path, &token).await.expect(200).json();
            let again = send(&read).await.expect(200).json();
            assert_eq!(again["name"], read["name"], "{method} {path}");

            let mut other = again.clone();
            other["id"] = json!("0190163d-8694-739b-aea5-966c26f8ad91");
            send(&other).await.expect(422).names("id");

            let mut stale = again.clone();
            stale["revision"] = json!(again["revision"].as_i64().unwrap() + 1);
            send(&stale).await.expect(412);
        }

        // A response can also be used to create a copy, as long as the name is changed.
        let mut copy = read;
        if copy["name"].is_string() {
            copy["name"] = json!("copy");
        }
        let (kind, _) = path.rsplit_once('/').unwrap();
        let copy = app.post(kind, &token, copy).await.expect(201).json();
        assert!(!path.ends_with(copy["id"].as_str().unwrap()), "{copy}");
    }
}

#[tokio::test]
async fn what_cannot_change_says_so() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    for path in things(&app, &token).await {
        let (field, change) = match path.split('/').nth(3).unwrap() {
            "channels" => ("kind", json!({ "kind": "webhook" })),
            "silences" | "maintenance-windows" => {
                ("matchers", json!({ "matchers": { "monitors": ["shop"] } }))
            }
            _ => continue,
        };
        app.call(Method::PATCH, &path, &token, change).await.expect(422).names(field);
    }
}

#[tokio::test]
async fn forms_that_people_write_mean_what_they_say() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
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
    for (index, (place, written, meant)) in cases.into_iter().enumerate() {
        let mut body = json!({ "name": format!("m{index}"), "target": "https://example.com/" });
        let mut value = &mut body;
        for field in place.split('/').skip(1) {
            value = &mut value[field];
        }
        *value = written.clone();
        let made = app.post("/monitors", &token, body).await.expect(201).json();
        assert_eq!(made.pointer(place), Some(&meant), "{place} {written}");
    }

    let old = json!({ "name": "old", "url": "https://example.com/", "interval": 60 });
    let made = app.post("/monitors", &token, old).await.expect(201).json();
    assert_eq!(
        (&made["target"], &made["interval"]),
        (&json!("https://example.com/"), &json!("1m"))
    );
}

#[tokio::test]
async fn a_header_is_patched_in_any_case() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let headers = json!({ "Authorization": "Bearer a", "Accept": "text/html" });
    let body =
        json!({ "name": "a", "target": "https://a.example/", "http": { "headers": headers } });
    let made = app.post("/monitors", &token, body).await.expect(201).json();
    let path = format!("/monitors/{}", made["id"].as_str().unwrap());
    let patch = json!({ "http": { "headers": { "authorization": "Bearer b", "ACCEPT": null } } });
    let changed = app.call(Method::PATCH, &path, &token, patch).await.expect(200).json();
    assert_eq!(changed["http"]["headers"], json!({ "Authorization": "__redacted__" }));
}

#[tokio::test]
async fn every_fault_of_a_request_is_named_in_one_answer() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let body = json!({
        "name": "a/b", "target": "ftp://example.com", "intreval": "30s", "timeout": true,
        "http": { "redirects": 11, "method": "BREW" }, "regions": ["mars"], "notify": ["nobody"],
        "expect": { "latency": 300 },
    });

    let answer = app.post("/monitors", &token, body).await.expect(422);
    let problem = answer.json();
    let mut fields: Vec<_> = problem["errors"]
        .as_array()
        .unwrap()
        .iter()
        .map(|e| e["field"].as_str().unwrap())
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

    let query = app.get("/monitors?limit=many&page=2", &token).await.expect(422);
    query.names("limit").names("page");
}

#[tokio::test]
async fn other_forms_mean_the_same() {
    on_both(async |store| {
        let app = App::over(store);
        let (_, token) = app.organisation().await;
        app.post("/api/v1/regions", &token, json!({ "name": "EU West" })).await.expect(201);
        let body = json!({
            "name": "My Website", "target": "https://example.com/", "regions": "EU West",
            "labels": null, "http": { "redirects": "3", "verify": "true" }, "policy": { "quorum": 1 },
        });
        let made = app.post("/monitors", &token, body).await.expect(201).json();
        assert_eq!(made["name"], "my-website");
        assert_eq!(made["regions"], json!(["eu-west"]));
        assert_eq!(made["http"]["redirects"], 3);
        assert_eq!(made["policy"]["quorum"], json!({ "count": 1 }));
        let found = app.get("/monitors?region=EU%20West&kind=HTTP", &token).await.expect(200).json();
        assert_eq!(found["items"][0]["id"], made["id"]);

        let ends_at = clock::wall().as_secs() + 3_600;
        let silence = json!({ "comment": "a", "matchers": { "monitors": made["id"] }, "ends_at": ends_at });
        let silence = app.post("/api/v1/silences", &token, silence).await.expect(201).json();
        assert_eq!(silence["matchers"]["monitors"], json!(["my-website"]));

        // Strings containing U+0000 can't be stored in the database, so they never match an
        // existing name.
        app.get("/monitors?region=%00", &token).await.expect(422);
        let nul = json!({ "name": "a", "target": "https://a.example/", "regions": ["\0"] });
        app.post("/monitors", &token, nul).await.expect(422).names("regions[0]");
    })
    .await;
}

#[tokio::test]
async fn a_header_is_renamed_with_a_new_value() {
    let app = App::new().await;
    let (_, token) = app.organisation().await;
    let http = json!({ "headers": { "X-Key": "a" } });
    let body = json!({ "name": "a", "target": "https://a.example/", "http": http });
    let made = app.post("/monitors", &token, body).await.expect(201).json();
    let path = format!("/monitors/{}", made["id"].as_str().unwrap());
    let patch = json!({ "http": { "headers": { "X-Key": null, "x-key": "b" } } });
    let changed = app.call(Method::PATCH, &path, &token, patch).await.expect(200).json();
    assert_eq!(changed["http"]["headers"].as_object().unwrap().len(), 1, "{changed}");
}
