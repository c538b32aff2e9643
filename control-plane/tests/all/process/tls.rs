//! Tests for the server's TLS certificate and for `healthcheck` over TLS.

use crate::support::certificates::self_signed;
use crate::support::program::{Place, Program};
use rcgen::{CertificateParams, CertifiedKey, KeyPair};
use rustls_pki_types::CertificateDer;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::sync::Arc;

/// Paths of the certificate and key files that the server reads.
pub(crate) struct Files {
    cert: PathBuf,
    key: PathBuf,
}

impl Files {
    pub(crate) fn new(place: &Place) -> Self {
        Self { cert: place.path().join("cert.pem"), key: place.path().join("key.pem") }
    }

    pub(crate) fn flags(&self) -> [String; 2] {
        [
            format!("--set=server.tls_cert={}", self.cert.display()),
            format!("--set=server.tls_key={}", self.key.display()),
        ]
    }

    pub(crate) fn write(&self, made: &CertifiedKey<KeyPair>) {
        self.write_certificate(made);
        std::fs::write(&self.key, made.signing_key.serialize_pem()).unwrap();
    }

    pub(crate) fn write_certificate(&self, made: &CertifiedKey<KeyPair>) {
        std::fs::write(&self.cert, made.cert.pem()).unwrap();
    }
}

/// Returns `true` if `/ready` succeeds for a client that trusts only `certificate`.
pub(crate) fn is_ready(program: &Program, certificate: &CertificateDer<'static>) -> bool {
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate.clone()).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();

    let name = "localhost".try_into().unwrap();
    let mut session = rustls::ClientConnection::new(Arc::new(config), name).unwrap();
    let mut tcp = TcpStream::connect(program.address).unwrap();
    let mut stream = rustls::Stream::new(&mut session, &mut tcp);
    if stream.write_all(b"GET /ready HTTP/1.1\r\nhost: localhost\r\n\r\n").is_err() {
        return false;
    }
    let mut status = [0; 15];
    stream.read_exact(&mut status).unwrap();
    &status == b"HTTP/1.1 200 OK"
}

#[test]
fn with_a_certificate_it_speaks_tls_and_nothing_else() {
    let place = Place::new();
    let (files, made) = (Files::new(&place), self_signed());
    files.write(&made);
    let [cert, key] = files.flags();

    let half = place.run(&["serve", &cert], &[], "");
    assert!(half.stderr.contains("server.tls_key must be set together, or neither"), "{half:?}");
    let swapped = format!("--set=server.tls_key={}", files.cert.display());
    let refused = place.run(&["serve", &cert, &swapped], &[], "");
    assert!(refused.stderr.contains("cert.pem: holds no private key"), "{refused:?}");

    let program = place.serve(&[&cert, &key]);
    assert!(is_ready(&program, made.cert.der()));

    let mut plain = TcpStream::connect(program.address).unwrap();
    plain.write_all(b"GET /ready HTTP/1.1\r\nhost: localhost\r\n\r\n").unwrap();
    let mut answer = Vec::new();
    plain.read_to_end(&mut answer).ok();
    assert!(!answer.starts_with(b"HTTP"), "answered without TLS");
}

#[test]
fn healthcheck_takes_an_expired_certificate_of_another_name() {
    let place = Place::new();
    let files = Files::new(&place);
    let mut params = CertificateParams::new(["status.example.com".to_owned()]).unwrap();
    params.not_before = rcgen::date_time_ymd(2001, 1, 1);
    params.not_after = rcgen::date_time_ymd(2001, 2, 1);
    let signing_key = KeyPair::generate().unwrap();
    let cert = params.self_signed(&signing_key).unwrap();
    files.write(&CertifiedKey { cert, signing_key });

    let [cert, key] = files.flags();
    let program = place.serve(&[&cert, &key]);
    let listen = format!("--set=server.listen={}", program.address);
    let healthy = place.run(&["healthcheck", &listen, &cert, &key], &[], "");
    assert_eq!(healthy.code, Some(0), "{healthy:?}");
}
