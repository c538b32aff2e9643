//! Tests for the server's TLS certificate and for `healthcheck` over TLS.

use crate::support::certificates::self_signed;
use crate::support::program::{ServerProcess, TestInstallation};
use rcgen::{CertificateParams, CertifiedKey, KeyPair};
use rustls_pki_types::CertificateDer;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::sync::Arc;

/// Paths of the certificate and key files that the server reads.
pub(crate) struct TlsFiles {
    cert: PathBuf,
    key: PathBuf,
}

impl TlsFiles {
    pub(crate) fn new(installation: &TestInstallation) -> Self {
        Self {
            cert: installation.path().join("cert.pem"),
            key: installation.path().join("key.pem"),
        }
    }

    pub(crate) fn flags(&self) -> [String; 2] {
        [
            format!("--set=server.tls_cert={}", self.cert.display()),
            format!("--set=server.tls_key={}", self.key.display()),
        ]
    }

    pub(crate) fn write(&self, identity: &CertifiedKey<KeyPair>) {
        self.write_certificate(identity);
        std::fs::write(&self.key, identity.signing_key.serialize_pem()).unwrap();
    }

    pub(crate) fn write_certificate(&self, identity: &CertifiedKey<KeyPair>) {
        std::fs::write(&self.cert, identity.cert.pem()).unwrap();
    }
}

/// Returns `true` if `/ready` succeeds for a client that trusts only `certificate`.
pub(crate) fn is_ready(server: &ServerProcess, certificate: &CertificateDer<'static>) -> bool {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate.clone()).unwrap();
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();

    let name = "localhost".try_into().unwrap();
    let mut session = rustls::ClientConnection::new(Arc::new(config), name).unwrap();
    let mut tcp = TcpStream::connect(server.address).unwrap();
    let mut stream = rustls::Stream::new(&mut session, &mut tcp);
    if stream.write_all(b"GET /ready HTTP/1.1\r\nhost: localhost\r\n\r\n").is_err() {
        return false;
    }
    let mut status = [0; 15];
    stream.read_exact(&mut status).unwrap();
    &status == b"HTTP/1.1 200 OK"
}

#[test]
fn listener_serves_https_and_plain_http() {
    let installation = TestInstallation::new();
    let files = TlsFiles::new(&installation);
    let identity = self_signed();
    files.write(&identity);
    let [cert, key] = files.flags();

    let missing_key = installation.run(&["serve", &cert], &[], "");
    assert!(missing_key.stderr.contains("server.tls_key must be set together"), "{missing_key:?}");
    let cert_as_key_flag = format!("--set=server.tls_key={}", files.cert.display());
    let output = installation.run(&["serve", &cert, &cert_as_key_flag], &[], "");
    assert!(output.stderr.contains("cert.pem: no PEM-encoded private key found"), "{output:?}");

    let server = installation.serve(&[&cert, &key]);
    assert!(is_ready(&server, identity.cert.der()));
    assert_eq!(server.get("/ready").0, 200);
}

#[test]
fn self_signed_certificate_never_changes_for_a_link_key() {
    let installation = TestInstallation::new();
    let key = format!("--set=keys.link={}", "07".repeat(32));
    let _server = installation.serve(&[&key]);
    let output = installation.run(&["fingerprint", &key], &[], "");
    assert_eq!(
        output.stdout.trim(),
        "62:87:0F:E5:EC:34:31:9E:CC:25:B6:74:94:87:58:D8:2F:38:EB:4E:28:08:87:A2:D9:79:DC:B4:76:7C:15:DB",
        "clients have pinned this: {output:?}"
    );
}

#[test]
fn healthcheck_accepts_expired_and_mismatched_certificate() {
    let installation = TestInstallation::new();
    let files = TlsFiles::new(&installation);
    let mut params = CertificateParams::new(["status.example.com".to_owned()]).unwrap();
    params.not_before = rcgen::date_time_ymd(2001, 1, 1);
    params.not_after = rcgen::date_time_ymd(2001, 2, 1);
    let signing_key = KeyPair::generate().unwrap();
    let cert = params.self_signed(&signing_key).unwrap();
    files.write(&CertifiedKey { cert, signing_key });

    let [cert, key] = files.flags();
    let server = installation.serve(&[&cert, &key]);
    let listen = format!("--set=server.listen={}", server.address);
    let output = installation.run(&["healthcheck", &listen, &cert, &key], &[], "");
    assert_eq!(output.code, Some(0), "{output:?}");
}
