//! Tests SMTP OAuth authentication and the SMTP connection limit.

use crate::support::fixture::{Fixture, TEST_TIMINGS, deliver, opened_notice, wait_for};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Secret;
use hyperverge_test_servers::python::SmtpServer;
use hyperverge_test_servers::receiver::{MockReceiver, MockResponse};
use tokio::net::TcpListener;

#[tokio::test]
async fn oauth_login_reuses_access_token() {
    let mut server = SmtpServer::start_with(&[("SMTP_PASSWORD", "t0ken")]).await;
    let token_server = MockReceiver::start([MockResponse::Text(
        200,
        r#"{"access_token":"t0ken","expires_in":3599}"#,
    )])
    .await;
    let fixture =
        Fixture::with_smtp(&format!("smtp://ann%40example.com@127.0.0.1:{}", server.port)).await;
    fixture.configure(|settings| {
        let oauth = &mut settings.mail_oauth;
        (oauth.token_url, oauth.client_id) = (token_server.url(), "app".into());
        (oauth.client_secret, oauth.scope) = (Secret::new("s&cret"), "mail/.default".into());
    });
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let channel = fixture.add_email_channel(&["ben@example.com"]).await;
    for _ in 0..2 {
        deliver(&fixture, channel, &opened_notice(clock::new_id())).await;
        assert_eq!(server.next_email().await.to, "ben@example.com");
    }
    let [request] = token_server.received().try_into().unwrap();
    assert_eq!(
        request.body,
        "grant_type=client_credentials&client_id=app&client_secret=s%26cret&scope=mail%2F.default"
    );
}

#[tokio::test]
async fn rejected_access_token_reports_server_error() {
    let server = SmtpServer::start_with(&[("SMTP_PASSWORD", "t0ken")]).await;
    let token_server =
        MockReceiver::start([MockResponse::Text(200, r#"{"access_token":"other"}"#)]).await;
    let fixture =
        Fixture::with_smtp(&format!("smtp://ann%40example.com@127.0.0.1:{}", server.port)).await;
    fixture.configure(|settings| {
        let oauth = &mut settings.mail_oauth;
        (oauth.token_url, oauth.client_id) = (token_server.url(), "app".into());
        oauth.client_secret = Secret::new("secret");
    });
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let channel = fixture.add_email_channel(&["ben@example.com"]).await;
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let error =
        fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await.last_error.unwrap();
    assert!(error.contains("Username and Password not accepted"), "{error}");
}

#[tokio::test]
async fn concurrent_smtp_connections_are_limited_to_three() {
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let fixture = Fixture::with_smtp(&format!("smtp://{}", server.local_addr().unwrap())).await;
    let channel = fixture
        .add_email_channel(&["a@example.com", "b@example.com", "c@example.com", "d@example.com"])
        .await;
    let ids = fixture.enqueue(channel, &opened_notice(clock::new_id())).await;
    let _notifier = fixture.spawn_notifier(Default::default());
    let mut connections = Vec::new();
    for _ in 0..3 {
        connections.push(server.accept().await.unwrap());
    }
    for id in &ids {
        wait_for(async || fixture.lease_expiry(*id).await).await;
    }
    assert!(futures_util::FutureExt::now_or_never(server.accept()).is_none());
    connections.pop();
    server.accept().await.unwrap();
}
