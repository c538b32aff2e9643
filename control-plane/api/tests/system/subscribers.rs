//! Tests for subscribing to a status page, receiving updates and unsubscribing.

use axum::body::Body;
use http::header::{CONTENT_TYPE, HOST};
use http::{Method, Request};
use hyperverge_control_base::roles::Roles;
use hyperverge_control_base::settings::{Secret, Settings};
use hyperverge_control_scheduler::{TaskContext, table};
use hyperverge_control_services::notify;
use hyperverge_test_fixtures::app::{Answer, App};
use hyperverge_test_servers::python::{Mail, SmtpServer};
use hyperverge_test_servers::receiver::Receiver;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

const TITLE: &str = "<b>Shop</b> & more";

/// Creates an app with a status page, and starts a notifier that sends email through `server`.
async fn with_page(server: &SmtpServer) -> (App, String, CancellationToken) {
    let app = App::new().await;
    let mut settings = Settings::clone(&app.shared.settings());
    settings.mail.smtp_url = Secret::new(format!("smtp://127.0.0.1:{}", server.port));
    settings.server.public_url = "https://hv.example".into();
    settings.egress.subscribers = vec!["127.0.0.0/8".into()];
    app.shared.set_settings(settings);

    let (_, owner) = app.organisation().await;
    let page = json!({ "name": "shop", "title": TITLE, "published": true,
        "groups": [{ "name": "All", "parts": [{ "name": "Search" }] }] });
    app.post("/api/v1/status-pages", &owner, page).await.expect(201);

    let stop = CancellationToken::new();
    tokio::spawn(notify::run(app.shared.clone(), stop.clone()));
    (app, owner, stop)
}

/// Submits a URL-encoded form to `path`.
async fn press(app: &App, path: &str, form: &str) -> Answer {
    let request = Request::builder().method(Method::POST).uri(path);
    let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    app.send(request.body(Body::from(form.to_owned())).unwrap()).await
}

/// Finds the first link in `text` that contains `pattern`, and returns its path.
fn link(text: &str, word: &str) -> String {
    let mut words = text.split(|c: char| c.is_whitespace() || "\"<>".contains(c));
    let url = words.find(|one| one.starts_with("https://hv.example") && one.contains(word));
    let url = url.unwrap_or_else(|| panic!("no {word} in {text}"));
    url.strip_prefix("https://hv.example").unwrap().to_owned()
}

fn header<'a>(mail: &'a Mail, name: &str) -> &'a str {
    mail.headers[name].as_str().unwrap_or_default()
}

/// Waits for the request at `index` to arrive, and returns its JSON body.
async fn arrived(receiver: &Receiver, place: usize) -> Value {
    loop {
        match receiver.received().get(place) {
            Some(request) => return request.json(),
            None => tokio::task::yield_now().await,
        }
    }
}

async fn write(app: &App, owner: &str, title: &str) -> Value {
    let post = json!({ "page": "shop", "kind": "incident", "title": title, "parts": ["Search"],
        "updates": [{ "state": "looking", "text": "We look\nat <it>." }] });
    app.post("/api/v1/status-posts", owner, post).await.expect(201).json()
}

async fn cancel_work(app: &App, owner: &str) {
    let post = json!({ "page": "shop", "kind": "maintenance", "title": "Move",
        "starts_at": "2998-01-01T00:00:00Z", "ends_at": "2998-01-01T02:00:00Z",
        "updates": [{ "state": "over", "cancelled": true, "text": "Not this year." }] });
    app.post("/api/v1/status-posts", owner, post).await.expect(201);
}

#[tokio::test]
async fn a_visitor_confirms_hears_of_posts_and_leaves_with_one_request() {
    let mut server = SmtpServer::start().await;
    let (app, owner, stop) = with_page(&server).await;
    let form = app.get("/status/shop/subscribe", "").await.expect(200).text;
    assert!(form.contains("name=\"address\"") && !form.contains("<b>Shop"), "{form}");
    let wrong = press(&app, "/status/shop/subscribe", "address=ann").await.expect(422);
    assert!(wrong.text.contains("neither an e-mail address nor a URL"), "{}", wrong.text);

    press(&app, "/status/shop/subscribe", "address=Ann%40Example.com").await.expect(200);
    let question = server.next().await;
    assert_eq!(question.to, "ann@example.com");
    let confirm = link(&question.text, "/confirm/");
    assert!(app.get(&confirm, "").await.expect(200).text.contains("<button>Confirm"));
    let everybody = "/api/v1/status-subscribers";
    assert_eq!(app.get(everybody, &owner).await.json()["items"], json!([]), "a scanner looked");
    press(&app, &confirm, "").await.expect(200);
    press(&app, &confirm, "").await.expect(200);
    let subscribers = app.get(everybody, &owner).await.json();
    assert_eq!(subscribers["items"].as_array().unwrap().len(), 1, "{subscribers}");
    assert_eq!(subscribers["items"][0]["address"], "ann@example.com");

    let post = write(&app, &owner, "Search is slow").await;
    let notified = server.next().await;
    assert_eq!(header(&notified, "subject"), format!("{TITLE}: Search is slow. Looking into it"));
    assert!(
        notified.text.contains("at <it>.") && notified.text.contains("Search"),
        "{}",
        notified.text
    );
    assert!(notified.html.contains("&lt;it&gt;"), "{}", notified.html);
    assert_eq!(header(&notified, "list-unsubscribe-post"), "List-Unsubscribe=One-Click");

    let updates = format!("/api/v1/status-posts/{}/updates", post["id"].as_str().unwrap());
    let over =
        json!({ "state": "over", "text": "It is **fast** again. [Why](https://a.example/why)" });
    app.post(&updates, &owner, over).await.expect(200);
    let notified = server.next().await;
    assert!(
        notified.text.contains("It is fast again. Why (https://a.example/why)"),
        "{}",
        notified.text
    );
    assert!(notified.html.contains(r#"href="https://a.example/why">Why</a>"#), "{}", notified.html);

    cancel_work(&app, &owner).await;
    assert_eq!(header(&server.next().await, "subject"), format!("{TITLE}: Move. Cancelled"));

    // Unsubscribe the way an email client does, using the one-click `List-Unsubscribe` link.
    let leave = link(header(&notified, "list-unsubscribe"), "/unsubscribe/");
    assert!(app.get(&leave, "").await.expect(200).text.contains("<button>Unsubscribe"));
    assert_eq!(app.get(everybody, &owner).await.json()["items"].as_array().unwrap().len(), 1);
    press(&app, &leave, "List-Unsubscribe=One-Click").await.expect(200);
    assert_eq!(app.get(everybody, &owner).await.json()["items"], json!([]));

    write(&app, &owner, "Another one").await;
    // The next email must go to the new subscriber, not to the unsubscribed address.
    press(&app, "/status/shop/subscribe", "address=ben%40example.com").await.expect(200);
    assert_eq!(server.next().await.to, "ben@example.com");
    stop.cancel();
}

#[tokio::test]
async fn a_webhook_gets_the_same_as_json() {
    let server = SmtpServer::start().await;
    let (app, owner, stop) = with_page(&server).await;
    let receiver = Receiver::start([]).await;
    let address = format!("address=http%3A%2F%2F127.0.0.1%3A{}%2Fhook", receiver.port);
    press(&app, "/status/shop/subscribe", &address).await.expect(200);
    let asked = arrived(&receiver, 0).await;
    assert_eq!(asked["type"], "status.confirm");
    press(&app, &link(asked["confirm_url"].as_str().unwrap(), "/confirm/"), "").await.expect(200);

    write(&app, &owner, "Search is slow").await;
    let notified = arrived(&receiver, 1).await;
    assert_eq!(
        (&notified["type"], &notified["page"]["title"]),
        (&json!("status.update"), &json!(TITLE))
    );
    assert_eq!(notified["update"], json!({ "state": "looking", "text": "We look\nat <it>." }));
    assert_eq!(notified["post"]["title"], "Search is slow");

    cancel_work(&app, &owner).await;
    assert_eq!(arrived(&receiver, 2).await["update"]["cancelled"], true);
    press(&app, &link(notified["unsubscribe_url"].as_str().unwrap(), "/unsubscribe/"), "")
        .await
        .expect(200);
    stop.cancel();
}

#[tokio::test]
async fn links_that_are_made_up_or_about_another_page_do_nothing() {
    let mut server = SmtpServer::start().await;
    let (app, _, stop) = with_page(&server).await;
    press(&app, "/status/shop/subscribe", "address=ann%40example.com").await.expect(200);
    let confirm = link(&server.next().await.text, "/confirm/");
    let other = confirm.replace("/shop/", "/other/");
    let leave = confirm.replace("/confirm/", "/unsubscribe/");
    for path in [&other, &leave, "/status/shop/confirm/x", "/status/shop/unsubscribe/x"] {
        let page = press(&app, path, "").await.expect(410);
        assert!(page.text.contains("<h1>This link no longer works</h1>"), "{}", page.text);
    }
    press(&app, "/status/nobody/subscribe", "address=ann%40example.com").await.expect(404);
    stop.cancel();
}

#[tokio::test]
async fn a_page_has_a_host_of_its_own_and_only_its_networks_see_it() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let page = json!({ "name": "shop", "title": "Shop", "published": true,
        "host": "https://Status.Example.com/" });
    let made = app.post("/api/v1/status-pages", &owner, page).await.expect(201).json();
    assert_eq!(made["host"], "status.example.com");
    let taken = json!({ "name": "b", "title": "B", "host": "status.example.com" });
    app.post("/api/v1/status-pages", &owner, taken).await.expect(422).names("host");
    for wrong in ["localhost", "192.0.2.1", "status.example.com:8080"] {
        let wrong = json!({ "name": "b", "title": "B", "host": wrong });
        app.post("/api/v1/status-pages", &owner, wrong).await.expect(422).names("host");
    }

    // Run the background task that each control plane uses to refresh status pages every few
    // seconds.
    let stop = CancellationToken::new();
    let (shared, roles) = (app.shared.clone(), Roles::new(&[]));
    let process = TaskContext { shared, roles, can_scrub_database: false, stop: stop.clone() };
    let keeping = tokio::spawn(table::STATUS_PAGES.run(process));
    let at_host = async |path: &str| {
        let request = Request::get(path).header(HOST, "status.example.com:443");
        app.send(request.body(Body::empty()).unwrap()).await
    };

    while at_host("/").await.status != 200 {
        tokio::task::yield_now().await;
    }
    assert!(at_host("/").await.text.contains("Everything is up"));
    for path in ["/shop.atom", "/status.css", "/shop/subscribe"] {
        at_host(path).await.expect(200);
    }
    for path in ["/api/v1/openapi.json", "/ui/", "/status/other"] {
        at_host(path).await.expect(404);
    }
    stop.cancel();
    keeping.await.unwrap();

    let hidden = |networks: Value| json!({ "name": "staff", "title": "Staff", "published": true, "networks": networks });
    app.post("/api/v1/status-pages", &owner, hidden(json!(["10.0.0.0/8"]))).await.expect(201);
    for path in ["/status/staff", "/status/staff.json", "/status/staff/subscribe"] {
        app.get(path, "").await.expect(404);
    }
    let mut seen = hidden(json!(["10.0.0.0/8", "192.0.2.1"]));
    seen["name"] = json!("vpn");
    app.post("/api/v1/status-pages", &owner, seen).await.expect(201);
    let answer = app.get("/status/vpn", "").await.expect(200);
    assert_eq!(answer.headers["cache-control"], "private, max-age=15");
}
