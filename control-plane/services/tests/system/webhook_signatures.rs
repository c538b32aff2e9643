//! Webhook signatures, verified with the published Standard Webhooks library.

use crate::support::fixture::{Fixture, TEST_TIMINGS, opened_notice, resolved_notice};
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::DeliveryState;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::notify::{rotate_signing_keys, send_test};
use hyperverge_control_store::channels;
use hyperverge_test_servers::python;
use hyperverge_test_servers::receiver::{MockReceiver, MockResponse};
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

#[tokio::test]
async fn signature_verifies_with_standard_webhooks_library() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([]).await;
    let (channel, secret) = fixture.add_webhook(&receiver.url()).await;
    let notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let incident = clock::new_id();
    let alert_id = fixture.enqueue_one(channel, &opened_notice(incident)).await;
    fixture.wait_until(alert_id, |delivery| delivery.state == DeliveryState::Delivered).await;
    let recovery_id = fixture.enqueue_one(channel, &resolved_notice(incident)).await;
    fixture.wait_until(recovery_id, |delivery| delivery.state == DeliveryState::Delivered).await;
    notifier.stop().await;

    let received = receiver.received();
    assert_eq!(received.len(), 2);
    for (request, id) in received.iter().zip([alert_id, recovery_id]) {
        assert_eq!(request.request_line, "POST /hook?team=a HTTP/1.1");
        assert_eq!(request.header("host"), format!("127.0.0.1:{}", receiver.port));
        assert_eq!(request.header("content-type"), "application/json");
        assert_eq!(request.header("webhook-id"), id.to_string());
        let verified_payload =
            python::verify(&secret, &request.headers, &request.body).await.unwrap();
        assert_eq!(verified_payload, request.json());
        let forged_body = request.body.replace("checkout-api", "checkout-apl");
        assert!(python::verify(&secret, &request.headers, &forged_body).await.is_err());
    }
    let body = received[0].json();
    assert_eq!(body["type"], "incident.opened");
    assert_eq!(body["data"]["incident_id"], incident.to_string());
    assert_eq!(body["data"]["state"], "open");
    assert_eq!(
        body["data"]["headline"],
        "[DOWN] checkout-api: connection refused in all 3 regions"
    );
    assert_eq!(body["data"]["cause_text"], "the connection was refused");
    assert_eq!(body["data"]["regions"][0]["region"], "eu-west");
    assert_eq!(body["data"]["started_at"], "2026-01-02T03:04:05.000Z");
    assert!(body["data"].get("late_by_seconds").is_none(), "it is in time");
    assert_eq!(received[1].json()["data"]["state"], "resolved");
    assert_eq!(received[1].json()["data"]["opening_included"], false);
}

#[tokio::test]
async fn https_receiver_requires_trusted_ca() {
    let certified_key = rcgen::generate_simple_self_signed(vec!["localhost".to_owned()]).unwrap();
    let key = PrivatePkcs8KeyDer::from(certified_key.signing_key.serialize_der());
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certified_key.cert.der().clone()], PrivateKeyDer::from(key))
        .unwrap();
    let tls = TlsAcceptor::from(Arc::new(config));
    let receiver = MockReceiver::listen([], Some(tls)).await;
    let fixture = Fixture::new().await;
    let (channel, secret) =
        fixture.add_webhook(&format!("https://localhost:{}/hook", receiver.port)).await;

    let notifier_without_ca = fixture.spawn_notifier(TEST_TIMINGS);
    let id = fixture.enqueue_one(channel, &opened_notice(clock::new_id())).await;
    let delivery = fixture.wait_until(id, |delivery| delivery.last_error.is_some()).await;
    assert!(delivery.last_error.unwrap().starts_with("TLS handshake with localhost failed"));
    notifier_without_ca.stop().await;
    assert_eq!(receiver.received().len(), 0);

    fixture.trust_ca(&certified_key.cert.pem());
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    fixture.skip_retry_delays().await;
    fixture.wait_until(id, |delivery| delivery.state == DeliveryState::Delivered).await;
    let received = receiver.received();
    python::verify(&secret, &received[0].headers, &received[0].body).await.unwrap();
}

#[tokio::test]
async fn webhook_test_notification_is_signed() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([MockResponse::status(500)]).await;
    let (channel, secret) = fixture.add_webhook(&receiver.url()).await;
    let channel = fixture.channel(channel).await;
    let results = send_test(&fixture.shared, &channel).await.unwrap();
    assert_eq!(results[0].error.as_deref(), Some("HTTP 500 Internal Server Error"));
    let results = send_test(&fixture.shared, &channel).await.unwrap();
    assert!(results[0].accepted);
    let received = receiver.received();
    assert_eq!(received[1].json()["type"], "channel.test");
    python::verify(&secret, &received[1].headers, &received[1].body).await.unwrap();
}

#[tokio::test]
async fn rotated_secret_stays_valid_during_grace_period() {
    let fixture = Fixture::new().await;
    let receiver = MockReceiver::start([]).await;
    let (id, first_secret) = fixture.add_webhook(&receiver.url()).await;
    let _notifier = fixture.spawn_notifier(TEST_TIMINGS);
    let rotate = async |grace: TimeDelta| {
        let mut channel = fixture.channel(id).await;
        let expires_at = Some(clock::wall() + grace);
        let secret =
            rotate_signing_keys(&fixture.shared.keys, &mut channel, expires_at, &mut clock::rng())
                .unwrap();
        let mut tx = fixture.shared.store.begin().await.unwrap();
        assert!(channels::update(&mut tx, &channel, channel.revision).await.unwrap());
        tx.commit().await.unwrap();
        let delivery = fixture.enqueue_one(id, &opened_notice(clock::new_id())).await;
        fixture.wait_until(delivery, |delivery| delivery.state == DeliveryState::Delivered).await;
        (secret.reveal(), receiver.received().pop().unwrap(), channel.signing.public_key.unwrap())
    };
    let (second_secret, request, public_key) = rotate(TimeDelta::from_mins(1)).await;
    for secret in [&first_secret, &second_secret] {
        python::verify(secret, &request.headers, &request.body).await.unwrap();
    }
    python::verify_asymmetric(&public_key, &request.headers, &request.body).await.unwrap();
    let forged_body = request.body.replace("checkout-api", "checkout-apl");
    assert!(python::verify_asymmetric(&public_key, &request.headers, &forged_body).await.is_err());

    let (third_secret, request, _) = rotate(TimeDelta::from_millis(-1)).await;
    python::verify(&third_secret, &request.headers, &request.body).await.unwrap();
    assert!(python::verify(&second_secret, &request.headers, &request.body).await.is_err());
}
