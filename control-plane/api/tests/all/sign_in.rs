//! Tests that failed sign-ins throttle the offending client without locking out other users.

use axum::body::Body;
use axum::extract::ConnectInfo;
use http::Request;
use http::header::CONTENT_TYPE;
use hyperverge_control_base::settings::Settings;
use hyperverge_test_fixtures::app::{App, PASSWORD};
use serde_json::json;
use std::net::{IpAddr, SocketAddr};

const PROXY: &str = "10.0.0.1";
const ANN: &str = "192.0.2.1";
const STRANGER: &str = "198.51.100.1";
/// Enough attempts to exceed the per-minute limit for a single network.
const GUESSES: u32 = 20;

/// Creates an app that trusts the given proxies, and registers `ann@example.com` as its owner.
async fn installation(trusted_proxies: &[&str]) -> App {
    let app = App::new().await;
    let mut settings = Settings::clone(&app.shared.settings());
    settings.server.trusted_proxies = trusted_proxies.iter().map(ToString::to_string).collect();
    app.shared.set_settings(settings);
    let body = json!({ "email": "ann@example.com", "password": PASSWORD });
    app.post("/auth/register", "", body).await.expect(201);
    app
}

/// Signs in from `peer` with `X-Forwarded-For` set to `client`, and returns the status code.
async fn sign_in(app: &App, peer: &str, client: &str, email: &str, password: &str) -> u16 {
    let peer = SocketAddr::new(peer.parse::<IpAddr>().unwrap(), 4711);
    let body = json!({ "email": email, "password": password }).to_string();
    let request = Request::post("/auth/login")
        .header(CONTENT_TYPE, "application/json")
        .header("x-forwarded-for", client)
        .extension(ConnectInfo(peer));
    app.send(request.body(Body::from(body)).unwrap()).await.status.as_u16()
}

/// Tries a wrong password against `GUESS_COUNT` accounts, and asserts that the rate limit is
/// reached.
async fn guess_until_refused(app: &App, peer: &str, client: impl Fn(u32) -> String) {
    let mut statuses = Vec::new();
    for n in 0..GUESSES {
        let email = format!("user{n}@example.com");
        statuses.push(sign_in(app, peer, &client(n), &email, "a wrong one").await);
    }
    assert!(statuses.contains(&429), "{statuses:?}");
}

#[tokio::test]
async fn people_behind_one_trusted_proxy_have_limits_of_their_own() {
    let app = installation(&["10.0.0.0/8"]).await;
    guess_until_refused(&app, PROXY, |_| STRANGER.into()).await;
    assert_eq!(sign_in(&app, PROXY, ANN, "ann@example.com", PASSWORD).await, 200);
}

#[tokio::test]
async fn nobody_chooses_an_address_by_a_header_that_is_not_trusted() {
    let app = installation(&["10.0.0.0/8"]).await;
    guess_until_refused(&app, STRANGER, |n| format!("192.0.2.{n}")).await;
    assert_eq!(sign_in(&app, PROXY, ANN, "ann@example.com", PASSWORD).await, 200);
}

#[tokio::test]
async fn a_known_account_signs_in_beside_a_guesser_at_the_same_address() {
    let app = installation(&[]).await;
    assert_eq!(sign_in(&app, PROXY, ANN, "ann@example.com", PASSWORD).await, 200);
    guess_until_refused(&app, PROXY, |_| STRANGER.into()).await;
    assert_eq!(sign_in(&app, PROXY, ANN, "ann@example.com", PASSWORD).await, 200);
}

#[tokio::test]
async fn an_account_that_is_guessed_from_everywhere_signs_in_from_its_known_address() {
    let app = installation(&[PROXY]).await;
    assert_eq!(sign_in(&app, PROXY, ANN, "ann@example.com", PASSWORD).await, 200);
    // Repeat on a replica, which shares the database but has fresh in-memory state, like a
    // restarted process.
    for app in [&app, &App::beside(&app)] {
        let mut statuses = Vec::new();
        for n in 0..2 * GUESSES {
            let client = format!("203.0.113.{n}");
            statuses.push(sign_in(app, PROXY, &client, "ann@example.com", "a wrong one").await);
        }
        assert!(statuses.contains(&429), "{statuses:?}");
        assert_eq!(sign_in(app, PROXY, ANN, "ann@example.com", PASSWORD).await, 200);
    }
}
