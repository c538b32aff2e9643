//! Tests SMTP OAuth authentication and the SMTP connection limit.

use crate::support::stage::{QUICK, Stage, deliver, opened, wait_for};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::Secret;
use hyperverge_test_servers::python::SmtpServer;
use hyperverge_test_servers::receiver::{Answer, Receiver};
use tokio::net::TcpListener;

#[tokio::test]
async fn mail_signs_in_with_one_access_token() {
    let mut server = SmtpServer::start_with(&[("SMTP_PASSWORD", "t0ken")]).await;
    let tokens =
        Receiver::start([Answer::Text(200, r#"{"access_token":"t0ken","expires_in":3599}"#)]).await;
    let stage =
        Stage::with_mail(&format!("smtp://ann%40example.com@127.0.0.1:{}", server.port)).await;
    stage.configure(|settings| {
        let oauth = &mut settings.mail_oauth;
        (oauth.token_url, oauth.client_id) = (tokens.url(), "app".into());
        (oauth.client_secret, oauth.scope) = (Secret::new("s&cret"), "mail/.default".into());
    });
    let _running = stage.run(QUICK);
    let mail = stage.email(&["ben@example.com"]).await;
    for _ in 0..2 {
        deliver(&stage, mail, &opened(clock::new_id())).await;
        assert_eq!(server.next().await.to, "ben@example.com");
    }
    let [request] = tokens.received().try_into().unwrap();
    assert_eq!(
        request.body,
        "grant_type=client_credentials&client_id=app&client_secret=s%26cret&scope=mail%2F.default"
    );
}

#[tokio::test]
async fn refused_access_token_shows_the_reason_of_the_server() {
    let server = SmtpServer::start_with(&[("SMTP_PASSWORD", "t0ken")]).await;
    let tokens = Receiver::start([Answer::Text(200, r#"{"access_token":"other"}"#)]).await;
    let stage =
        Stage::with_mail(&format!("smtp://ann%40example.com@127.0.0.1:{}", server.port)).await;
    stage.configure(|settings| {
        let oauth = &mut settings.mail_oauth;
        (oauth.token_url, oauth.client_id) = (tokens.url(), "app".into());
        oauth.client_secret = Secret::new("secret");
    });
    let _running = stage.run(QUICK);
    let mail = stage.email(&["ben@example.com"]).await;
    let id = stage.tell_one(mail, &opened(clock::new_id())).await;
    let why = stage.until(id, |it| it.last_error.is_some()).await.last_error.unwrap();
    assert!(why.contains("Username and Password not accepted"), "{why}");
}

#[tokio::test]
async fn mail_server_gets_three_connections_at_once() {
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stage = Stage::with_mail(&format!("smtp://{}", server.local_addr().unwrap())).await;
    let mail =
        stage.email(&["a@example.com", "b@example.com", "c@example.com", "d@example.com"]).await;
    let ids = stage.tell(mail, &opened(clock::new_id())).await;
    let _running = stage.run(Default::default());
    let mut open = Vec::new();
    for _ in 0..3 {
        open.push(server.accept().await.unwrap());
    }
    for id in &ids {
        wait_for(async || stage.lease(*id).await).await;
    }
    assert!(futures_util::FutureExt::now_or_never(server.accept()).is_none());
    open.pop();
    server.accept().await.unwrap();
}
