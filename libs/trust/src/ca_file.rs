//! Reads CA certificates from PEM files.

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use std::fs::File;
use std::io::{self, Read};

/// Maximum number of certificates in a CA file.
pub const MAX_CERTIFICATES: usize = 1_024;
/// Maximum size of a CA file.
const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// An error that occurred while loading `[tls] ca_file`.
#[derive(Debug, thiserror::Error)]
pub enum CaFileError {
    #[error("tls.ca_file: cannot read {path}")]
    Read { path: String, source: io::Error },
    #[error("tls.ca_file: {path}")]
    InvalidPem { path: String, source: PemError },
}

/// An error that occurred while parsing PEM-encoded CA certificates.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    #[error(
        "must contain 1 to {MAX_CERTIFICATES} certificates in PEM format, each starting with BEGIN CERTIFICATE"
    )]
    InvalidCount,
    #[error("certificate {number} is not a valid CA certificate")]
    InvalidCa { number: usize, source: rustls::Error },
}

/// Makes each block begin at the start of a line, because the parser skips any other block.
///
/// Each part of a concatenated file can have its own encoding, so the file isn't decoded. Dropping
/// NULs converts UTF-16, and any byte order mark becomes blank lines.
pub fn normalise_pem(pem: &[u8]) -> Vec<u8> {
    let bytes = pem.iter().filter(|byte| **byte != 0);
    let text: String =
        bytes.map(|byte| if byte.is_ascii() { char::from(*byte) } else { '\n' }).collect();
    let text = text.replace("-----BEGIN", "\n-----BEGIN");
    text.lines().flat_map(|line| line.trim().bytes().chain(*b"\n")).collect()
}

/// Parses all certificates in `pem`. Returns `None` if any is malformed, or if there are none or
/// too many.
pub fn parse_certificates(pem: &[u8]) -> Option<Vec<CertificateDer<'static>>> {
    let certificates: Result<Vec<_>, _> =
        CertificateDer::pem_slice_iter(&normalise_pem(pem)).take(MAX_CERTIFICATES + 1).collect();
    certificates.ok().filter(|certs| (1..=MAX_CERTIFICATES).contains(&certs.len()))
}

pub(crate) fn read(path: &str) -> Result<Vec<u8>, CaFileError> {
    let read_error = |source| CaFileError::Read { path: path.to_owned(), source };
    let mut pem = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut pem))
        .map_err(read_error)?;
    if pem.len() as u64 > MAX_FILE_BYTES {
        let message = format!("the file is larger than {MAX_FILE_BYTES} bytes");
        return Err(read_error(io::Error::new(io::ErrorKind::FileTooLarge, message)));
    }
    Ok(pem)
}
