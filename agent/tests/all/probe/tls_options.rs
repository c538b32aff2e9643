//! Tests the `tls` options of HTTPS checks: custom CAs, pins, server names and client certificates.

use crate::probe::tls::{check_https, context_with_ca, https_server};
use crate::support::certificates::{TestCa, leaf_params, self_signed_acceptor};
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, check_id, context_with, loopback_settings,
    monitor, ok_response, redirect,
};
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rcgen::{CertificateParams, KeyPair};
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, ServerConfig, SupportedProtocolVersion};
use rustls_pki_types::PrivateKeyDer;
use serde_json::{Value, json};
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

/// Returns a context that resolves `good.test` and trusts only the public roots.
fn public_roots_context() -> ProbeContext {
    context_with(ProbeSettings {
        resolver: Some(FakeResolver::from_entries(&[("good.test", &[&["127.0.0.1"]])])),
        ..loopback_settings()
    })
}

fn fingerprint(observation: &Observation) -> String {
    let facts = observation.details.as_ref().and_then(|details| details.tls.as_ref());
    facts.expect("facts").fingerprint.clone()
}

#[tokio::test]
async fn monitor_ca_replaces_default_roots() {
    let monitor_ca = TestCa::new();
    let agent_ca = TestCa::new();
    let context = context_with_ca(&agent_ca);
    let custom_ca_options = json!({ "tls": { "ca": monitor_ca.pem() } });
    let server = https_server(monitor_ca.acceptor(&["good.test"]), ok_response("")).await;
    assert_outcome(
        &check_https(&context, &server, custom_ca_options.clone()).await,
        Outcome::Ok,
        None,
    );
    assert_failed(&check_https(&context, &server, json!({})).await, Reason::TlsUnknownIssuer);

    let server = https_server(agent_ca.acceptor(&["good.test"]), ok_response("")).await;
    assert_outcome(&check_https(&context, &server, json!({})).await, Outcome::Ok, None);
    assert_failed(
        &check_https(&context, &server, custom_ca_options).await,
        Reason::TlsUnknownIssuer,
    );
}

#[tokio::test]
async fn self_signed_certificate_is_trusted_when_configured() {
    let context = public_roots_context();
    for is_ca in [false, true] {
        let (acceptor, pem) = self_signed_acceptor(leaf_params(&["good.test"]), is_ca);
        let server = https_server(acceptor, ok_response("")).await;
        let custom_ca_options = json!({ "tls": { "ca": pem } });
        assert_outcome(
            &check_https(&context, &server, custom_ca_options.clone()).await,
            Outcome::Ok,
            None,
        );
        assert_failed(&check_https(&context, &server, json!({})).await, Reason::TlsSelfSigned);

        // The host name and validity period are still verified.
        let target = format!("https://{}/", server.address);
        let observation =
            probe::run(&context, &monitor(&target, custom_ca_options), &check_id()).await;
        assert_failed(&observation, Reason::TlsWrongHost);
        assert!(
            observation.message.ends_with("is only valid for good.test"),
            "{}",
            observation.message
        );

        let mut expired_params = leaf_params(&["good.test"]);
        expired_params.not_after = rcgen::date_time_ymd(2020, 1, 1);
        let (acceptor, pem) = self_signed_acceptor(expired_params, is_ca);
        let server = https_server(acceptor, ok_response("")).await;
        let custom_ca_options = json!({ "tls": { "ca": pem } });
        assert_failed(&check_https(&context, &server, custom_ca_options).await, Reason::TlsExpired);
    }
}

#[tokio::test]
async fn certificate_pins_are_enforced_with_and_without_verification() {
    let ca = TestCa::new();
    let server = https_server(ca.acceptor(&["good.test"]), ok_response("")).await;
    let context = context_with_ca(&ca);
    let server_pin = fingerprint(&check_https(&context, &server, json!({})).await);
    let wrong_pin = "0".repeat(64);

    for verify in [true, false] {
        let with_pins =
            |pins: &[&str]| json!({ "tls": { "pins": pins }, "http": { "verify": verify } });
        let matching_pin_options = with_pins(&[&wrong_pin, &server_pin.to_uppercase()]);
        assert_outcome(
            &check_https(&context, &server, matching_pin_options).await,
            Outcome::Ok,
            None,
        );
        let observation = check_https(&context, &server, with_pins(&[&wrong_pin])).await;
        assert_failed(&observation, Reason::TlsPin);
        assert_eq!(fingerprint(&observation), server_pin);
    }

    // A verification error takes precedence over a pin mismatch.
    let wrong_pin_options = json!({ "tls": { "pins": [wrong_pin] } });
    assert_failed(
        &check_https(&public_roots_context(), &server, wrong_pin_options).await,
        Reason::TlsIncompleteChain,
    );
}

#[tokio::test]
async fn server_name_overrides_target_host() {
    let ca = TestCa::new();
    let server = https_server(ca.acceptor(&["other.test"]), ok_response("")).await;
    let context = context_with_ca(&ca);
    assert_failed(&check_https(&context, &server, json!({})).await, Reason::TlsWrongHost);
    let overrides = json!({ "tls": { "server_name": "other.test" } });
    assert_outcome(&check_https(&context, &server, overrides).await, Outcome::Ok, None);
}

/// Returns an acceptor that requires a client certificate issued by `ca`.
fn mtls_acceptor(ca: &TestCa, version: &'static SupportedProtocolVersion) -> TlsAcceptor {
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let mut roots = RootCertStore::empty();
    roots.add(ca.der()).expect("a root");
    let verifier =
        WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider))
            .build()
            .expect("a verifier");

    let (certificate, key) = ca.issue(leaf_params(&["good.test"]));
    let key = PrivateKeyDer::try_from(key.serialize_der()).expect("a key");
    let config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[version])
        .expect("a version")
        .with_client_cert_verifier(verifier)
        .with_single_cert(vec![certificate.der().clone()], key)
        .expect("a server");
    TlsAcceptor::from(Arc::new(config))
}

async fn check_with_client_cert(
    context: &ProbeContext,
    server: &Server,
    ca: &TestCa,
) -> Observation {
    let (certificate, key) = ca.issue(CertificateParams::new([]).expect("parameters"));
    let tls = json!({ "certificate": certificate.pem(), "key": key.serialize_pem() });
    check_https(context, server, json!({ "tls": tls })).await
}

#[tokio::test]
async fn mtls_succeeds_only_with_trusted_client_certificate() {
    let ca = TestCa::new();
    let other_ca = TestCa::with_name("Stranger");
    let context = context_with_ca(&ca);
    for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
        let server = https_server(mtls_acceptor(&ca, version), ok_response("welcome")).await;
        assert_outcome(&check_with_client_cert(&context, &server, &ca).await, Outcome::Ok, None);
        for observation in [
            check_with_client_cert(&context, &server, &other_ca).await,
            check_https(&context, &server, json!({})).await,
        ] {
            assert_failed(&observation, Reason::TlsClientCertificate);
            assert!(observation.details.is_some_and(|details| details.tls.is_some()));
        }
    }
}

#[tokio::test]
async fn client_certificate_is_not_sent_cross_origin() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let other_server =
        https_server(mtls_acceptor(&ca, &rustls::version::TLS13), ok_response("welcome")).await;
    let other_url = format!("https://good.test:{}/", other_server.address.port());
    let server = https_server(ca.acceptor(&["good.test"]), redirect(302, &other_url)).await;
    let observation = check_with_client_cert(&context, &server, &ca).await;
    assert_failed(&observation, Reason::TlsClientCertificate);
    assert_eq!(observation.redirects, 1);
}

#[tokio::test]
async fn min_version_rejects_older_tls() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let tls12_acceptor = mtls_acceptor(&ca, &rustls::version::TLS12);
    let server = https_server(tls12_acceptor, ok_response("")).await;
    let require_tls13 = json!({ "tls": { "min_version": "1.3" } });
    assert_failed(&check_https(&context, &server, require_tls13).await, Reason::TlsWeak);
}

#[tokio::test]
async fn mismatched_client_key_is_reported_as_configuration_error() {
    let ca = TestCa::new();
    let server = https_server(ca.acceptor(&["good.test"]), ok_response("")).await;
    let (certificate, _) = ca.issue(CertificateParams::new([]).expect("parameters"));
    let other_key: Value = KeyPair::generate().expect("a key").serialize_pem().into();
    let tls = json!({ "certificate": certificate.pem(), "key": other_key });
    let observation = check_https(&context_with_ca(&ca), &server, json!({ "tls": tls })).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::UnsupportedSpec));
    assert_eq!(observation.message, "tls.key must match tls.certificate");
}

#[tokio::test]
async fn post_handshake_client_certificate_rejection_is_detected() {
    let ca = TestCa::new();
    let other_ca = TestCa::with_name("Stranger");
    let context = context_with_ca(&ca);
    for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
        let server = https_server(mtls_acceptor(&ca, version), ok_response("")).await;
        for (kind, tcp) in [("tls", json!({})), ("tcp", json!({ "tls": true }))] {
            for (client_ca, is_rejected) in
                [(Some(&ca), false), (Some(&other_ca), true), (None, true)]
            {
                let mut overrides = json!({ "tls": {} });
                if let Some(client_ca) = client_ca {
                    let params = CertificateParams::new([]).expect("parameters");
                    let (certificate, key) = client_ca.issue(params);
                    overrides["tls"] =
                        json!({ "certificate": certificate.pem(), "key": key.serialize_pem() });
                }
                overrides["tcp"] = tcp.clone();
                let observation =
                    crate::probe::tcp::check(&context, kind, &server, overrides).await;
                if is_rejected {
                    assert_failed(&observation, Reason::TlsClientCertificate)
                } else {
                    assert_outcome(&observation, Outcome::Ok, None)
                }
            }
        }
    }
}
