//! Extracts the certificate and handshake details that are reported in an observation.

use super::certificate;
use super::rejection::Chain;
use crate::probe::limits;
use hyperverge_protocol::outcome::{Observation, TlsFacts};
use rustls::{ClientConnection, ProtocolVersion};
use rustls_pki_types::CertificateDer;
use sha2::{Digest, Sha256};
use x509_parser::certificate::X509Certificate;

/// Details of the certificate chain presented by a server.
#[derive(Debug, Clone)]
pub(super) struct ChainInfo {
    /// Certificate details for the unverified chain, which is built by following issuer names from
    /// the leaf.
    facts: TlsFacts,
    /// The expiry of each non-leaf certificate in the order sent, or `None` if it couldn't be
    /// parsed.
    intermediates: Box<[Option<Expiry>]>,
}

#[derive(Debug, Clone)]
struct Expiry {
    expires_secs: i64,
    subject: String,
}

impl Expiry {
    fn from_certificate(certificate: &X509Certificate<'_>) -> Self {
        let expires_secs = certificate::expiry_secs(certificate);
        Self { expires_secs, subject: certificate::subject(certificate) }
    }
}

impl ChainInfo {
    /// Parses a certificate chain. Returns `None` if the leaf is malformed.
    pub(super) fn parse(
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> Option<Self> {
        // `Chain::parse` skips certificates that aren't direct or indirect issuers of the leaf.
        let chain = Chain::parse(leaf, intermediates);
        let parsed_leaf = chain.leaf()?;
        let mut facts = TlsFacts {
            version: String::new(),
            cipher: String::new(),
            fingerprint: hex::encode(Sha256::digest(leaf)),
            leaf_expires_s: certificate::expiry_secs(parsed_leaf),
            lifetime_s: certificate::lifetime_secs(parsed_leaf),
            chain_expires_s: 0,
            chain_subject: String::new(),
            subject: certificate::subject(parsed_leaf),
            issuer: certificate::format_name(parsed_leaf.issuer()),
        };
        set_chain_expiry(
            &mut facts,
            chain.first_to_expire().map(Expiry::from_certificate).as_ref(),
        );

        let certificates = intermediates.iter().take(limits::MAX_CHAIN_CERTIFICATES);
        let expiries =
            certificates.map(|der| certificate::parse(der).as_ref().map(Expiry::from_certificate));
        Some(Self { facts, intermediates: expiries.collect() })
    }

    /// Returns the details of the leaf and the intermediates on the verified `path` to a trusted
    /// CA. Other certificates, such as an outdated copy of the root, are ignored.
    ///
    /// If `path` is `None`, nothing was verified, so all certificates reachable from the leaf are
    /// included.
    pub(super) fn facts(&self, path: Option<&[usize]>) -> TlsFacts {
        let mut facts = self.facts.clone();
        if let Some(path) = path {
            let expiries = path.iter().filter_map(|index| self.intermediates.get(*index)?.as_ref());
            set_chain_expiry(&mut facts, expiries.min_by_key(|expiry| expiry.expires_secs));
        }
        facts
    }
}

/// Sets the chain's expiry to the earlier of the leaf's expiry and `issuer_expiry`, the first
/// expiry among its issuers.
fn set_chain_expiry(facts: &mut TlsFacts, issuer_expiry: Option<&Expiry>) {
    match issuer_expiry.filter(|expiry| expiry.expires_secs < facts.leaf_expires_s) {
        Some(expiry) => {
            facts.chain_expires_s = expiry.expires_secs;
            facts.chain_subject.clone_from(&expiry.subject);
        }
        None => {
            facts.chain_expires_s = facts.leaf_expires_s;
            facts.chain_subject.clear();
        }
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

/// Stores `facts` in the observation. If a check makes several handshakes, the earliest leaf and
/// chain expiries are kept.
pub fn record_facts(observation: &mut Observation, facts: TlsFacts) {
    let earliest_expiry = observation
        .certificate_expires_s
        .map_or(facts.leaf_expires_s, |previous| previous.min(facts.leaf_expires_s));
    observation.certificate_expires_s = Some(earliest_expiry);

    let stored_facts = &mut observation.details_mut().tls;
    let expiry_key = |facts: &TlsFacts| (facts.chain_expires_s, facts.leaf_expires_s);
    if stored_facts.as_ref().is_none_or(|previous| expiry_key(&facts) < expiry_key(previous)) {
        *stored_facts = Some(facts);
    }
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
            ChainInfo::parse(leaf.der(), &intermediates)
                .expect("certificates")
                .facts(None)
                .chain_expires_s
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
    }

    #[test]
    fn multiple_handshakes_report_earliest_certificate_expiry() {
        let facts_with_expiry = |leaf, chain| TlsFacts {
            leaf_expires_s: leaf,
            chain_expires_s: chain,
            ..TlsFacts::default()
        };
        let mut observation = Observation::new(Outcome::Ok, None, "");
        for (facts, leaf, chain) in [
            (facts_with_expiry(500, 400), 500, 400),
            (facts_with_expiry(450, 450), 450, 400),
            (facts_with_expiry(900, 300), 450, 300),
            (facts_with_expiry(950, 950), 450, 300),
        ] {
            record_facts(&mut observation, facts);
            assert_eq!(observation.certificate_expires_s, Some(leaf));
            assert_eq!(
                observation.details_mut().tls.as_ref().map(|tls| tls.chain_expires_s),
                Some(chain)
            );
        }
    }
}
