//! Tests that remembering a chain's signatures never hides a problem from the next check.

use super::tls::{check_https, context_with_ca, https_server, start_of_year};
use crate::support::certificates::{TestCa, acceptor, leaf_params};
use crate::support::serving::{Server, assert_outcome, check_id, monitor, ok_response};
use hyperverge_agent::probe::{self, ProbeContext};
use hyperverge_protocol::outcome::{Outcome, Reason};
use rcgen::KeyPair;
use rustls::ServerConfig;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::json;
use std::sync::Arc;
use tokio_rustls::TlsAcceptor;

/// A server whose certificate has already been verified.
struct Warm {
    context: ProbeContext,
    server: Server,
    certificate: CertificateDer<'static>,
    key: KeyPair,
}

async fn warm_up() -> Warm {
    let ca = TestCa::new();
    let mut params = leaf_params(&["good.test"]);
    params.not_after = rcgen::date_time_ymd(2090, 1, 1);
    let (certificate, key) = ca.issue_der(params);
    let server = https_server(acceptor(vec![certificate.clone()], &key), ok_response("")).await;
    let context = context_with_ca(&ca);
    for _ in 0..2 {
        assert_outcome(&check_https(&context, &server, json!({})).await, Outcome::Ok, None);
    }
    Warm { context, server, certificate, key }
}

#[tokio::test]
async fn expiry_is_checked_every_time() {
    let Warm { context, server, .. } = warm_up().await;
    context.set_clock_offset(start_of_year(2091) * 1_000_000);
    let observation = check_https(&context, &server, json!({})).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsExpired));
}

#[tokio::test]
async fn name_and_pins_are_checked_every_time() {
    let Warm { context, server, .. } = warm_up().await;
    let by_address = monitor(&format!("https://{}/", server.address), json!({}));
    let observation = probe::run(&context, &by_address, &check_id()).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsWrongHost));

    let other_pin = json!({ "tls": { "pins": ["ab".repeat(32)] } });
    let observation = check_https(&context, &server, other_pin).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsPin));
}

#[tokio::test]
async fn removed_ca_is_no_longer_trusted() {
    let Warm { context, server, .. } = warm_up().await;
    // This CA has the same name as the issuer, but another key.
    let replacement = TestCa::new();
    let observation = check_https(&context_with_ca(&replacement), &server, json!({})).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsUnknownIssuer));

    let own_ca = json!({ "tls": { "ca": replacement.pem() } });
    let observation = check_https(&context, &server, own_ca).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsUnknownIssuer));
}

#[tokio::test]
async fn altered_signature_is_rejected() {
    let Warm { context, certificate, key, .. } = warm_up().await;
    let mut bytes = certificate.to_vec();
    *bytes.last_mut().expect("a signature") ^= 1;
    let server = https_server(acceptor(vec![bytes.into()], &key), ok_response("")).await;
    let observation = check_https(&context, &server, json!({})).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsUnknownIssuer));
}

#[tokio::test]
async fn server_without_the_private_key_is_rejected() {
    let Warm { context, certificate, .. } = warm_up().await;
    let provider = Arc::new(hyperverge_trust::crypto_provider());
    let other_key = KeyPair::generate_for(crate::support::certificates::ALGORITHM)
        .expect("a key")
        .serialize_der();
    let other_key = PrivateKeyDer::try_from(other_key).expect("a key");
    let signer = provider.key_provider.load_private_key(other_key).expect("a key");
    let resolver = SingleCertAndKey::from(CertifiedKey::new(vec![certificate], signer));
    let config = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("versions")
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(resolver));

    let server = https_server(TlsAcceptor::from(Arc::new(config)), ok_response("")).await;
    let observation = check_https(&context, &server, json!({})).await;
    assert_eq!(observation.outcome, Outcome::Fail);
    assert!(observation.message.contains("sign"), "{observation:?}");
}
