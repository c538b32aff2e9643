//! Tests that the agent binary trusts CAs from `[tls] ca_file` and from the system trust store.

use crate::link::agent::TestHost;
use crate::link::control_plane::MockControlPlane;
use crate::link::world::monitor;
use hyperverge_protocol::wire::Outcome;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

fn new_ca(name: &str) -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name.push(DnType::CommonName, name);
    CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("a root")
}

/// Starts an HTTPS server for `localhost` with a certificate issued by `ca`, and returns its port.
async fn serve(ca: &CertifiedIssuer<'static, KeyPair>) -> u16 {
    let key = KeyPair::generate().expect("a key");
    let mut params = CertificateParams::new(["localhost".to_owned()]).expect("a name");
    params.distinguished_name.push(DnType::CommonName, "localhost");
    let leaf = params.signed_by(&key, ca).expect("a certificate");
    let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.serialize_der()));

    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = rustls::ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_single_cert(vec![leaf.der().clone()], key)
        .expect("a pair");
    let acceptor = TlsAcceptor::from(Arc::new(config));

    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let port = listener.local_addr().expect("its address").port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            // The handshake fails if the agent doesn't trust the certificate.
            let Ok(mut stream) = acceptor.accept(stream).await else { continue };
            let mut request = [0; 4096];
            if stream.read(&mut request).await.is_ok() {
                drop(stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await);
            }
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread")]
async fn private_ca_is_trusted_via_ca_file_or_system_store() {
    let server_ca = new_ca("The Company");
    let other_ca = new_ca("A Stranger");
    let target = format!("https://localhost:{}/", serve(&server_ca).await);
    for (env_var, trusted_ca) in [
        ("HYPERVERGE_TLS__CA_FILE", &server_ca),
        ("SSL_CERT_FILE", &server_ca),
        ("HYPERVERGE_TLS__CA_FILE", &other_ca),
    ] {
        let server = MockControlPlane::start();
        let host = TestHost::new_enrolled(&server).await;
        server.state().initial_frames =
            server.assignment_frames(&host.key(), 1, vec![monitor(1, "page", &target)]);
        let write_pem = |name: &str, pem: String| -> PathBuf {
            let path = host.dir.path().join(name);
            std::fs::write(&path, pem).expect("written");
            path
        };
        let process = host
            .command()
            .env_remove("SSL_CERT_DIR")
            .env("SSL_CERT_FILE", write_pem("strangers.pem", other_ca.pem()))
            .env(env_var, write_pem("trusted.pem", trusted_ca.pem()))
            .stderr(Stdio::null())
            .spawn();
        let _child = process.expect("starts");

        server.wait_until("a result", |state| !state.rows().is_empty()).await;
        let (_, row) = server.state().rows().pop_first().expect("a row");
        if std::ptr::eq(trusted_ca, &server_ca) {
            assert_eq!(row.outcome, Outcome::Ok as i32, "{env_var}: {}", row.message);
        } else {
            assert_eq!(row.reason, "tls_incomplete_chain");
            let remedy = "\"The Company\", which is missing from the server's chain and the agent's trust \
                 store; to trust it, set tls.ca or add it to the agent's system trust store";
            assert!(row.message.ends_with(remedy), "{}", row.message);
        }
    }
}
