//! Stores ACME accounts and certificates on disk, so that a restart doesn't need a new order.
//!
//! A certificate shares one file with its private key, which lets a single rename replace both.

use crate::server::validity;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::hosting::Validity;
use hyperverge_platform::atomic_file;
use instant_acme::{AccountCredentials, CertificateIdentifier};
use rustls::sign::CertifiedKey;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use sha2::{Digest, Sha256};
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tracing::warn;
use x509_parser::extensions::ParsedExtension;

/// Starts the comment that records which CA issued the certificate.
const ISSUER_PREFIX: &str = "# Issued by ";

/// A certificate chain with its private key.
pub(super) struct IssuedCertificate {
    /// The contents of the certificate's file.
    pub(super) pem: String,
    pub(super) key: Arc<CertifiedKey>,
    pub(super) validity: Validity,
}

impl IssuedCertificate {
    pub(super) fn new(directory_url: &str, key_pem: &str, chain_pem: &str) -> Option<Self> {
        Self::parse(format!("{ISSUER_PREFIX}{directory_url}\n{key_pem}\n{chain_pem}"))
    }

    /// Returns `None` if the file is missing or damaged, in which case a new order replaces it.
    pub(super) fn load(path: &Path) -> Option<Self> {
        read(path, Self::parse)
    }

    fn parse(pem: String) -> Option<Self> {
        let chain: Vec<_> =
            CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>().ok()?;
        let validity = validity(chain.first()?)?;
        let private_key = PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok()?;
        let provider = hyperverge_trust::crypto_provider();
        let key = Arc::new(CertifiedKey::from_der(chain, private_key, &provider).ok()?);
        Some(Self { pem, key, validity })
    }

    /// Returns the identifier under which the CA publishes renewal information.
    pub(super) fn id(&self) -> Option<CertificateIdentifier<'static>> {
        let (_, parsed) = x509_parser::parse_x509_certificate(self.key.cert.first()?).ok()?;
        let issuer_key =
            parsed.iter_extensions().find_map(|extension| match extension.parsed_extension() {
                ParsedExtension::AuthorityKeyIdentifier(issuer) => issuer.key_identifier.as_ref(),
                _ => None,
            })?;
        Some(CertificateIdentifier::new(issuer_key.0.into(), parsed.raw_serial().into()))
    }

    pub(super) fn is_from(&self, directory_url: &str) -> bool {
        self.pem.starts_with(&format!("{ISSUER_PREFIX}{directory_url}\n"))
    }
}

/// Returns the path of the account for the configured CA and contact address.
pub(super) fn account_path(settings: &Settings) -> PathBuf {
    let digest = Sha256::digest(format!("{} {}", settings.acme.directory_url, settings.acme.email));
    settings.acme_dir().join(format!("account-{}.json", hex::encode(&digest[..8])))
}

/// Returns `None` if the file is missing or damaged, in which case a new account replaces it.
pub(super) fn load_account(path: &Path) -> Option<AccountCredentials> {
    // Discard the parser's error, because it could quote the account's private key.
    read(path, |json| serde_json::from_str(&json).ok())
}

/// Reads and parses a file. Logs a warning if the file exists but can't be used.
fn read<T>(path: &Path, parse: impl FnOnce(String) -> Option<T>) -> Option<T> {
    let error = match fs::read_to_string(path).map(parse) {
        Ok(Some(value)) => return Some(value),
        Ok(None) => io::Error::other("the file is damaged"),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
        Err(error) => error,
    };
    warn!(path = %path.display(), %error, "ignoring an unreadable ACME file; will replace it");
    None
}

/// Fails if nothing can be stored. Otherwise, each restart would use up some of the CA's rate limit.
pub(super) fn ensure_writable(dir: &Path) -> io::Result<()> {
    let path = dir.join("write-test");
    write(&path, b"test")?;
    fs::remove_file(path)
}

/// Atomically replaces a file that only this user can read.
pub(super) fn write(path: &Path, contents: &[u8]) -> io::Result<()> {
    if let Some(dir) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    }
    atomic_file::replace(path, contents)
}
