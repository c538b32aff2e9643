//! Reads CA certificates from PEM files.

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use std::fs::File;
use std::io::{self, Read};

/// Maximum number of certificates in a CA file.
pub const CERTIFICATES: usize = 1_024;
/// Maximum size of a CA file.
const FILE_BYTES: u64 = 4 * 1024 * 1024;

/// An error that occurred while loading `[tls] ca_file`.
#[derive(Debug, thiserror::Error)]
pub enum CaFileError {
    #[error("tls.ca_file: cannot read {path}")]
    Read { path: String, source: io::Error },
    #[error("tls.ca_file: {path}")]
    Content { path: String, source: PemError },
}

/// An error that occurred while parsing PEM-encoded CA certificates.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    #[error("must hold 1 to {CERTIFICATES} certificates in PEM form")]
    Count,
    #[error("certificate {number} cannot be an authority")]
    Authority { number: usize, source: rustls::Error },
}

/// Parses all certificates in `pem`. Returns `None` if any is malformed, or if there are none or
/// too many.
pub fn certificates(pem: &[u8]) -> Option<Vec<CertificateDer<'static>>> {
    let found: Result<Vec<_>, _> =
        CertificateDer::pem_slice_iter(pem).take(CERTIFICATES + 1).collect();
    found.ok().filter(|found| (1..=CERTIFICATES).contains(&found.len()))
}

pub(crate) fn read(path: &str) -> Result<Vec<u8>, CaFileError> {
    let failed = |source| CaFileError::Read { path: path.to_owned(), source };
    let mut pem = Vec::new();
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES + 1).read_to_end(&mut pem))
        .map_err(failed)?;
    if pem.len() as u64 > FILE_BYTES {
        let rule = format!("it is larger than {FILE_BYTES} bytes");
        return Err(failed(io::Error::new(io::ErrorKind::FileTooLarge, rule)));
    }
    Ok(pem)
}
