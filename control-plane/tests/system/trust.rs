//! Webhooks and email trust a private certificate authority.

use crate::support::certificates::self_signed;
use crate::support::program::{Place, Program};
use hyperverge_test_servers::python::SmtpServer;
use hyperverge_test_servers::receiver::Receiver;
use rcgen::{CertifiedKey, KeyPair};
use rustix::process::Signal;
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use serde_json::{Value, json};
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

fn acceptor(made: &CertifiedKey<KeyPair>) -> TlsAcceptor {
    let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(made.signing_key.serialize_der()));
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![made.cert.der().clone()], key)
        .unwrap();
    TlsAcceptor::from(Arc::new(config))
}

/// Registers a user and creates a webhook channel and an email channel. Returns the channels' test
/// endpoints and the user's token.
fn channels(program: &Program, webhook_port: u16) -> ([String; 2], String) {
    let user = json!({ "email": "ann@example.com", "password": "correct horse battery staple" });
    program.post("/auth/register", "", &user);
    let token = program.post("/auth/login", "", &user)["access_token"].as_str().unwrap().to_owned();
    let url = format!("https://localhost:{webhook_port}/hook");
    let made = [
        json!({ "name": "hook", "kind": "webhook", "config": { "url": url } }),
        json!({ "name": "mail", "kind": "email", "config": { "to": ["ben@example.com"] } }),
    ]
    .map(|channel| {
        let made = program.post("/api/v1/channels", &token, &channel);
        format!("/api/v1/channels/{}/test", made["id"].as_str().unwrap())
    });
    (made, token)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_authority_is_trusted_by_file_and_by_the_hosts_store() {
    let (ours, strangers) = (self_signed(), self_signed());
    let receiver = Receiver::listen([], Some(acceptor(&ours))).await;
    for variable in ["HYPERVERGE_TLS__CA_FILE", "SSL_CERT_FILE"] {
        let place = Place::new();
        let write = |name: &str, text: String| std::fs::write(place.at(name), text).unwrap();
        write("ours.pem", ours.cert.pem());
        write("ours.key", ours.signing_key.serialize_pem());
        write("strangers.pem", strangers.cert.pem());
        write("trusted.pem", strangers.cert.pem());

        let mut mail = SmtpServer::start_with(&[
            ("SMTP_CERTIFICATE", &place.at("ours.pem")),
            ("SMTP_KEY", &place.at("ours.key")),
        ])
        .await;
        let smtp = format!("--set=mail.smtp_url=smtps://localhost:{}", mail.port);
        let mut command = place.command(&["serve", "--set=egress.allow=127.0.0.0/8", &smtp]);
        command.env("SSL_CERT_FILE", place.at("strangers.pem"));
        command.env(variable, place.at("trusted.pem"));
        let mut program = Program::start(command);

        let (tests, token) = channels(&program, receiver.port);
        for test in &tests {
            let refused: Value = program.post(test, &token, &json!({}));
            let error = refused["results"][0]["error"].as_str().unwrap();
            assert!(error.contains("add the authority to [tls] ca_file"), "{variable}: {error}");
        }

        write("trusted.pem", ours.cert.pem());
        program.signal(Signal::HUP);
        program.wait_for("the configuration was read again");
        for test in &tests {
            let answer = program.post(test, &token, &json!({}));
            assert_eq!(answer["accepted"], true, "{variable}: {answer}");
        }
        assert_eq!(mail.next().await.to, "ben@example.com");
    }
    assert_eq!(receiver.received().len(), 2);
}
