//! Tests that TLS and HTTPS checks report a specific reason for each kind of invalid certificate
//! and outdated server.

use crate::conformance::servers::{
    Daemon, reserved_port, run_openssl, start_caddy, start_nginx, start_openssl_server,
};
use crate::support::serving::roots_with_pem;
use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason, TlsFacts};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose, date_time_ymd,
};
use serde_json::{Value, json};
use std::net::SocketAddr;
use tempfile::TempDir;

pub(crate) const SERVER_NAME: &str = "good.test";

type Issuer = CertifiedIssuer<'static, KeyPair>;

/// A trusted root CA and an intermediate that it has signed.
struct TestPki {
    root: Issuer,
    intermediate: Issuer,
}

/// A certificate chain and its private key, in PEM format.
struct Identity {
    chain: String,
    key: String,
}

fn ca_params(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

fn leaf_params(name: &str) -> CertificateParams {
    let mut params = CertificateParams::new([name.to_owned()]).expect("a name");
    params.distinguished_name.push(DnType::CommonName, "The Beast");
    params.not_after = date_time_ymd(2090, 1, 1);
    params
}

fn generate_key() -> KeyPair {
    KeyPair::generate().expect("a key")
}

impl TestPki {
    fn new() -> Self {
        let root = Issuer::self_signed(ca_params("Zoo Root"), generate_key()).expect("a root");
        let mut params = ca_params("Zoo Intermediate");
        params.not_after = date_time_ymd(2089, 1, 1);
        let intermediate =
            Issuer::signed_by(params, generate_key(), &root).expect("an intermediate");
        Self { root, intermediate }
    }

    /// Issues a certificate from `issuer`, and appends `intermediates` to its chain.
    fn issue_with_chain(
        params: CertificateParams,
        issuer: &Issuer,
        intermediates: &[&Issuer],
    ) -> Identity {
        let key = generate_key();
        let leaf = params.signed_by(&key, issuer).expect("a certificate");
        let intermediates_pem: String = intermediates.iter().map(|issuer| issuer.pem()).collect();
        Identity { chain: leaf.pem() + &intermediates_pem, key: key.serialize_pem() }
    }

    fn issue(&self, params: CertificateParams) -> Identity {
        Self::issue_with_chain(params, &self.intermediate, &[&self.intermediate])
    }

    /// Runs a check of type `kind` (`tls` or `http`) against `addr`, trusting this PKI's root.
    async fn check(&self, kind: &str, addr: SocketAddr, overrides: Value) -> Observation {
        check(&context_with_root(self.root.pem()), kind, addr, overrides).await
    }
}

/// Returns a context that trusts the CAs in `pem` as well as the public roots.
pub(crate) fn context_with_root(pem: String) -> ProbeContext {
    let settings = ProbeSettings {
        egress: EgressPolicy { allow: vec!["127.0.0.0/8".parse().expect("a network")] },
        roots: roots_with_pem(pem.as_bytes()),
        ..ProbeSettings::default()
    };
    ProbeContext::new(settings).expect("a context")
}

pub(crate) async fn check(
    context: &ProbeContext,
    kind: &str,
    addr: SocketAddr,
    overrides: Value,
) -> Observation {
    let target = match kind {
        "http" => format!("https://{SERVER_NAME}:{}/", addr.port()),
        _ => format!("{SERVER_NAME}:{}", addr.port()),
    };
    let mut spec = json!({
        "name": "zoo", "kind": kind, "target": target, "timeout": "20s",
        "network": { "addresses": ["127.0.0.1"] },
    });
    for (key, value) in overrides.as_object().expect("an object") {
        spec[key] = value.clone();
    }
    let spec = MonitorSpec::from_json(&serde_json::to_vec(&spec).expect("JSON"));
    let id = CheckId { monitor_name: "zoo", region: "here", slot: 1, trace: None };
    probe::run(context, &spec.expect("a good monitor"), &id).await
}

pub(crate) fn reserve_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], reserved_port()))
}

/// Starts an nginx instance that serves each identity on a separate address.
fn serve_identities(identities: &[&Identity]) -> (Daemon, Vec<SocketAddr>) {
    let dir = tempfile::tempdir().expect("a folder");
    let mut servers = String::new();
    let mut addresses = Vec::new();
    for (index, identity) in identities.iter().enumerate() {
        let write_file = |name: &str, text: &str| {
            std::fs::write(dir.path().join(format!("{index}.{name}")), text).expect("a file");
        };
        write_file("pem", &identity.chain);
        write_file("key", &identity.key);
        let address = reserve_address();
        addresses.push(address);
        servers += &format!(
            "server {{ listen {address} ssl; ssl_certificate {index}.pem; ssl_certificate_key {index}.key;
                location / {{ return 200 \"well\\n\"; }} }}\n"
        );
    }
    (start_nginx(dir, &servers, &addresses), addresses)
}

pub(crate) fn tls_facts(observation: &Observation) -> &TlsFacts {
    observation.details.as_ref().and_then(|details| details.tls.as_ref()).expect("facts")
}

#[track_caller]
pub(crate) fn assert_outcome(observation: &Observation, outcome: Outcome, reason: Option<Reason>) {
    assert_eq!((observation.outcome, observation.reason), (outcome, reason), "{observation:?}");
}

/// Issues a certificate from an expired intermediate that the trusted root has signed.
fn issue_from_expired_intermediate(pki: &TestPki) -> Identity {
    let mut params = ca_params("Old Intermediate");
    params.not_after = date_time_ymd(2020, 1, 1);
    let expired_intermediate =
        Issuer::signed_by(params, generate_key(), &pki.root).expect("an intermediate");
    TestPki::issue_with_chain(
        leaf_params(SERVER_NAME),
        &expired_intermediate,
        &[&expired_intermediate],
    )
}

/// Returns each identity with its expected failure reason and a substring of the expected message.
fn certificate_cases(pki: &TestPki) -> Vec<(Identity, Option<Reason>, &'static str)> {
    let untrusted_root =
        Issuer::self_signed(ca_params("Stranger"), generate_key()).expect("a root");
    let untrusted_intermediate =
        Issuer::signed_by(ca_params("Her Intermediate"), generate_key(), &untrusted_root)
            .expect("an authority");
    let mut expired_params = leaf_params(SERVER_NAME);
    expired_params.not_after = date_time_ymd(2020, 1, 1);
    let mut not_yet_valid_params = leaf_params(SERVER_NAME);
    not_yet_valid_params.not_before = date_time_ymd(2085, 1, 1);
    let self_signed_key = generate_key();
    let self_signed_cert =
        leaf_params(SERVER_NAME).self_signed(&self_signed_key).expect("a certificate");

    vec![
        (pki.issue(leaf_params(SERVER_NAME)), None, ""),
        (pki.issue(expired_params), Some(Reason::TlsExpired), "has expired"),
        (pki.issue(not_yet_valid_params), Some(Reason::TlsNotYetValid), "is not valid yet"),
        (pki.issue(leaf_params("other.test")), Some(Reason::TlsWrongHost), "other.test"),
        (
            Identity { chain: self_signed_cert.pem(), key: self_signed_key.serialize_pem() },
            Some(Reason::TlsSelfSigned),
            "is self-signed",
        ),
        (
            TestPki::issue_with_chain(
                leaf_params(SERVER_NAME),
                &untrusted_root,
                &[&untrusted_root],
            ),
            Some(Reason::TlsUnknownIssuer),
            "\"Stranger\"",
        ),
        (
            TestPki::issue_with_chain(leaf_params(SERVER_NAME), &pki.intermediate, &[]),
            Some(Reason::TlsIncompleteChain),
            "\"Zoo Intermediate\"",
        ),
        // The chain is complete (servers don't send the root), but leads to an untrusted root.
        (
            TestPki::issue_with_chain(
                leaf_params(SERVER_NAME),
                &untrusted_intermediate,
                &[&untrusted_intermediate],
            ),
            Some(Reason::TlsUnknownIssuer),
            "\"Stranger\", an untrusted CA",
        ),
        (
            TestPki::issue_with_chain(leaf_params(SERVER_NAME), &untrusted_intermediate, &[]),
            Some(Reason::TlsIncompleteChain),
            "\"Her Intermediate\", which is missing from the server's chain",
        ),
        (
            issue_from_expired_intermediate(pki),
            Some(Reason::TlsExpired),
            "\"Old Intermediate\", which has expired",
        ),
    ]
}

#[tokio::test]
async fn invalid_certificates_report_specific_reasons() {
    let pki = TestPki::new();
    let cases = certificate_cases(&pki);

    let identities: Vec<&Identity> = cases.iter().map(|(identity, ..)| identity).collect();
    let (_nginx, addresses) = serve_identities(&identities);
    for ((_, reason, expected), addr) in cases.iter().zip(addresses) {
        for kind in ["tls", "http"] {
            let observation = pki.check(kind, addr, json!({})).await;
            let outcome = if reason.is_some() { Outcome::Fail } else { Outcome::Ok };
            assert_outcome(&observation, outcome, *reason);
            assert!(observation.message.contains(expected), "{observation:?}");
            assert_eq!(tls_facts(&observation).subject, "The Beast");

            // With verification disabled, the check succeeds and reports the same certificate.
            let section = if kind == "tls" { "tls" } else { "http" };
            let unverified_result =
                pki.check(kind, addr, json!({ section: { "verify": false } })).await;
            assert_outcome(&unverified_result, Outcome::Ok, None);
            assert_eq!(
                tls_facts(&unverified_result).fingerprint,
                tls_facts(&observation).fingerprint
            );
        }
    }
}

#[tokio::test]
async fn valid_chain_reports_details_and_honours_tls_options() {
    let pki = TestPki::new();
    let (_nginx, addrs) = serve_identities(&[&pki.issue(leaf_params(SERVER_NAME))]);
    for kind in ["tls", "http"] {
        let observation = pki.check(kind, addrs[0], json!({})).await;
        assert_outcome(&observation, Outcome::Ok, None);
        let facts = tls_facts(&observation).clone();
        assert_eq!((facts.version.as_str(), facts.issuer.as_str()), ("1.3", "Zoo Intermediate"));
        assert!(facts.cipher.starts_with("TLS_"), "{facts:?}");
        // The leaf expires in 2090 and the intermediate in 2089.
        assert_eq!((facts.leaf_expires_s, facts.chain_expires_s), (3_786_912_000, 3_755_376_000));
        assert_eq!(observation.certificate_expires_s, Some(facts.leaf_expires_s));

        let with_pin = |pin: &str| json!({ "tls": { "pins": [pin] } });
        let observation = pki.check(kind, addrs[0], with_pin(&facts.fingerprint)).await;
        assert_outcome(&observation, Outcome::Ok, None);
        let observation = pki.check(kind, addrs[0], with_pin(&"0".repeat(64))).await;
        assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsPin));
    }

    let with_alpn = |protocol: &str| json!({ "tls": { "alpn": [protocol] } });
    assert_outcome(&pki.check("tls", addrs[0], with_alpn("http/1.1")).await, Outcome::Ok, None);
    let observation = pki.check("tls", addrs[0], with_alpn("imap")).await;
    assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsHandshake));
    let require_tls13 = json!({ "tls": { "min_version": "1.3" } });
    assert_outcome(&pki.check("tls", addrs[0], require_tls13).await, Outcome::Ok, None);
}

/// Uses OpenSSL to issue a certificate from the root of `pki`. Returns the directory containing
/// `cert.pem` and `key.pem`.
fn issue_with_openssl(pki: &TestPki, key_args: &str, digest: &str) -> TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    let write = |name: &str, text: &str| {
        std::fs::write(dir.path().join(name), text).expect("a file");
    };
    write("ca.pem", &pki.root.pem());
    write("ca.key", &pki.root.key().serialize_pem());
    write("names", &format!("subjectAltName=DNS:{SERVER_NAME}\n"));

    let request =
        format!("req -new {key_args} -nodes -subj /CN=Beast -keyout key.pem -out request");
    run_openssl(dir.path(), &request);
    let sign_command = format!(
        "x509 -req -in request -CA ca.pem -CAkey ca.key -set_serial 7 -days 30 {digest} \
         -extfile names -out cert.pem"
    );
    run_openssl(dir.path(), &sign_command);
    dir
}

#[tokio::test]
async fn weak_keys_signatures_and_tls_versions_are_rejected() {
    let pki = TestPki::new();
    const EC: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";
    const RSA: &str = "-newkey rsa:2048";
    let all_ciphers = ["-cipher", "ALL:@SECLEVEL=0"];
    let old_version_message = "does not support an accepted TLS version";
    let cases: [(&str, &str, &[&str], &str); 7] = [
        (EC, "-sha256", &all_ciphers, ""),
        (RSA, "-sha256", &["-tls1_2"], ""),
        (EC, "-sha1", &all_ciphers, "is signed with SHA-1"),
        ("-newkey rsa:1024", "-sha256", &all_ciphers, "of only 1024 bits"),
        (EC, "-sha256", &["-tls1_1", "-cipher", "ALL:@SECLEVEL=0"], old_version_message),
        (EC, "-sha256", &["-tls1", "-cipher", "ALL:@SECLEVEL=0"], old_version_message),
        // Browsers don't have this cipher suite either.
        (RSA, "-sha256", &["-tls1_2", "-cipher", "ECDHE-RSA-AES128-SHA256"], "no TLS cipher"),
    ];

    for (key, digest, options, expected) in cases {
        let addr = reserve_address();
        let _server = start_openssl_server(issue_with_openssl(&pki, key, digest), addr, options);
        for kind in ["tls", "http"] {
            let observation = pki.check(kind, addr, json!({})).await;
            match expected {
                "" => assert_outcome(&observation, Outcome::Ok, None),
                _ => assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsWeak)),
            }
            assert!(observation.message.contains(expected), "{options:?} {observation:?}");
        }
    }
}

const P521: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-521";

#[tokio::test]
async fn p521_server_key_is_accepted() {
    let pki = TestPki::new();
    // In TLS 1.2, the server also requires its curve to be among the client's supported groups.
    for options in [&[][..], &["-tls1_3"], &["-tls1_2"]] {
        let addr = reserve_address();
        let _server =
            start_openssl_server(issue_with_openssl(&pki, P521, "-sha256"), addr, options);
        for kind in ["tls", "http"] {
            let observation = pki.check(kind, addr, json!({})).await;
            assert_outcome(&observation, Outcome::Ok, None);
            assert_eq!(tls_facts(&observation).subject, "Beast");
        }
    }
}

#[tokio::test]
async fn secp521r1_only_server_is_supported() {
    let pki = TestPki::new();
    for key in ["-newkey ec -pkeyopt ec_paramgen_curve:P-256", "-newkey rsa:2048"] {
        for version in ["-tls1_2", "-tls1_3"] {
            let addr = reserve_address();
            let options = [version, "-groups", "P-521"];
            let _server =
                start_openssl_server(issue_with_openssl(&pki, key, "-sha256"), addr, &options);
            for kind in ["tls", "http"] {
                let observation = pki.check(kind, addr, json!({})).await;
                assert_outcome(&observation, Outcome::Ok, None);
                assert!(
                    options[0].ends_with(&tls_facts(&observation).version.replace('.', "_")),
                    "{observation:?}"
                );
            }
        }
    }
}

#[tokio::test]
async fn rsa_pss_server_key_error_explains_lack_of_support() {
    let pki = TestPki::new();
    let key = "-newkey rsa-pss -pkeyopt rsa_keygen_bits:2048";
    for version in ["-tls1_2", "-tls1_3"] {
        let addr = reserve_address();
        let _server =
            start_openssl_server(issue_with_openssl(&pki, key, "-sha256"), addr, &[version]);
        let observation = pki.check("tls", addr, json!({})).await;
        assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsWeak));
        assert!(observation.message.contains("unsupported algorithms (RSA-PSS"), "{observation:?}");
    }
}

/// Uses OpenSSL to create a CA with `key_args` and issue a certificate from it. Returns the
/// directory and the CA's certificate.
fn issue_with_new_ca(key_args: &str, digest: &str) -> (TempDir, String) {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path();
    std::fs::write(path.join("names"), format!("subjectAltName=DNS:{SERVER_NAME}\n"))
        .expect("a file");
    run_openssl(
        path,
        &format!(
            "req -x509 {key_args} -nodes -subj /CN=House -days 30 {digest} -keyout ca.key -out ca.pem"
        ),
    );

    let leaf_key_args = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";
    run_openssl(
        path,
        &format!("req -new {leaf_key_args} -nodes -subj /CN=Beast -keyout key.pem -out request"),
    );
    run_openssl(
        path,
        &format!(
            "x509 -req -in request -CA ca.pem -CAkey ca.key -set_serial 7 -days 30 {digest} \
             -extfile names -out cert.pem"
        ),
    );
    let ca_pem = std::fs::read_to_string(path.join("ca.pem")).expect("a certificate");
    (dir, ca_pem)
}

#[tokio::test]
async fn private_ca_with_p521_key_is_accepted() {
    for digest in ["-sha256", "-sha384", "-sha512"] {
        let (dir, ca_pem) = issue_with_new_ca(P521, digest);
        let addr = reserve_address();
        let _server = start_openssl_server(dir, addr, &[]);
        assert_outcome(
            &check(&context_with_root(ca_pem.clone()), "http", addr, json!({})).await,
            Outcome::Ok,
            None,
        );

        // The CA also works when it is configured on the monitor.
        let custom_ca_options = json!({ "tls": { "ca": ca_pem } });
        assert_outcome(
            &check(&context_with_root(TestPki::new().root.pem()), "tls", addr, custom_ca_options)
                .await,
            Outcome::Ok,
            None,
        );

        // A different CA with the same name must not validate the certificate.
        let (_, same_name_ca) = issue_with_new_ca(P521, digest);
        let observation = check(&context_with_root(same_name_ca), "tls", addr, json!({})).await;
        assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsUnknownIssuer));
    }
}

#[tokio::test]
async fn private_ca_with_unknown_algorithm_is_reported_as_unsupported() {
    let (dir, ca_pem) =
        issue_with_new_ca("-newkey ec -pkeyopt ec_paramgen_curve:brainpoolP256r1", "-sha256");
    let addr = reserve_address();
    let _server = start_openssl_server(dir, addr, &[]);

    // The agent can't verify Brainpool signatures, which isn't a failure of the server.
    let observation = check(&context_with_root(ca_pem), "tls", addr, json!({})).await;
    assert_outcome(&observation, Outcome::Unsupported, Some(Reason::UnsupportedKind));

    // If the CA isn't trusted either, the check fails.
    let observation =
        check(&context_with_root(TestPki::new().root.pem()), "tls", addr, json!({})).await;
    assert_eq!(observation.outcome, Outcome::Fail, "{observation:?}");
}

#[tokio::test]
async fn mtls_succeeds_only_with_trusted_client_certificate() {
    let pki = TestPki::new();
    let untrusted_root =
        Issuer::self_signed(ca_params("Stranger"), generate_key()).expect("a root");
    for version in ["-tls1_2", "-tls1_3"] {
        let addr = reserve_address();
        let dir =
            issue_with_openssl(&pki, "-newkey ec -pkeyopt ec_paramgen_curve:P-256", "-sha256");
        let options = [version, "-Verify", "2", "-CAfile", "ca.pem", "-verify_return_error"];
        let _server = start_openssl_server(dir, addr, &options);
        for (issuer, should_succeed) in
            [(Some(&pki.root), true), (Some(&untrusted_root), false), (None, false)]
        {
            for kind in ["tls", "http"] {
                let mut overrides = json!({});
                if let Some(issuer) = issuer {
                    let identity =
                        TestPki::issue_with_chain(leaf_params("client.test"), issuer, &[]);
                    overrides["tls"] =
                        json!({ "certificate": identity.chain, "key": identity.key });
                }
                let observation = pki.check(kind, addr, overrides).await;
                let reason = Reason::TlsClientCertificate;
                if should_succeed {
                    assert_outcome(&observation, Outcome::Ok, None)
                } else {
                    assert_outcome(&observation, Outcome::Fail, Some(reason))
                }
            }
        }
    }
}

#[tokio::test]
async fn mtls_results_match_across_http_versions() {
    let pki = TestPki::new();
    let untrusted_root =
        Issuer::self_signed(ca_params("Stranger"), generate_key()).expect("a root");
    let dir = issue_with_openssl(&pki, "-newkey ec -pkeyopt ec_paramgen_curve:P-256", "-sha256");
    let addr = reserve_address();
    let site = format!(
        "https://:{} {{
            bind 127.0.0.1
            tls cert.pem key.pem {{
                client_auth {{
                    mode require_and_verify
                    trusted_ca_cert_file ca.pem
                }}
            }}
            respond \"welcome\" 200
        }}",
        addr.port()
    );
    let _caddy = start_caddy(dir, &site, &[addr]);

    for version in ["1.1", "2", "3"] {
        for (issuer, should_succeed) in
            [(Some(&pki.root), true), (Some(&untrusted_root), false), (None, false)]
        {
            // With client certificates over QUIC, Caddy 2.6 wrongly detects a host mismatch and
            // returns 421. That still shows that the certificate was accepted.
            let expect = json!({ "status": ["200", "421"] });
            let mut overrides = json!({ "http": { "version": version }, "expect": expect });
            if let Some(issuer) = issuer {
                let mut params = leaf_params("client.test");
                params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
                let identity = TestPki::issue_with_chain(params, issuer, &[]);
                overrides["tls"] = json!({ "certificate": identity.chain, "key": identity.key });
            }
            let observation = pki.check("http", addr, overrides).await;
            if should_succeed {
                assert_outcome(&observation, Outcome::Ok, None)
            } else {
                assert_outcome(&observation, Outcome::Fail, Some(Reason::TlsClientCertificate))
            }
            assert_eq!(tls_facts(&observation).subject, "Beast", "{version}");
        }
    }
}
