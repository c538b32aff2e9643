//! Tests for the expiry of the issuers in a server's certificate chain.

use crate::probe::tls::{check_https, clock_offset_for_year, https_server, start_of_year};
use crate::support::certificates::{acceptor, leaf_params};
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, context_with, loopback_settings,
    ok_response, roots_with_pem,
};
use hyperverge_agent::probe::{ProbeContext, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
    date_time_ymd,
};
use rustls_pki_types::CertificateDer;
use serde_json::{Value, json};

type Issuer = CertifiedIssuer<'static, KeyPair>;

fn ca_params(name: &str, expiry_year: i32) -> CertificateParams {
    let mut params = CertificateParams::new(Vec::new()).expect("parameters");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_after = date_time_ymd(expiry_year, 1, 1);
    params
}

fn generate_key() -> KeyPair {
    KeyPair::generate().expect("a key")
}

fn root_ca(name: &str, key: &KeyPair, expiry_year: i32) -> Issuer {
    let key_copy = KeyPair::from_pem(&key.serialize_pem()).expect("the same key");
    Issuer::self_signed(ca_params(name, expiry_year), key_copy).expect("a root")
}

/// Starts a server that presents a `good.test` certificate, signed by `issuer` and valid until
/// 2090, followed by `intermediates`.
async fn serve(issuer: &Issuer, intermediates: &[&CertificateDer<'static>]) -> Server {
    let mut leaf = leaf_params(&["good.test"]);
    leaf.not_after = date_time_ymd(2090, 1, 1);
    let key = generate_key();
    let leaf = leaf.signed_by(&key, issuer).expect("a certificate");
    let mut chain = vec![leaf.der().clone()];
    chain.extend(intermediates.iter().map(|cert| (*cert).clone()));
    https_server(acceptor(chain, &key), ok_response("")).await
}

fn context_with_root(pem: String) -> ProbeContext {
    context_with(ProbeSettings {
        roots: roots_with_pem(pem.as_bytes()),
        resolver: Some(FakeResolver::from_entries(&[("good.test", &[&["127.0.0.1"]])])),
        ..loopback_settings()
    })
}

fn with_min_chain_validity_days(days: u32, overrides: Value) -> Value {
    let mut monitor = overrides;
    monitor["expect"] = json!({ "chain_days": days });
    monitor
}

fn chain_expires_s(observation: &Observation) -> i64 {
    let facts = observation.details.as_ref().and_then(|details| details.tls.as_ref());
    facts.expect("facts").chain_expires_s
}

#[tokio::test]
async fn certificates_beyond_trust_anchor_are_ignored() {
    let shared_key = generate_key();
    let trusted_root = root_ca("Root X", &shared_key, 2095);
    let expired_root = root_ca("Root X", &shared_key, 2020);
    let old_root = root_ca("Old Root", &generate_key(), 2095);
    let cross_signed =
        ca_params("Root X", 2020).signed_by(&shared_key, &old_root).expect("a certificate");
    let context = context_with_root(trusted_root.pem());
    let no_verify_options = json!({ "http": { "verify": false } });

    for extra_cert in [expired_root.der(), cross_signed.der()] {
        let server = serve(&trusted_root, &[extra_cert]).await;
        let observation =
            check_https(&context, &server, with_min_chain_validity_days(7, json!({}))).await;
        assert_outcome(&observation, Outcome::Ok, None);
        assert_eq!(chain_expires_s(&observation), start_of_year(2090));

        // Without verification there is no trust anchor, so every issuer that the server sends
        // affects the chain's expiry.
        let observation = check_https(
            &context,
            &server,
            with_min_chain_validity_days(7, no_verify_options.clone()),
        )
        .await;
        assert_failed(&observation, Reason::ChainDays);
        assert!(
            observation.message.contains("the chain's \"Root X\" certificate has expired"),
            "{observation:?}"
        );
        assert_eq!(chain_expires_s(&observation), start_of_year(2020));
    }
}

#[tokio::test]
async fn chain_expiry_depends_on_monitor_trust_anchor() {
    let shared_key = generate_key();
    let trusted_root = root_ca("Root X", &shared_key, 2095);
    let old_root = root_ca("Old Root", &generate_key(), 2095);
    let cross_signed =
        ca_params("Root X", 2085).signed_by(&shared_key, &old_root).expect("a certificate");
    let server = serve(&trusted_root, &[cross_signed.der()]).await;
    let context = context_with_root(old_root.pem());

    for _ in 0..2 {
        for (overrides, expiry_year) in [
            (json!({ "tls": { "ca": trusted_root.pem() } }), 2090),
            (json!({ "tls": { "ca": old_root.pem() } }), 2085),
            (json!({}), 2085),
            (json!({ "http": { "verify": false } }), 2085),
        ] {
            let observation = check_https(&context, &server, overrides).await;
            assert_outcome(&observation, Outcome::Ok, None);
            assert_eq!(chain_expires_s(&observation), start_of_year(expiry_year));
        }
    }
}

#[tokio::test]
async fn expired_private_ca_fails_unless_its_renewal_is_trusted() {
    let shared_key = generate_key();
    let expired_root = root_ca("Root X", &shared_key, 2020);
    let renewed_root = root_ca("Root X", &shared_key, 2095);
    let server = serve(&expired_root, &[]).await;
    let check_with_both_stores = async |pem: String| {
        let monitor = json!({ "tls": { "ca": pem } });
        [
            check_https(&context_with_root(pem), &server, json!({})).await,
            check_https(&context_with_root(renewed_root.pem()), &server, monitor).await,
        ]
    };

    for observation in check_with_both_stores(expired_root.pem()).await {
        assert_failed(&observation, Reason::TlsExpired);
        assert!(observation.message.contains("trusted CA that has expired"), "{observation:?}");
    }
    for observation in check_with_both_stores(expired_root.pem() + &renewed_root.pem()).await {
        assert_outcome(&observation, Outcome::Ok, None);
    }
}

#[tokio::test]
async fn expiring_intermediate_is_identified_in_message() {
    let trusted_root = root_ca("Root X", &generate_key(), 2095);
    let intermediate = Issuer::signed_by(ca_params("Between", 2089), generate_key(), &trusted_root);
    let intermediate = intermediate.expect("an intermediate");
    let unrelated_ca = root_ca("Stray", &generate_key(), 2020);
    let server = serve(&intermediate, &[unrelated_ca.der(), intermediate.der()]).await;
    let context = context_with_root(trusted_root.pem());

    // Start an hour after midnight, so that the day count can't change during the test.
    context.set_clock_offset(clock_offset_for_year(2088) + 3_600_000_000);
    assert_outcome(
        &check_https(&context, &server, with_min_chain_validity_days(365, json!({}))).await,
        Outcome::Ok,
        None,
    );
    let observation =
        check_https(&context, &server, with_min_chain_validity_days(370, json!({}))).await;
    assert_failed(&observation, Reason::ChainDays);
    let expected = "the chain's \"Between\" certificate expires in 365 days, expected at \
         least 370 days";
    assert!(observation.message.contains(expected), "{observation:?}");
}
