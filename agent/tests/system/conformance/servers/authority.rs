//! A certificate authority for one test.

use hyperverge_trust::Roots;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, KeyUsagePurpose,
};
use std::path::Path;

/// A test CA whose root certificate can be added to a probe's trust store.
pub(crate) struct TestCa {
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl TestCa {
    /// Generates a new root CA.
    pub(crate) fn new() -> Self {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
        // Set a distinct name, because a leaf with the same default name as its issuer would look
        // self-signed.
        params.distinguished_name.push(DnType::CommonName, "Test Authority");
        let key = KeyPair::generate().expect("a key");
        Self { issuer: CertifiedIssuer::self_signed(params, key).expect("a root") }
    }

    /// Returns the root certificate in PEM format.
    pub(crate) fn pem(&self) -> String {
        self.issuer.pem()
    }

    /// Writes `cert.pem` and `key.pem` for `names` into `dir`.
    pub(crate) fn write_certificate(&self, dir: &Path, names: &[&str]) {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        let params = CertificateParams::new(names).expect("names");
        let key = KeyPair::generate().expect("a key");
        let leaf = params.signed_by(&key, &self.issuer).expect("a leaf");
        std::fs::write(dir.join("cert.pem"), leaf.pem()).expect("cert.pem");
        std::fs::write(dir.join("key.pem"), key.serialize_pem()).expect("key.pem");
    }
}

/// Returns the public root CAs plus the certificates in `pem`.
pub(crate) fn roots_with_pem(pem: &[u8]) -> Roots {
    Roots::default().with_pem(pem).expect("certificates")
}
