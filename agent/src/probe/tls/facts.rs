//! Extracts the certificate and handshake details that are reported in an observation.

use super::cache::{self, DigestCache};
use super::certificate;
use super::rejection::Chain;
use crate::probe::limits;
use hyperverge_protocol::outcome::{Observation, TlsFacts};
use ring::digest::{SHA256, digest};
use rustls::{ClientConnection, ProtocolVersion};
use rustls_pki_types::CertificateDer;
use std::iter;
use x509_parser::certificate::X509Certificate;

/// Returns the details of the leaf and the intermediates on the verified `path` to a trusted CA, or
/// `None` if the leaf is malformed. Other certificates, such as an outdated copy of the root, are
/// ignored.
///
/// If `path` is `None`, nothing was verified, so all certificates reachable from the leaf are
/// included.
pub(super) fn chain_facts(
    leaf: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
    path: Option<&[usize]>,
) -> Option<TlsFacts> {
    // Servers send the same certificates in every handshake, so they are only parsed once.
    static CHAINS: DigestCache<ChainInfo> = DigestCache::new(limits::MAX_CACHED_CHAINS);

    let fingerprint = digest(&SHA256, leaf);
    let inputs = iter::once(fingerprint.as_ref()).chain(intermediates.iter().map(AsRef::as_ref));
    let info =
        CHAINS.get_or_compute(cache::digest(inputs), || ChainInfo::parse(leaf, intermediates))?;

    let is_on_path = |expiry: &&EarlyExpiry| match path {
        Some(path) => expiry.index.is_some_and(|index| path.contains(&index)),
        None => expiry.index.is_none(),
    };
    let expiries = info.early_expiries.iter().filter(is_on_path);
    let first_expiry = expiries.min_by_key(|expiry| expiry.expires_secs);
    Some(TlsFacts {
        fingerprint: hex::encode(fingerprint),
        leaf_expires_s: info.leaf_expires_secs,
        lifetime_s: info.lifetime_secs,
        chain_expires_s: first_expiry.map_or(info.leaf_expires_secs, |expiry| expiry.expires_secs),
        chain_subject: first_expiry.map(|expiry| expiry.subject.clone()).unwrap_or_default(),
        subject: info.subject.into(),
        issuer: info.issuer.into(),
        ..TlsFacts::default()
    })
}

/// Details of the certificate chain presented by a server. One is cached for each host.
#[derive(Debug, Clone)]
struct ChainInfo {
    leaf_expires_secs: i64,
    lifetime_secs: i64,
    subject: Box<str>,
    issuer: Box<str>,
    /// Usually empty.
    early_expiries: Box<[EarlyExpiry]>,
}

/// A CA certificate that expires before the leaf.
#[derive(Debug, Clone)]
struct EarlyExpiry {
    /// Its position among the intermediates. `None` stands for the first certificate to expire in
    /// the unverified chain, which is built by following issuer names from the leaf.
    index: Option<usize>,
    expires_secs: i64,
    subject: String,
}

impl ChainInfo {
    fn parse(leaf: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> Option<Self> {
        let chain = Chain::parse(leaf, intermediates);
        let parsed_leaf = chain.leaf()?;
        let leaf_expires_secs = certificate::expiry_secs(parsed_leaf);
        let early_expiry = |index, certificate: &X509Certificate<'_>| {
            let expires_secs = certificate::expiry_secs(certificate);
            (expires_secs < leaf_expires_secs).then(|| EarlyExpiry {
                index,
                expires_secs,
                subject: certificate::subject(certificate),
            })
        };

        let unverified = chain.first_to_expire().and_then(|first| early_expiry(None, first));
        let sent =
            intermediates.iter().take(limits::MAX_CHAIN_CERTIFICATES).map(certificate::parse);
        let sent = Vec::from_iter(sent);
        // Clients can use any copy of a CA's certificate, so only the last to expire matters.
        let sent_expiries = sent.iter().enumerate().filter_map(|(index, certificate)| {
            let certificate = certificate.as_ref()?;
            let copies = sent.iter().flatten().filter(|other| {
                (other.subject(), other.issuer(), other.public_key())
                    == (certificate.subject(), certificate.issuer(), certificate.public_key())
            });
            early_expiry(Some(index), copies.max_by_key(|copy| certificate::expiry_secs(copy))?)
        });
        Some(Self {
            leaf_expires_secs,
            lifetime_secs: certificate::lifetime_secs(parsed_leaf),
            subject: certificate::subject(parsed_leaf).into(),
            issuer: certificate::format_name(parsed_leaf.issuer()).into(),
            early_expiries: sent_expiries.chain(unverified).collect(),
        })
    }
}

/// Records the negotiated TLS version and cipher suite.
pub(super) fn record_version_and_cipher(facts: &mut TlsFacts, connection: &ClientConnection) {
    facts.version = match connection.protocol_version() {
        Some(ProtocolVersion::TLSv1_2) => "1.2".to_owned(),
        Some(ProtocolVersion::TLSv1_3) => "1.3".to_owned(),
        _ => String::new(),
    };
    let cipher = connection.negotiated_cipher_suite().and_then(|suite| suite.suite().as_str());
    facts.cipher = cipher.map(iana_cipher_name).unwrap_or_default();
}

/// Returns a cipher suite's IANA name, replacing rustls's `TLS13_` prefix with `TLS_`.
fn iana_cipher_name(name: &str) -> String {
    match name.strip_prefix("TLS13_") {
        Some(rest) => format!("TLS_{rest}"),
        None => name.to_owned(),
    }
}

/// Stores the certificate that `host` presented. If a check makes several handshakes, the details
/// of the chain that expires first are kept, and only the expiry time of the other hosts.
pub fn record_facts(observation: &mut Observation, host: &str, mut facts: TlsFacts) {
    host.trim_end_matches(":443").clone_into(&mut facts.host);
    let expiries = facts.other_hosts.values().copied().chain(observation.certificate_expires_s);
    observation.certificate_expires_s = Some(expiries.fold(facts.leaf_expires_s, i64::min));

    if let Some(mut other) = observation.details_mut().tls.take() {
        let expiry_key = |facts: &TlsFacts| (facts.chain_expires_s, facts.leaf_expires_s);
        if expiry_key(&other) <= expiry_key(&facts) {
            std::mem::swap(&mut other, &mut facts);
        }
        facts.other_hosts.append(&mut other.other_hosts);
        facts.other_hosts.insert(other.host, other.leaf_expires_s);
        facts.other_hosts.remove(&facts.host);
    }
    observation.details_mut().tls = Some(facts);
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::Outcome;
    use rcgen::{
        BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa,
        KeyPair, date_time_ymd,
    };

    #[test]
    fn cipher_names_match_iana_registry() {
        assert_eq!(iana_cipher_name("TLS13_AES_128_GCM_SHA256"), "TLS_AES_128_GCM_SHA256");
        let tls12_cipher = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
        assert_eq!(iana_cipher_name(tls12_cipher), tls12_cipher);
    }

    #[test]
    fn chain_expiry_ignores_unrelated_certificates() {
        let new_ca = |name: &str, year| {
            let mut params = CertificateParams::new(Vec::new()).expect("no names");
            params.distinguished_name = DistinguishedName::new();
            params.distinguished_name.push(DnType::CommonName, name);
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.not_after = date_time_ymd(year, 1, 1);
            CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key"))
                .expect("an authority")
        };
        let valid_ca = new_ca("Good", 2040);
        let expired_ca = new_ca("Good", 2020);
        let unrelated_ca = new_ca("Stray", 2020);
        let key = KeyPair::generate().expect("a key");
        let mut params = CertificateParams::new(vec!["a.test".to_owned()]).expect("a name");
        params.not_after = date_time_ymd(2050, 1, 1);
        let leaf = params.signed_by(&key, &valid_ca).expect("a certificate");
        let chain_expiry = |intermediates: &[&CertificateDer<'static>]| {
            let intermediates: Vec<_> = intermediates.iter().map(|der| (*der).clone()).collect();
            chain_facts(leaf.der(), &intermediates, None).expect("certificates").chain_expires_s
        };

        let valid_der = valid_ca.der();
        let expired_der = expired_ca.der();
        let unrelated_der = unrelated_ca.der();
        let start_of_2020 = 1_577_836_800;
        let start_of_2040 = 2_208_988_800;
        let start_of_2050 = 2_524_608_000;
        assert_eq!(chain_expiry(&[]), start_of_2050);
        assert_eq!(chain_expiry(&[unrelated_der]), start_of_2050);
        assert_eq!(chain_expiry(&[unrelated_der, valid_der]), start_of_2040);
        assert_eq!(chain_expiry(&[expired_der, valid_der, unrelated_der]), start_of_2040);
        assert_eq!(chain_expiry(&[expired_der]), start_of_2020);

        // The same cached chain gives different results for each verified path.
        let intermediates = [expired_der.clone(), valid_der.clone()];
        for (path, expected) in
            [(&[][..], start_of_2050), (&[1], start_of_2040), (&[1, 0], start_of_2020)]
        {
            let facts = chain_facts(leaf.der(), &intermediates, Some(path)).expect("certificates");
            assert_eq!(facts.chain_expires_s, expected);
        }
        assert_eq!(chain_facts(&CertificateDer::from(&[0x30; 64][..]), &[], None), None);
    }

    #[test]
    fn multiple_handshakes_report_earliest_certificate_expiry() {
        let facts_with_expiry = |leaf, chain| TlsFacts {
            leaf_expires_s: leaf,
            chain_expires_s: chain,
            ..TlsFacts::default()
        };
        let mut observation = Observation::new(Outcome::Ok, None, "");
        for (host, facts, leaf, chain) in [
            ("a:443", facts_with_expiry(500, 400), 500, 400),
            ("b:8443", facts_with_expiry(450, 450), 450, 400),
            ("c:443", facts_with_expiry(900, 300), 450, 300),
            ("c", facts_with_expiry(950, 950), 450, 300),
        ] {
            record_facts(&mut observation, host, facts);
            assert_eq!(observation.certificate_expires_s, Some(leaf));
            assert_eq!(
                observation.details_mut().tls.as_ref().map(|tls| tls.chain_expires_s),
                Some(chain)
            );
        }

        let tls = observation.details_mut().tls.take().expect("facts");
        assert_eq!(tls.host, "c");
        assert_eq!(tls.other_hosts, [("a".to_owned(), 500), ("b:8443".to_owned(), 450)].into());
    }
}
