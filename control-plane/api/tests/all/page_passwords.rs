//! Tests for password-protected status pages.

use axum::body::Body;
use base64::prelude::{BASE64_STANDARD, Engine};
use http::header::{AUTHORIZATION, CONTENT_TYPE, COOKIE, HOST};
use http::{Method, Request};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::{PendingSubscription, UnsubscribeTicket};
use hyperverge_control_store::{Store, params};
use hyperverge_test_fixtures::app::{TestApp, TestResponse};
use hyperverge_test_fixtures::editor::{EditorClient, id_from_path};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::{Value, json};

const PASSWORD: &str = "open-sesame";
const TITLE: &str = "Confidential";
const HOST_NAME: &str = "status.example.com";

fn page_definition() -> Value {
    json!({ "name": "store", "title": TITLE, "published": true, "host": HOST_NAME, "password": PASSWORD })
}

async fn create_protected_page(store: Store) -> (EditorClient, String) {
    let editor = EditorClient::new(store).await;
    let path = editor.create("status-pages", page_definition()).await;
    (editor, path)
}

async fn send_form(app: &TestApp, request: http::request::Builder, form: &str) -> TestResponse {
    let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    app.send(request.body(Body::from(form.to_owned())).unwrap()).await
}

fn basic_auth_request(path: &str, password: &str) -> http::request::Builder {
    let value = format!("Basic {}", BASE64_STANDARD.encode(format!("anybody:{password}")));
    Request::get(path).header(AUTHORIZATION, value)
}

/// Submits the password form and returns the access cookie.
async fn unlock_page(app: &TestApp) -> String {
    let response =
        send_form(app, Request::post("/status/store"), &format!("password={PASSWORD}")).await;
    let cookie = response.assert_status(303).headers["set-cookie"].to_str().unwrap().to_owned();
    cookie.split(';').next().unwrap().to_owned()
}

fn has_private_cache_control(response: &TestResponse) -> bool {
    response.headers["cache-control"].to_str().unwrap().starts_with("private")
}

#[tokio::test]
async fn protected_status_page_requires_password_except_for_subscriber_links() {
    on_both_databases(async |store| {
        let (editor, path) = create_protected_page(store).await;
        let app = &editor.app;
        let shared = &editor.app.shared;
        let cookie = unlock_page(app).await;
        editor.rename(&path, "shop").await;
        shared.status_pages.refresh_domains(&shared.store).await.unwrap();
        assert_page_urls_require_password(app, &cookie).await;
        send_form(app, Request::get("/").header(HOST, HOST_NAME), "").await.assert_status(401);
        send_form(app, Request::post("/status/shop/subscribe"), "address=a%40example.com")
            .await
            .assert_status(401);
        let feed = send_form(app, basic_auth_request("/status/shop.atom", "wrong"), "")
            .await
            .assert_status(401);
        assert!(feed.headers["www-authenticate"].to_str().unwrap().starts_with("Basic"));

        let expires_at = hyperverge_control_base::clock::wall() + TimeDelta::from_days(1);
        let subscription = PendingSubscription {
            page: id_from_path(&path),
            address: "a@example.com".into(),
            expires_at,
        };
        let confirm_path = format!("/status/store/confirm/{}", subscription.encrypt(&shared.keys));
        let unsubscribe_ticket = UnsubscribeTicket {
            organisation: editor.organisation,
            subscriber: id_from_path(&path),
        };
        for link in [
            &confirm_path,
            &format!("/status/shop/unsubscribe/{}", unsubscribe_ticket.encrypt(&shared.keys)),
        ] {
            assert!(has_private_cache_control(
                &send_form(app, Request::post(link), "").await.assert_status(200)
            ));
        }

        editor.patch(&path, json!({ "password": "another one" })).await;
        send_form(app, Request::get("/status/shop").header(COOKIE, &cookie), "")
            .await
            .assert_status(401);
        send_form(app, basic_auth_request("/status/shop.json", PASSWORD), "")
            .await
            .assert_status(401);
        send_form(app, Request::post(&confirm_path), "").await.assert_status(410);
        send_form(app, basic_auth_request("/status/shop.json", "another one"), "")
            .await
            .assert_status(200);
    })
    .await;
}

/// Checks every format on both hosts, under the page's current and previous names.
async fn assert_page_urls_require_password(app: &TestApp, cookie: &str) {
    for (host, prefix) in [("hv.example", "/status"), (HOST_NAME, "")] {
        for suffix in ["", ".json", ".atom", ".svg", ".shields.json", "/subscribe"] {
            for name in ["shop", "store"] {
                let path = format!("{prefix}/{name}{suffix}");
                let status = if name == "shop" || suffix == "/subscribe" { 200 } else { 308 };
                let rejection = send_form(app, Request::get(&path).header(HOST, host), "")
                    .await
                    .assert_status(401);
                assert!(
                    has_private_cache_control(&rejection) && !rejection.text.contains(TITLE),
                    "{rejection:?}"
                );
                for request in [
                    basic_auth_request(&path, PASSWORD),
                    Request::get(&path).header(COOKIE, cookie),
                ] {
                    let response =
                        send_form(app, request.header(HOST, host), "").await.assert_status(status);
                    assert!(has_private_cache_control(&response), "{path}");
                }
            }
        }
    }
}

#[tokio::test]
async fn status_page_password_is_kept_until_explicitly_removed() {
    on_both_databases(async |store| {
        let (editor, path) = create_protected_page(store).await;
        let app = &editor.app;
        let cookie = unlock_page(&editor.app).await;
        let mut page_json = editor.patch(&path, json!({ "title": "Other" })).await;
        assert_eq!(editor.patch(&path, page_json.clone()).await, page_json);
        let mut file = page_definition();
        file["kind"] = json!("StatusPage");
        editor.apply(json!([file])).await;
        assert_eq!(editor.apply(json!([file])).await, json!([]));
        file.as_object_mut().unwrap().remove("password");
        assert_eq!(editor.apply(json!([file])).await, json!([]));
        app.get("/status/store", "").await.assert_status(401);
        send_form(app, Request::get("/status/store").header(COOKIE, &cookie), "")
            .await
            .assert_status(200);

        file["password"] = json!("a wrong guess");
        let viewer = app.create_member_token(editor.organisation, Role::Viewer).await;
        let dry_run = json!({ "source": "git", "dry_run": true, "resources": [file] });
        assert_eq!(
            app.post("/api/v1/apply", &viewer, dry_run).await.assert_status(200).json()["items"],
            json!([])
        );
        assert_eq!(editor.apply(json!([file])).await.as_array().unwrap().len(), 1);
        let responses = format!("{page_json} {}", editor.get("/api/v1/audit-log").await);
        assert!(!responses.contains(PASSWORD) && !responses.contains("argon2"), "{responses}");

        (page_json["name"], page_json["host"]) = (json!("copy"), Value::Null);
        app.post("/api/v1/status-pages", &editor.token, page_json)
            .await
            .assert_status(422)
            .assert_field_error("password");
        let response =
            app.request(Method::PATCH, &path, &editor.token, json!({ "password": "" })).await;
        response.assert_status(422).assert_field_error("password");
        editor.patch(&path, json!({ "remove_password": true })).await;
        app.get("/status/store", "").await.assert_status(200);
    })
    .await;
}

#[tokio::test]
async fn password_guesses_are_rate_limited_per_ip() {
    on_both_databases(async |store| {
        let (editor, _) = create_protected_page(store).await;
        let app = &editor.app;
        let mut settings = Settings::clone(&app.shared.settings());
        settings.server.trusted_proxies = vec!["192.0.2.1".into()];
        app.shared.set_settings(settings);
        let cookie = unlock_page(app).await;
        let send_from = async |address: &str, request: http::request::Builder| {
            send_form(app, request.header("x-forwarded-for", address), "password=a-guess").await
        };

        for _ in 0..5 {
            send_from("203.0.113.1", basic_auth_request("/status/store.json", "a guess"))
                .await
                .assert_status(401);
            send_from("203.0.113.1", Request::post("/status/store")).await.assert_status(401);
        }
        let throttled_response =
            send_from("203.0.113.1", basic_auth_request("/status/store.json", PASSWORD))
                .await
                .assert_status(429);
        assert!(throttled_response.headers.contains_key("retry-after"));
        send_from("203.0.113.1", Request::get("/status/store").header(COOKIE, &cookie))
            .await
            .assert_status(200);

        for _ in 0..20 {
            send_from("203.0.113.2", basic_auth_request("/status/store.json", PASSWORD))
                .await
                .assert_status(200);
        }
    })
    .await;
}

/// Replicas on older versions are unaware of passwords, and only read and write the `published`
/// column.
#[tokio::test]
async fn older_server_version_cannot_expose_password_protected_page() {
    on_both_databases(async |store| {
        let (editor, path) = create_protected_page(store.clone()).await;
        assert_eq!(editor.get(&path).await["published"], true);
        let mut tx = store.begin().await.unwrap();
        let published_rows =
            tx.fetch_all("SELECT id FROM status_pages WHERE published", params![]).await;
        assert!(published_rows.unwrap().is_empty());
        assert!(tx.execute("UPDATE status_pages SET published = TRUE", params![]).await.is_err());
    })
    .await;
}
