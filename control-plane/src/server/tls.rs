//! TLS termination for deployments without a reverse proxy.
//!
//! A [`Certificate`] stores a digest of its files, so that renewals are detected and an invalid key
//! pair is reported only once.

use crate::limits::MAX_CERTIFICATE_FILE_BYTES;
use hyperverge_control_base::settings::ServerSettings;
use hyperverge_control_core::hosting::Validity;
use hyperverge_control_core::time::Timestamp;
use hyperverge_trust::Fingerprint;
use rustls::server::ResolvesServerCert;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls_pki_types::pem::Error::NoItemsFound;
use rustls_pki_types::pem::{self, PemObject};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use sha2::{Digest, Sha256};
use std::fs::File;
use std::io::Read;
use std::sync::Arc;

/// An error that occurred while loading the TLS certificate or private key.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("{key}: {path}: {source}")]
    Unreadable {
        key: &'static str,
        path: String,
        #[source]
        source: pem::Error,
    },
    #[error("{key}: {path}: no PEM-encoded {expected} found")]
    Empty { key: &'static str, path: String, expected: &'static str },
    #[error("server.tls_key does not match the certificate in server.tls_cert")]
    KeyMismatch,
    #[error("server.tls_cert and server.tls_key: {0}")]
    InvalidKeyPair(#[source] rustls::Error),
    #[error("{0}; {1}")]
    BothInvalid(Box<Self>, Box<Self>),
}

/// The certificate and private key loaded from `[server] tls_cert` and `tls_key`.
#[derive(Clone)]
pub struct Certificate {
    cert_path: String,
    key_path: String,
    digest: [u8; 32],
    key: Arc<CertifiedKey>,
    expires_at: Option<Timestamp>,
}

impl std::fmt::Debug for Certificate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Certificate").field("cert_path", &self.cert_path).finish_non_exhaustive()
    }
}

impl Certificate {
    /// Loads the configured PEM files, or returns `None` unless both are configured.
    ///
    /// # Errors
    /// Fails if a file can't be read or the key doesn't match the certificate.
    pub fn load(settings: &ServerSettings) -> Result<Option<Self>, TlsError> {
        if settings.tls_cert.is_empty() || settings.tls_key.is_empty() {
            return Ok(None);
        }
        let cert_path = settings.tls_cert.clone();
        let key_path = settings.tls_key.clone();
        let digest = hash_files(&cert_path, &key_path);
        let key = load_key_pair(&cert_path, &key_path)?;
        let expires_at = read_expiry(&cert_path);
        Ok(Some(Self { cert_path, key_path, digest, key, expires_at }))
    }

    pub fn expires_at(&self) -> Option<Timestamp> {
        self.expires_at
    }

    pub fn fingerprint(&self) -> Option<Fingerprint> {
        self.key.cert.first().map(Fingerprint::from_certificate)
    }

    /// Returns a resolver that always selects this certificate.
    pub fn resolver(&self) -> Arc<dyn ResolvesServerCert> {
        Arc::new(SingleCertAndKey::from(self.key.clone()))
    }

    /// Returns `true` if `other` was loaded from different file contents.
    pub fn differs_from(&self, other: &Self) -> bool {
        self.digest != other.digest
    }

    /// Reloads the files, or returns `None` if they haven't changed.
    ///
    /// # Errors
    /// Fails if the new files are invalid, in which case the old certificate stays in use.
    pub fn reload_if_changed(&mut self) -> Option<Result<(), TlsError>> {
        let digest = hash_files(&self.cert_path, &self.key_path);
        if digest == self.digest {
            return None;
        }
        self.digest = digest;
        Some(load_key_pair(&self.cert_path, &self.key_path).map(|key| {
            self.key = key;
            self.expires_at = read_expiry(&self.cert_path);
        }))
    }
}

/// Returns the certificate's validity period, or `None` if the certificate is malformed.
pub(crate) fn validity(certificate: &CertificateDer<'_>) -> Option<Validity> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
    Some(Validity {
        not_before: Timestamp::from_secs(parsed.validity().not_before.timestamp()),
        not_after: Timestamp::from_secs(parsed.validity().not_after.timestamp()),
    })
}

fn read_pem(path: &str) -> Result<Vec<u8>, pem::Error> {
    std::fs::read(path).map(|pem| hyperverge_trust::normalise_pem(&pem)).map_err(pem::Error::Io)
}

fn read_expiry(cert_path: &str) -> Option<Timestamp> {
    Some(validity(&CertificateDer::from_pem_slice(&read_pem(cert_path).ok()?).ok()?)?.not_after)
}

/// Hashes the certificate and key files, treating an unreadable file as empty.
fn hash_files(cert_path: &str, key_path: &str) -> [u8; 32] {
    let mut hasher = Sha256::new();
    for path in [cert_path, key_path] {
        let mut bytes = Vec::new();
        let file = File::open(path).map(|file| file.take(MAX_CERTIFICATE_FILE_BYTES));
        if file.and_then(|mut file| file.read_to_end(&mut bytes)).is_err() {
            bytes.clear();
        }
        hasher.update(Sha256::digest(&bytes));
    }
    hasher.finalize().into()
}

fn map_pem_error(
    key: &'static str,
    path: &str,
    expected: &'static str,
    error: pem::Error,
) -> TlsError {
    let path = path.to_owned();
    match error {
        NoItemsFound => TlsError::Empty { key, path, expected },
        source => TlsError::Unreadable { key, path, source },
    }
}

fn load_key_pair(cert_path: &str, key_path: &str) -> Result<Arc<CertifiedKey>, TlsError> {
    let chain = read_pem(cert_path)
        .and_then(|pem| CertificateDer::pem_slice_iter(&pem).collect::<Result<Vec<_>, _>>())
        .and_then(|chain| if chain.is_empty() { Err(NoItemsFound) } else { Ok(chain) })
        .map_err(|error| map_pem_error("server.tls_cert", cert_path, "certificate", error));
    let key = read_pem(key_path)
        .and_then(|pem| PrivateKeyDer::from_pem_slice(&pem))
        .map_err(|error| map_pem_error("server.tls_key", key_path, "private key", error));
    let (chain, key) = match (chain, key) {
        (Ok(chain), Ok(key)) => (chain, key),
        (Err(error), Ok(_)) | (Ok(_), Err(error)) => return Err(error),
        (Err(cert_error), Err(key_error)) => {
            return Err(TlsError::BothInvalid(cert_error.into(), key_error.into()));
        }
    };

    let provider = hyperverge_trust::crypto_provider();
    CertifiedKey::from_der(chain, key, &provider).map(Arc::new).map_err(|error| match error {
        rustls::Error::InconsistentKeys(_) => TlsError::KeyMismatch,
        other => TlsError::InvalidKeyPair(other),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_reload_accepts_renewal_and_reports_each_error_once() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name).display().to_string();
        let generate = || rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let old_identity = generate();
        let new_identity = generate();
        let settings = ServerSettings {
            tls_cert: path("cert.pem"),
            tls_key: path("key.pem"),
            ..ServerSettings::default()
        };
        let write_certificate = |text: String| std::fs::write(&settings.tls_cert, text).unwrap();
        let write_key = |text: String| std::fs::write(&settings.tls_key, text).unwrap();
        write_certificate(old_identity.cert.pem());
        write_key(old_identity.signing_key.serialize_pem());
        let mut certificate = Certificate::load(&settings).unwrap().unwrap();
        assert!(certificate.reload_if_changed().is_none());

        write_certificate(new_identity.cert.pem());
        assert!(matches!(certificate.reload_if_changed(), Some(Err(TlsError::KeyMismatch))));
        assert!(certificate.reload_if_changed().is_none(), "reported twice");
        write_certificate(new_identity.cert.pem()[..100].to_owned());
        assert!(matches!(certificate.reload_if_changed(), Some(Err(_))));
        std::fs::remove_file(&settings.tls_cert).unwrap();
        assert!(matches!(certificate.reload_if_changed(), Some(Err(TlsError::Unreadable { .. }))));

        write_certificate(new_identity.cert.pem());
        write_key(new_identity.signing_key.serialize_pem());
        assert!(matches!(certificate.reload_if_changed(), Some(Ok(()))));
        assert!(certificate.reload_if_changed().is_none());
    }
}
