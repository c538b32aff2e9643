//! The built-in root CAs, plus any that the host adds.

use crate::ca_file::{self, CaFileError, PemError};
use rustls::RootCertStore;
use rustls_native_certs::CertificateResult;
use rustls_pki_types::{CertificateDer, TrustAnchor};

/// Trusted certificate authorities.
#[derive(Debug, Clone)]
pub struct Roots {
    store: RootCertStore,
    added: Vec<CertificateDer<'static>>,
}

impl Default for Roots {
    /// Returns the built-in roots, which are the CAs that Mozilla trusts.
    fn default() -> Self {
        Self { store: webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect(), added: Vec::new() }
    }
}

impl Roots {
    /// Adds the certificates from the `[tls] ca_file` at `path`. Does nothing if `path` is empty.
    ///
    /// # Errors
    ///
    /// Returns an error if the file can't be read or doesn't consist of valid certificates.
    pub fn with_file(self, path: &str) -> Result<Self, CaFileError> {
        if path.is_empty() {
            return Ok(self);
        }
        let pem = ca_file::read(path)?;
        self.with_pem(&pem).map_err(|source| CaFileError::Content { path: path.to_owned(), source })
    }

    /// Adds the certificates in `pem`.
    ///
    /// # Errors
    ///
    /// Returns an error if any certificate is invalid, or if there are none or too many.
    pub fn with_pem(mut self, pem: &[u8]) -> Result<Self, PemError> {
        let certificates = ca_file::certificates(pem).ok_or(PemError::Count)?;
        for (index, certificate) in certificates.into_iter().enumerate() {
            let number = index + 1;
            self.add(certificate).map_err(|source| PemError::Authority { number, source })?;
        }
        Ok(self)
    }

    /// Adds the host's trust store, which `SSL_CERT_FILE` and `SSL_CERT_DIR` can override. Invalid
    /// certificates are skipped, and their count is logged.
    pub fn with_host_store(self) -> Self {
        self.with_found(rustls_native_certs::load_native_certs())
    }

    fn with_found(mut self, found: CertificateResult) -> Self {
        let before = self.added.len();
        let mut problems: Vec<String> = found.errors.iter().map(ToString::to_string).collect();
        for certificate in found.certs {
            problems.extend(self.add(certificate).err().map(|error| error.to_string()));
        }

        if let Some(first) = problems.first() {
            let left_out = problems.len();
            tracing::warn!(
                left_out,
                first,
                "certificates of the host's trust store cannot be read"
            );
        }

        let added = self.added.len() - before;
        tracing::info!(added, "the host's trust store is in use");
        self
    }

    /// Returns the store of all trusted roots.
    pub fn store(&self) -> &RootCertStore {
        &self.store
    }

    /// Returns the trusted certificates that aren't in the built-in list.
    pub fn added(&self) -> &[CertificateDer<'static>] {
        &self.added
    }

    /// Adds a CA unless it is already trusted, because duplicates slow down verification.
    fn add(&mut self, certificate: CertificateDer<'static>) -> Result<(), rustls::Error> {
        self.store.add(certificate.clone())?;
        let roots = &mut self.store.roots;
        let is_known = roots.split_last().is_some_and(|(new, known)| {
            let identity = |root: &TrustAnchor<'static>| {
                (root.subject.clone(), root.subject_public_key_info.clone())
            };
            known.iter().any(|root| identity(root) == identity(new))
        });
        if is_known {
            roots.pop();
        } else {
            self.added.push(certificate);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
    use rustls_native_certs::load_certs_from_paths;
    use std::path::Path;

    fn authority() -> String {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        params.self_signed(&key).expect("a certificate").pem()
    }

    fn message(error: &dyn std::error::Error) -> String {
        let cause = error.source().map(ToString::to_string).unwrap_or_default();
        format!("{error}: {cause}")
    }

    #[test]
    fn each_authority_is_added_once() {
        let (first, second) = (authority(), authority());
        let built_in = Roots::default().store().len();
        let both = Roots::default().with_pem((first.clone() + &second).as_bytes()).expect("two");
        let again = both.with_pem(first.as_bytes()).expect("one of them");
        assert_eq!((again.added().len(), again.store().len()), (2, built_in + 2));
    }

    #[test]
    fn an_unusable_file_is_named_with_its_problem() {
        let folder = tempfile::tempdir().expect("a folder");
        let broken = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let half = authority() + broken;
        for (name, content, problem) in [
            ("missing.pem", None, "No such file"),
            ("empty.pem", Some(""), "must hold 1 to 1024 certificates"),
            ("text.pem", Some("no certificate"), "must hold 1 to 1024 certificates"),
            ("half.pem", Some(half.as_str()), "certificate 2 cannot be an authority"),
        ] {
            let path = folder.path().join(name).display().to_string();
            if let Some(content) = content {
                std::fs::write(&path, content).expect("written");
            }
            let error = Roots::default().with_file(&path).expect_err(name);
            let text = message(&error);
            assert!(text.contains(&path) && text.contains(problem), "{text}");
        }

        let folder = folder.path().display().to_string();
        let text = message(&Roots::default().with_file(&folder).expect_err("a folder"));
        assert!(text.contains("directory"), "{text}");
        assert!(Roots::default().with_file("").expect("none").added().is_empty());
    }

    #[test]
    fn a_host_store_may_be_missing_or_partly_broken() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = |name: &str, content: String| {
            let path = folder.path().join(name);
            std::fs::write(&path, content).expect("written");
            path
        };
        let added = |file: Option<&Path>, folder: Option<&Path>| {
            Roots::default().with_found(load_certs_from_paths(file, folder)).added().len()
        };

        assert_eq!(added(None, None), 0);
        assert_eq!(added(Some(&folder.path().join("missing.pem")), None), 0);
        let broken = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let half = file("half.pem", broken.to_owned() + &authority());
        assert_eq!(added(Some(&half), None), 1);
        file("another.pem", authority());
        file("README", "no certificate".to_owned());
        assert_eq!(added(None, Some(folder.path())), 2);
    }
}
