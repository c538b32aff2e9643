//! Tests for password-protected status pages.

use axum::body::Body;
use base64::prelude::{BASE64_STANDARD, Engine};
use http::header::{AUTHORIZATION, CONTENT_TYPE, COOKIE, HOST};
use http::{Method, Request};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::{UnsubscribeTicket, PendingSubscription};
use hyperverge_control_store::{Store, params};
use hyperverge_test_fixtures::app::{Answer, App};
use hyperverge_test_fixtures::editor::{Editor, id};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

const PASSWORD: &str = "open-sesame";
const TITLE: &str = "Confidential";
const HOST_NAME: &str = "status.example.com";

fn file() -> Value {
    json!({ "name": "store", "title": TITLE, "published": true, "host": HOST_NAME, "password": PASSWORD })
}

async fn protected(store: Store) -> (Editor, String) {
    let editor = Editor::new(store).await;
    let path = editor.create("status-pages", file()).await;
    (editor, path)
}

async fn ask(app: &App, request: http::request::Builder, form: &str) -> Answer {
    let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    app.send(request.body(Body::from(form.to_owned())).unwrap()).await
}

fn basic(path: &str, password: &str) -> http::request::Builder {
    let value = format!("Basic {}", BASE64_STANDARD.encode(format!("anybody:{password}")));
    Request::get(path).header(AUTHORIZATION, value)
}

/// Submits the password form and returns the access cookie.
async fn enter(app: &App) -> String {
    let answer = ask(app, Request::post("/status/store"), &format!("password={PASSWORD}")).await;
    let cookie = answer.expect(303).headers["set-cookie"].to_str().unwrap().to_owned();
    cookie.split(';').next().unwrap().to_owned()
}

fn is_private(answer: &Answer) -> bool {
    answer.headers["cache-control"].to_str().unwrap().starts_with("private")
}

#[tokio::test]
async fn only_the_links_of_subscribers_answer_without_the_password() {
    on_both(async |store| {
        let (editor, path) = protected(store).await;
        let (app, shared) = (&editor.app, &editor.app.shared);
        let cookie = enter(app).await;
        editor.rename(&path, "shop").await;
        shared.status_pages.refresh(&shared.store, &shared.settings().server).await.unwrap();
        for (host, folder) in [("hv.example", "/status"), (HOST_NAME, "")] {
            for ending in ["", ".json", ".atom", ".svg", ".shields.json", "/subscribe"] {
                for name in ["shop", "store"] {
                    let path = format!("{folder}/{name}{ending}");
                    let status = if name == "shop" || ending == "/subscribe" { 200 } else { 308 };
                    let refused =
                        ask(app, Request::get(&path).header(HOST, host), "").await.expect(401);
                    assert!(is_private(&refused) && !refused.text.contains(TITLE), "{refused:?}");
                    for request in
                        [basic(&path, PASSWORD), Request::get(&path).header(COOKIE, &cookie)]
                    {
                        let answer = ask(app, request.header(HOST, host), "").await.expect(status);
                        assert!(is_private(&answer), "{path}");
                    }
                }
            }
        }
        ask(app, Request::get("/").header(HOST, HOST_NAME), "").await.expect(401);
        ask(app, Request::post("/status/shop/subscribe"), "address=a%40example.com")
            .await
            .expect(401);
        let feed = ask(app, basic("/status/shop.atom", "wrong"), "").await.expect(401);
        assert!(feed.headers["www-authenticate"].to_str().unwrap().starts_with("Basic"));

        let until = hyperverge_control_base::clock::wall() + TimeDelta::from_days(1);
        let asked = PendingSubscription { page: id(&path), address: "a@example.com".into(), expires_at: until };
        let confirm = format!("/status/store/confirm/{}", asked.encrypt(&shared.keys));
        let leaving = UnsubscribeTicket { organisation: editor.organisation, subscriber: id(&path) };
        for link in [&confirm, &format!("/status/shop/unsubscribe/{}", leaving.encrypt(&shared.keys))]
        {
            assert!(is_private(&ask(app, Request::post(link), "").await.expect(200)));
        }

        editor.patch(&path, json!({ "password": "another one" })).await;
        ask(app, Request::get("/status/shop").header(COOKIE, &cookie), "").await.expect(401);
        ask(app, basic("/status/shop.json", PASSWORD), "").await.expect(401);
        ask(app, Request::post(&confirm), "").await.expect(410);
        ask(app, basic("/status/shop.json", "another one"), "").await.expect(200);
    })
    .await;
}

#[tokio::test]
async fn password_stays_until_a_write_removes_it() {
    on_both(async |store| {
        let (editor, path) = protected(store).await;
        let (app, cookie) = (&editor.app, enter(&editor.app).await);
        let mut read = editor.patch(&path, json!({ "title": "Other", "password": null })).await;
        assert_eq!(editor.patch(&path, read.clone()).await, read);
        let mut file = file();
        file["kind"] = json!("StatusPage");
        editor.apply(json!([file])).await;
        assert_eq!(editor.apply(json!([file])).await, json!([]));
        file.as_object_mut().unwrap().remove("password");
        assert_eq!(editor.apply(json!([file])).await, json!([]));
        app.get("/status/store", "").await.expect(401);
        ask(app, Request::get("/status/store").header(COOKIE, &cookie), "").await.expect(200);

        file["password"] = json!("a wrong guess");
        let viewer = app.member(editor.organisation, Role::Viewer).await;
        let dry = json!({ "source": "git", "dry_run": true, "resources": [file] });
        assert_eq!(
            app.post("/api/v1/apply", &viewer, dry).await.expect(200).json()["items"],
            json!([])
        );
        assert_eq!(editor.apply(json!([file])).await.as_array().unwrap().len(), 1);
        let texts = format!("{read} {}", editor.get("/api/v1/audit-log").await);
        assert!(!texts.contains(PASSWORD) && !texts.contains("argon2"), "{texts}");

        (read["name"], read["host"]) = (json!("copy"), Value::Null);
        app.post("/api/v1/status-pages", &editor.token, read).await.expect(422).names("password");
        let empty = app.call(Method::PATCH, &path, &editor.token, json!({ "password": "" })).await;
        empty.expect(422).names("password");
        editor.patch(&path, json!({ "remove_password": true })).await;
        app.get("/status/store", "").await.expect(200);
    })
    .await;
}

#[tokio::test]
async fn guesses_stop_only_their_own_address() {
    on_both(async |store| {
        let (editor, _) = protected(store).await;
        let app = &editor.app;
        let mut settings = Settings::clone(&app.shared.settings());
        settings.server.trusted_proxies = vec!["192.0.2.1".into()];
        app.shared.set_settings(settings);
        let cookie = enter(app).await;
        let from = async |address: &str, request: http::request::Builder| {
            ask(app, request.header("x-forwarded-for", address), "password=a-guess").await
        };

        for _ in 0..5 {
            from("203.0.113.1", basic("/status/store.json", "a guess")).await.expect(401);
            from("203.0.113.1", Request::post("/status/store")).await.expect(401);
        }
        let refused = from("203.0.113.1", basic("/status/store.json", PASSWORD)).await.expect(429);
        assert!(refused.headers.contains_key("retry-after"));
        from("203.0.113.1", Request::get("/status/store").header(COOKIE, &cookie))
            .await
            .expect(200);

        for _ in 0..20 {
            from("203.0.113.2", basic("/status/store.json", PASSWORD)).await.expect(200);
        }
    })
    .await;
}

/// Replicas on older versions are unaware of passwords, and only read and write the `published`
/// column.
#[tokio::test]
async fn older_version_can_neither_show_nor_publish_a_protected_page() {
    on_both(async |store| {
        let (editor, path) = protected(store.clone()).await;
        assert_eq!(editor.get(&path).await["published"], true);
        let mut tx = store.begin().await.unwrap();
        let shown = tx.fetch_all("SELECT id FROM status_pages WHERE published", params![]).await;
        assert!(shown.unwrap().is_empty());
        assert!(tx.execute("UPDATE status_pages SET published = TRUE", params![]).await.is_err());
    })
    .await;
}
