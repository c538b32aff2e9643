//! Tests that failed sign-ins throttle the offending client without locking out other users.

use axum::body::Body;
use axum::extract::ConnectInfo;
use http::Request;
use http::header::CONTENT_TYPE;
use hyperverge_control_base::settings::Settings;
use hyperverge_test_fixtures::app::{PASSWORD, TestApp};
use serde_json::json;
use std::net::{IpAddr, SocketAddr};

const PROXY_IP: &str = "10.0.0.1";
const USER_IP: &str = "192.0.2.1";
const ATTACKER_IP: &str = "198.51.100.1";
/// Enough attempts to exceed the per-minute limit for a single network.
const PASSWORD_GUESS_COUNT: u32 = 20;

/// Creates an app that trusts the given proxies, and registers `ann@example.com` as its owner.
async fn app_with_trusted_proxies(trusted_proxies: &[&str]) -> TestApp {
    let app = TestApp::new().await;
    let mut settings = Settings::clone(&app.shared.settings());
    settings.server.trusted_proxies = trusted_proxies.iter().map(ToString::to_string).collect();
    app.shared.set_settings(settings);
    let body = json!({ "email": "ann@example.com", "password": PASSWORD });
    app.post("/auth/register", "", body).await.assert_status(201);
    app
}

/// Signs in from `peer` with `X-Forwarded-For` set to `client`, and returns the status code.
async fn sign_in(app: &TestApp, peer: &str, client: &str, email: &str, password: &str) -> u16 {
    let peer = SocketAddr::new(peer.parse::<IpAddr>().unwrap(), 4711);
    let body = json!({ "email": email, "password": password }).to_string();
    let request = Request::post("/auth/login")
        .header(CONTENT_TYPE, "application/json")
        .header("x-forwarded-for", client)
        .extension(ConnectInfo(peer));
    app.send(request.body(Body::from(body)).unwrap()).await.status.as_u16()
}

/// Tries a wrong password against `PASSWORD_GUESS_COUNT` accounts, and asserts that the rate limit is
/// reached.
async fn exhaust_rate_limit(app: &TestApp, peer: &str, client: impl Fn(u32) -> String) {
    let mut statuses = Vec::new();
    for n in 0..PASSWORD_GUESS_COUNT {
        let email = format!("user{n}@example.com");
        statuses.push(sign_in(app, peer, &client(n), &email, "a wrong one").await);
    }
    assert!(statuses.contains(&429), "{statuses:?}");
}

#[tokio::test]
async fn clients_behind_trusted_proxy_have_separate_limits() {
    let app = app_with_trusted_proxies(&["10.0.0.0/8"]).await;
    exhaust_rate_limit(&app, PROXY_IP, |_| ATTACKER_IP.into()).await;
    assert_eq!(sign_in(&app, PROXY_IP, USER_IP, "ann@example.com", PASSWORD).await, 200);
}

#[tokio::test]
async fn forwarded_header_from_untrusted_peer_is_ignored() {
    let app = app_with_trusted_proxies(&["10.0.0.0/8"]).await;
    exhaust_rate_limit(&app, ATTACKER_IP, |n| format!("192.0.2.{n}")).await;
    assert_eq!(sign_in(&app, PROXY_IP, USER_IP, "ann@example.com", PASSWORD).await, 200);
}

#[tokio::test]
async fn known_user_can_sign_in_from_throttled_ip() {
    let app = app_with_trusted_proxies(&[]).await;
    assert_eq!(sign_in(&app, PROXY_IP, USER_IP, "ann@example.com", PASSWORD).await, 200);
    exhaust_rate_limit(&app, PROXY_IP, |_| ATTACKER_IP.into()).await;
    assert_eq!(sign_in(&app, PROXY_IP, USER_IP, "ann@example.com", PASSWORD).await, 200);
}

#[tokio::test]
async fn distributed_brute_force_does_not_block_sign_in_from_known_ip() {
    let app = app_with_trusted_proxies(&[PROXY_IP]).await;
    assert_eq!(sign_in(&app, PROXY_IP, USER_IP, "ann@example.com", PASSWORD).await, 200);
    // Repeat on a replica, which shares the database but has fresh in-memory state, like a
    // restarted process.
    for app in [&app, &TestApp::replica_of(&app)] {
        let mut statuses = Vec::new();
        for n in 0..2 * PASSWORD_GUESS_COUNT {
            let client = format!("203.0.113.{n}");
            statuses.push(sign_in(app, PROXY_IP, &client, "ann@example.com", "a wrong one").await);
        }
        assert!(statuses.contains(&429), "{statuses:?}");
        assert_eq!(sign_in(app, PROXY_IP, USER_IP, "ann@example.com", PASSWORD).await, 200);
    }
}
