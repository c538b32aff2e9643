//! Tests for cross-origin requests (CORS).

use axum::body::Body;
use http::{Method, Request};
use hyperverge_control_base::settings::Settings;
use hyperverge_test_fixtures::app::{Answer, App};

const PAGE: &str = "https://app.example.com";

fn allow(app: &App, origins: &[&str]) {
    let mut settings = Settings::clone(&app.shared.settings());
    settings.server.cors_origins = origins.iter().map(|&origin| origin.to_owned()).collect();
    app.shared.set_settings(settings);
}

/// Sends a cross-site browser request from `origin`.
async fn ask(app: &App, method: Method, origin: &str) -> Answer {
    let request = Request::builder()
        .method(method)
        .uri("/auth/login")
        .header("origin", origin)
        .header("sec-fetch-site", "cross-site")
        .header("access-control-request-method", "POST")
        .header("access-control-request-headers", "authorization,content-type,if-match")
        .header("content-type", "application/json");
    app.send(request.body(Body::from("{}")).unwrap()).await
}

#[tokio::test]
async fn pages_of_the_listed_origins_may_call_the_api_and_no_others() {
    let app = App::new().await;
    ask(&app, Method::OPTIONS, PAGE).await.expect(405);
    ask(&app, Method::POST, PAGE).await.expect(403);

    allow(&app, &["HTTPS://App.Example.com:443/", "http://localhost:5173"]);
    let preflight = ask(&app, Method::OPTIONS, PAGE).await.expect(200);
    assert_eq!(preflight.headers["access-control-allow-origin"], PAGE);
    assert!(!preflight.headers.contains_key("access-control-allow-credentials"));
    let allowed = preflight.headers["access-control-allow-headers"].to_str().unwrap();
    for name in ["authorization", "content-type", "if-match", "idempotency-key", "x-request-id"] {
        assert!(allowed.split(',').any(|one| one == name), "{name} in {allowed}");
    }

    let answer = ask(&app, Method::POST, PAGE).await.expect(422);
    assert_eq!(answer.headers["access-control-allow-origin"], PAGE);
    assert_eq!(answer.headers["cross-origin-resource-policy"], "cross-origin");
    assert!(answer.headers["vary"].to_str().unwrap().contains("origin"));
    let exposed = answer.headers["access-control-expose-headers"].to_str().unwrap();
    let readable =
        ["etag", "location", "link", "retry-after", "x-request-id", "idempotent-replayed"];
    for name in readable {
        assert!(exposed.split(',').any(|one| one == name), "{name} in {exposed}");
    }

    let other = "https://other.example.com";
    let refused = ask(&app, Method::OPTIONS, other).await;
    assert!(!refused.headers.contains_key("access-control-allow-origin"));
    let refused = ask(&app, Method::POST, other).await.expect(403);
    assert_eq!(refused.headers["cross-origin-resource-policy"], "same-origin");

    allow(&app, &["*"]);
    let answer = ask(&app, Method::POST, other).await.expect(422);
    assert_eq!(answer.headers["access-control-allow-origin"], "*");
}
