//! Status pages as visitors get them.

use crate::incidents::opened;
use http::Method;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};
use std::io::Write;
use std::process::{Command, Stdio};

const HOSTILE: &str = "<b onclick=x>Shop</b> & ]]> \"pay\"";
/// What an independent parser reads in a feed.
const FEED: &str = "
import feedparser, json, sys
feed = feedparser.parse(sys.stdin.buffer.read())
assert not feed.bozo, feed.bozo_exception
print(json.dumps([feed.feed.title, feed.entries[0].title, feed.entries[0].content[0].value]))
";

fn read_feed(feed: &str) -> Value {
    let python = std::env::var("HYPERVERGE_TEST_PYTHON").expect("run the tests by `make test`");
    let mut command = Command::new(python);
    command.args(["-c", FEED]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    child.stdin.take().unwrap().write_all(feed.as_bytes()).unwrap();
    serde_json::from_slice(&child.wait_with_output().unwrap().stdout).unwrap()
}

fn page(name: &str) -> Value {
    json!({ "name": name, "title": HOSTILE, "published": true, "groups": [{ "name": "All", "parts": [
        { "name": "Payments", "monitors": ["hidden-name"] }, { "name": HOSTILE },
    ] }] })
}

#[tokio::test]
async fn visitors_see_parts_and_posts_and_nothing_of_monitors() {
    on_both(async |store| {
        let app = App::over(store);
        let (organisation, owner) = app.organisation().await;
        let (_, monitor) = opened(&app, organisation, "hidden-name").await;
        let name = format!("acme-{}", &monitor[30..]);
        app.post("/api/v1/status-pages", &owner, page(&name)).await.expect(201);
        let post = json!({ "page": name, "kind": "incident", "title": HOSTILE, "parts": [HOSTILE],
            "updates": [{ "state": "looking", "text": HOSTILE }] });
        app.post("/api/v1/status-posts", &owner, post).await.expect(201);

        let path = format!("/status/{name}");
        let html = app.get(&path, "").await.expect(200);
        assert!(html.text.contains("Payments and &lt;b onclick=x&gt;Shop"), "{}", html.text);
        assert!(html.text.contains("Looking into it") && !html.text.contains("<b onclick"));
        assert!(html.text.len() < 40_000, "{}", html.text.len());
        assert_eq!(html.headers["cache-control"], "public, max-age=15");
        let json = app.get(&format!("{path}.json"), "").await.expect(200);
        let parts = &json.json()["groups"][0]["parts"];
        assert_eq!(parts[0]["state"], "disrupted");
        assert_eq!(parts[0]["name"], "Payments");
        let feed = app.get(&format!("{path}.atom"), "").await.expect(200);
        let read = read_feed(&feed.text);
        assert!(read[1].as_str().unwrap().contains("Shop"), "{read}");
        assert!(read[2].as_str().unwrap().contains("Looking into it"), "{read}");
        let badge = app.get(&format!("{path}.svg"), "").await.expect(200);
        assert!(badge.text.contains(">disrupted</text>"), "{}", badge.text);
        let shields = app.get(&format!("{path}.shields.json"), "").await.expect(200).json();
        assert_eq!(
            (&shields["schemaVersion"], &shields["message"]),
            (&json!(1), &json!("disrupted"))
        );
        for answer in [&html, &json, &feed, &badge] {
            for secret in ["hidden-name", "example.com", "refused", "eu-west", &monitor] {
                assert!(!answer.text.contains(secret), "{secret}: {}", answer.text);
            }
        }
    })
    .await;
}

#[tokio::test]
async fn a_page_that_is_not_published_or_not_there_is_nowhere() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let draft = json!({ "name": "draft", "title": "Draft" });
    let made = app.post("/api/v1/status-pages", &owner, draft.clone()).await.expect(201).json();
    for path in ["/status/draft", "/status/draft.json", "/status/nobody", "/status/draft.exe"] {
        app.get(path, "").await.expect(404);
    }
    let (_, other) = app.organisation().await;
    app.post("/api/v1/status-pages", &other, draft).await.expect(409).names("name");
    let unknown =
        json!({ "groups": [{ "name": "a", "parts": [{ "name": "b", "monitors": ["no"] }] }] });
    let path = format!("/api/v1/status-pages/{}", made["id"].as_str().unwrap());
    let refused = app.call(Method::PATCH, &path, &owner, unknown).await.expect(422);
    refused.names("groups[0].parts[0].monitors[0]");
    app.get("/status/status.css", "").await.expect(200);
}

#[tokio::test]
async fn planned_work_and_past_incidents_are_told_from_what_is_under_way() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let page = json!({ "name": "acme", "title": "Acme", "published": true,
        "groups": [{ "name": "All", "parts": [{ "name": "Search" }] }] });
    app.post("/api/v1/status-pages", &owner, page).await.expect(201);
    let planned = json!({ "page": "acme", "kind": "maintenance", "title": "Database move",
        "parts": ["Search"], "starts_at": "2998-01-01T00:00:00Z", "ends_at": "2998-01-01T02:00:00Z" });
    app.post("/api/v1/status-posts", &owner, planned).await.expect(201);
    let incident = json!({ "page": "acme", "kind": "incident", "title": "Search was slow" });
    let made = app.post("/api/v1/status-posts", &owner, incident).await.expect(201).json();
    let path = format!("/api/v1/status-posts/{}/updates", made["id"].as_str().unwrap());
    let wrong = json!({ "state": "planned", "text": "x" });
    app.post(&path, &owner, wrong).await.expect(422).names("state");
    let over = json!({ "state": "over", "text": "It is fast again." });
    let post = app.post(&path, &owner, over).await.expect(200).json();
    assert_eq!(post["updates"][0]["state"], "over");
    let html = app.get("/status/acme", "").await.expect(200).text;
    let place = |text: &str| html.find(text).unwrap_or_else(|| panic!("{text}: {html}"));
    assert!(place("Everything is up") < place("Planned work</h2>"));
    assert!(place("Database move") < place("Past incidents"));
    assert!(place("Past incidents") < place("It is fast again."));
}
