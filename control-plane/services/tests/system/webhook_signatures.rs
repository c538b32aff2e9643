//! Webhook signatures, verified with the published Standard Webhooks library.

use crate::support::stage::{QUICK, Stage, opened, resolved};
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::DeliveryState;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::{renew_keys, send_test};
use hyperverge_control_store::channels;
use hyperverge_test_servers::python;
use hyperverge_test_servers::receiver::{Answer, Receiver};
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

#[tokio::test]
async fn a_notice_arrives_once_signed_as_the_published_library_wants() {
    let stage = Stage::new().await;
    let receiver = Receiver::start([]).await;
    let (channel, secret) = stage.webhook(&receiver.url()).await;
    let running = stage.run(QUICK);
    let incident = clock::new_id();
    let first = stage.tell_one(channel, &opened(incident)).await;
    stage.until(first, |d| d.state == DeliveryState::Delivered).await;
    let second = stage.tell_one(channel, &resolved(incident)).await;
    stage.until(second, |d| d.state == DeliveryState::Delivered).await;
    running.stop().await;

    let received = receiver.received();
    assert_eq!(received.len(), 2);
    for (request, id) in received.iter().zip([first, second]) {
        assert_eq!(request.line, "POST /hook?team=a HTTP/1.1");
        assert_eq!(request.header("host"), format!("127.0.0.1:{}", receiver.port));
        assert_eq!(request.header("content-type"), "application/json");
        assert_eq!(request.header("webhook-id"), id.to_string());
        let verified = python::verify(&secret, &request.headers, &request.body).await.unwrap();
        assert_eq!(verified, request.json());
        let forged = request.body.replace("checkout-api", "checkout-apl");
        assert!(python::verify(&secret, &request.headers, &forged).await.is_err());
    }
    let body = received[0].json();
    assert_eq!(body["type"], "incident.opened");
    assert_eq!(body["data"]["incident_id"], incident.to_string());
    assert_eq!(body["data"]["state"], "open");
    assert_eq!(body["data"]["headline"], "[DOWN] checkout-api: connection refused, 3 of 3 regions");
    assert_eq!(body["data"]["cause_text"], "it refused the connection");
    assert_eq!(body["data"]["regions"][0]["region"], "eu-west");
    assert_eq!(body["data"]["started_at"], "2026-01-02T03:04:05.000Z");
    assert!(body["data"].get("late_by_seconds").is_none(), "it is in time");
    assert_eq!(received[1].json()["data"]["state"], "resolved");
    assert_eq!(received[1].json()["data"]["opening_included"], false);
}

#[tokio::test]
async fn https_is_verified_against_the_roots() {
    let certified = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(certified.signing_key.serialize_der());
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certified.cert.der().clone()], PrivateKeyDer::from(key))
        .unwrap();
    let tls = TlsAcceptor::from(Arc::new(config));
    let receiver = Receiver::listen([], Some(tls)).await;
    let stage = Stage::new().await;
    let (channel, secret) =
        stage.webhook(&format!("https://localhost:{}/hook", receiver.port)).await;

    let stranger = stage.run(QUICK);
    let id = stage.tell_one(channel, &opened(clock::new_id())).await;
    let refused = stage.until(id, |d| d.last_error.is_some()).await;
    assert!(refused.last_error.unwrap().starts_with("no TLS with localhost"));
    stranger.stop().await;
    assert_eq!(receiver.received().len(), 0);

    stage.trust(&certified.cert.pem());
    let _running = stage.run(QUICK);
    stage.let_time_pass().await;
    stage.until(id, |d| d.state == DeliveryState::Delivered).await;
    let received = receiver.received();
    python::verify(&secret, &received[0].headers, &received[0].body).await.unwrap();
}

#[tokio::test]
async fn a_test_message_says_what_happened() {
    let stage = Stage::new().await;
    let receiver = Receiver::start([Answer::status(500)]).await;
    let (channel, secret) = stage.webhook(&receiver.url()).await;
    let channel = stage.channel(channel).await;
    let tested = send_test(&stage.shared, &channel).await.unwrap();
    assert_eq!(tested[0].error.as_deref(), Some("answered 500 Internal Server Error"));
    let tested = send_test(&stage.shared, &channel).await.unwrap();
    assert!(tested[0].accepted);
    let received = receiver.received();
    assert_eq!(received[1].json()["type"], "channel.test");
    python::verify(&secret, &received[1].headers, &received[1].body).await.unwrap();
}

#[tokio::test]
async fn old_and_new_secrets_are_good_until_the_old_one_ends() {
    let stage = Stage::new().await;
    let receiver = Receiver::start([]).await;
    let (id, first) = stage.webhook(&receiver.url()).await;
    let _running = stage.run(QUICK);
    let renew = async |keep_ms: TimeDelta| {
        let mut channel = stage.channel(id).await;
        let until = Some(clock::wall() + keep_ms);
        let secret =
            renew_keys(&stage.shared.keys, &mut channel, until, &mut clock::rng()).unwrap();
        let mut tx = stage.shared.store.begin().await.unwrap();
        assert!(channels::update(&mut tx, &channel, channel.revision).await.unwrap());
        tx.commit().await.unwrap();
        let delivery = stage.tell_one(id, &opened(clock::new_id())).await;
        stage.until(delivery, |d| d.state == DeliveryState::Delivered).await;
        (secret.reveal(), receiver.received().pop().unwrap(), channel.signing.public_key.unwrap())
    };
    let (second, request, public_key) = renew(TimeDelta::from_mins(1)).await;
    for secret in [&first, &second] {
        python::verify(secret, &request.headers, &request.body).await.unwrap();
    }
    python::verify_asymmetric(&public_key, &request.headers, &request.body).await.unwrap();
    let forged = request.body.replace("checkout-api", "checkout-apl");
    assert!(python::verify_asymmetric(&public_key, &request.headers, &forged).await.is_err());

    let (third, request, _) = renew(TimeDelta::from_millis(-1)).await;
    python::verify(&third, &request.headers, &request.body).await.unwrap();
    assert!(python::verify(&second, &request.headers, &request.body).await.is_err());
}
