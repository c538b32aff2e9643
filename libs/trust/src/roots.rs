//! The built-in root CAs, plus any that the host adds.

use crate::ca_file::{self, CaFileError, PemError};
use rustls::RootCertStore;
use rustls_native_certs::CertificateResult;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, TrustAnchor};
use std::path::Path;

/// Trusted certificate authorities.
#[derive(Debug, Clone)]
pub struct Roots {
    store: RootCertStore,
    custom_roots: Vec<CertificateDer<'static>>,
}

impl Default for Roots {
    /// Returns the built-in roots, which are the CAs that Mozilla trusts.
    fn default() -> Self {
        Self {
            store: webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect(),
            custom_roots: Vec::new(),
        }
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
        self.with_pem(&pem)
            .map_err(|source| CaFileError::InvalidPem { path: path.to_owned(), source })
    }

    /// Adds the certificates in `pem`.
    ///
    /// # Errors
    ///
    /// Returns an error if any certificate is invalid, or if there are none or too many.
    pub fn with_pem(mut self, pem: &[u8]) -> Result<Self, PemError> {
        let certificates = ca_file::parse_certificates(pem).ok_or(PemError::InvalidCount)?;
        for (index, certificate) in certificates.into_iter().enumerate() {
            let number = index + 1;
            self.add(certificate).map_err(|source| PemError::InvalidCa { number, source })?;
        }
        Ok(self)
    }

    /// Adds the host's trust store, which `SSL_CERT_FILE` and `SSL_CERT_DIR` can override. Invalid
    /// certificates are skipped, and their count is logged.
    pub fn with_host_store(self) -> Self {
        let mut native_certs = rustls_native_certs::load_native_certs();
        if let Some(path) = std::env::var_os("SSL_CERT_FILE") {
            add_skipped_certificates(&mut native_certs, path.as_ref());
        }
        self.with_native_certs(native_certs)
    }

    fn with_native_certs(mut self, native_certs: CertificateResult) -> Self {
        let initial_count = self.custom_roots.len();
        let mut errors: Vec<String> = native_certs.errors.iter().map(ToString::to_string).collect();
        for certificate in native_certs.certs {
            errors.extend(self.add(certificate).err().map(|error| error.to_string()));
        }

        if let Some(first) = errors.first() {
            let left_out = errors.len();
            tracing::warn!(
                left_out,
                first,
                "cannot read some certificates in the system trust store"
            );
        }

        let added = self.custom_roots.len() - initial_count;
        tracing::info!(added, "loaded the system trust store");
        self
    }

    /// Returns the store of all trusted roots.
    pub fn store(&self) -> &RootCertStore {
        &self.store
    }

    /// Returns the trusted certificates that aren't in the built-in list.
    pub fn custom_roots(&self) -> &[CertificateDer<'static>] {
        &self.custom_roots
    }

    /// Adds a CA unless it is already trusted, because duplicates slow down verification. A renewed
    /// copy of a custom root is still listed in [`Self::custom_roots`], for its dates.
    fn add(&mut self, certificate: CertificateDer<'static>) -> Result<(), rustls::Error> {
        self.store.add(certificate.clone())?;
        let roots = &mut self.store.roots;
        let duplicate_index = roots.split_last().and_then(|(new_root, existing_roots)| {
            let identity = |root: &TrustAnchor<'static>| {
                (root.subject.clone(), root.subject_public_key_info.clone())
            };
            existing_roots.iter().position(|root| identity(root) == identity(new_root))
        });
        if duplicate_index.is_some() {
            roots.pop();
        }
        let is_built_in =
            duplicate_index.is_some_and(|index| index < webpki_roots::TLS_SERVER_ROOTS.len());
        if !is_built_in && !self.custom_roots.contains(&certificate) {
            self.custom_roots.push(certificate);
        }
        Ok(())
    }
}

/// Adds the certificates that the standard parser skips, for example after a byte order mark. That
/// parser has already reported any errors.
fn add_skipped_certificates(native_certs: &mut CertificateResult, path: &Path) {
    let pem = ca_file::normalise_pem(&std::fs::read(path).unwrap_or_default());
    for certificate in CertificateDer::pem_slice_iter(&pem).flatten() {
        if !native_certs.certs.contains(&certificate) {
            native_certs.certs.push(certificate);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, IsCa, KeyPair};
    use rustls_native_certs::load_certs_from_paths;

    fn generate_ca_pem() -> String {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        params.self_signed(&key).expect("a certificate").pem()
    }

    fn error_chain(error: &dyn std::error::Error) -> String {
        let cause = error.source().map(ToString::to_string).unwrap_or_default();
        format!("{error}: {cause}")
    }

    #[test]
    fn ca_file_saved_on_windows_is_read() {
        let pem = format!("\u{feff}{}", generate_ca_pem().replace('\n', "\r\n"));
        let utf16: Vec<u8> = pem.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [pem.as_bytes(), &utf16] {
            assert_eq!(Roots::default().with_pem(bytes).expect("a CA").custom_roots().len(), 1);
        }
    }

    #[test]
    fn every_ca_of_concatenated_windows_files_is_read() {
        let file = || format!("\u{feff}{}", generate_ca_pem().trim_end());
        let mut bundle = (file() + &file()).into_bytes();
        bundle.extend(file().encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(Roots::default().with_pem(&bundle).expect("CAs").custom_roots().len(), 3);
    }

    #[test]
    fn indented_and_joined_cas_are_read() {
        let file = || generate_ca_pem().trim_end().replace('\n', "\n  ");
        let bundle = format!("  {}{}", file(), file());
        assert_eq!(Roots::default().with_pem(bundle.as_bytes()).unwrap().custom_roots().len(), 2);
    }

    #[test]
    fn duplicate_ca_is_added_once() {
        let first = generate_ca_pem();
        let second = generate_ca_pem();
        let built_in_count = Roots::default().store().len();
        let roots = Roots::default().with_pem((first.clone() + &second).as_bytes()).expect("two");
        let roots_after_duplicate = roots.with_pem(first.as_bytes()).expect("one of them");
        assert_eq!(
            (roots_after_duplicate.custom_roots().len(), roots_after_duplicate.store().len()),
            (2, built_in_count + 2)
        );
    }

    #[test]
    fn invalid_ca_file_error_includes_path_and_cause() {
        let dir = tempfile::tempdir().expect("a folder");
        let invalid_pem = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let partly_valid_pem = generate_ca_pem() + invalid_pem;
        for (name, content, expected) in [
            ("missing.pem", None, "No such file"),
            ("empty.pem", Some(""), "must contain 1 to 1024 certificates"),
            ("text.pem", Some("no certificate"), "must contain 1 to 1024 certificates"),
            (
                "half.pem",
                Some(partly_valid_pem.as_str()),
                "certificate 2 is not a valid CA certificate",
            ),
        ] {
            let path = dir.path().join(name).display().to_string();
            if let Some(content) = content {
                std::fs::write(&path, content).expect("written");
            }
            let error = Roots::default().with_file(&path).expect_err(name);
            let text = error_chain(&error);
            assert!(text.contains(&path) && text.contains(expected), "{text}");
        }

        let dir_path = dir.path().display().to_string();
        let text = error_chain(&Roots::default().with_file(&dir_path).expect_err("a folder"));
        assert!(text.contains("directory"), "{text}");
        assert!(Roots::default().with_file("").expect("none").custom_roots().is_empty());
    }

    #[test]
    fn missing_or_partly_invalid_system_trust_store_is_tolerated() {
        let dir = tempfile::tempdir().expect("a folder");
        let write_file = |name: &str, content: String| {
            let path = dir.path().join(name);
            std::fs::write(&path, content).expect("written");
            path
        };
        let count_added = |file: Option<&Path>, cert_dir: Option<&Path>| {
            Roots::default()
                .with_native_certs(load_certs_from_paths(file, cert_dir))
                .custom_roots()
                .len()
        };

        assert_eq!(count_added(None, None), 0);
        assert_eq!(count_added(Some(&dir.path().join("missing.pem")), None), 0);
        let invalid_pem = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        let partly_valid_file = write_file("half.pem", invalid_pem.to_owned() + &generate_ca_pem());
        assert_eq!(count_added(Some(&partly_valid_file), None), 1);
        write_file("another.pem", generate_ca_pem());
        write_file("README", "no certificate".to_owned());
        assert_eq!(count_added(None, Some(dir.path())), 2);
    }
}
