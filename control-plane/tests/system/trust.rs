//! Webhooks and email trust a private certificate authority.

use crate::support::certificates::self_signed;
use crate::support::program::{ServerProcess, TestInstallation};
use hyperverge_test_servers::python::SmtpServer;
use hyperverge_test_servers::receiver::MockReceiver;
use rcgen::{BasicConstraints, CertificateParams, CertifiedKey, IsCa, KeyPair};
use rustix::process::Signal;
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use serde_json::{Value, json};
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

fn acceptor(identity: &CertifiedKey<KeyPair>) -> TlsAcceptor {
    let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(identity.signing_key.serialize_der()));
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![identity.cert.der().clone()], key)
        .unwrap();
    TlsAcceptor::from(Arc::new(config))
}

/// Registers a user and creates a webhook channel and an email channel. Returns the channels' test
/// endpoints and the user's token.
fn create_channels(server: &ServerProcess, webhook_port: u16) -> ([String; 2], String) {
    let user = json!({ "email": "ann@example.com", "password": "correct horse battery staple" });
    server.client().direct().post("/auth/register", &user).json();
    let token = server.post("/auth/login", "", &user)["access_token"].as_str().unwrap().to_owned();
    let url = format!("https://localhost:{webhook_port}/hook");
    let test_paths = [
        json!({ "name": "hook", "kind": "webhook", "config": { "url": url } }),
        json!({ "name": "mail", "kind": "email", "config": { "to": ["ben@example.com"] } }),
    ]
    .map(|channel| {
        let created_channel = server.post("/api/v1/channels", &token, &channel);
        format!("/api/v1/channels/{}/test", created_channel["id"].as_str().unwrap())
    });
    (test_paths, token)
}

#[tokio::test(flavor = "multi_thread")]
async fn private_ca_trusted_via_file_or_system_store() {
    assert_trusted_once_configured(self_signed(), "smtps", "implicit").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn server_certificate_marked_as_ca_is_trusted_for_https_and_starttls() {
    let mut params = CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let signing_key = KeyPair::generate().unwrap();
    let cert = params.self_signed(&signing_key).unwrap();
    assert_trusted_once_configured(CertifiedKey { cert, signing_key }, "smtp", "STARTTLS").await;
}

async fn assert_trusted_once_configured(
    server_identity: CertifiedKey<KeyPair>,
    smtp_scheme: &str,
    smtp_tls: &str,
) {
    let unrelated_identity = self_signed();
    let receiver = MockReceiver::listen([], Some(acceptor(&server_identity))).await;
    for variable in ["HYPERVERGE_TLS__CA_FILE", "SSL_CERT_FILE"] {
        let installation = TestInstallation::new();
        let write =
            |name: &str, text: String| std::fs::write(installation.path_to(name), text).unwrap();
        write("ours.pem", server_identity.cert.pem());
        write("ours.key", server_identity.signing_key.serialize_pem());
        write("strangers.pem", unrelated_identity.cert.pem());
        write("trusted.pem", unrelated_identity.cert.pem());

        let mut smtp_server = SmtpServer::start_with(&[
            ("SMTP_CERTIFICATE", &installation.path_to("ours.pem")),
            ("SMTP_TLS", smtp_tls),
            ("SMTP_KEY", &installation.path_to("ours.key")),
        ])
        .await;
        let smtp = format!(
            "--set=mail.smtp_url={smtp_scheme}://localhost:{}?tls=required",
            smtp_server.port
        );
        let mut command = installation.command(&["serve", "--set=egress.allow=127.0.0.0/8", &smtp]);
        command.env("SSL_CERT_FILE", installation.path_to("strangers.pem"));
        command.env(variable, installation.path_to("trusted.pem"));
        let mut server = ServerProcess::start(command);

        let (test_paths, token) = create_channels(&server, receiver.port);
        for path in &test_paths {
            let test_result: Value = server.post(path, &token, &json!({}));
            let error = test_result["results"][0]["error"].as_str().unwrap();
            assert!(error.contains("add the CA to [tls] ca_file"), "{variable}: {error}");
        }

        // Windows editors add a byte order mark.
        write("trusted.pem", format!("\u{feff}{}", server_identity.cert.pem()));
        server.signal(Signal::HUP);
        server.wait_for_log("configuration reloaded");
        for path in &test_paths {
            let response = server.post(path, &token, &json!({}));
            assert_eq!(response["accepted"], true, "{variable}: {response}");
        }
        assert_eq!(smtp_server.next_email().await.to, "ben@example.com");
    }
    assert_eq!(receiver.received().len(), 2);
}
