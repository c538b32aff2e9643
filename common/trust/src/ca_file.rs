//! PEM files of certificate authorities.

use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use std::fs::File;
use std::io::{self, Read};

/// Certificates that one file may hold.
pub const CERTIFICATES: usize = 1_024;
/// Bytes that one file may have.
const FILE_BYTES: u64 = 4 * 1024 * 1024;

/// Why `[tls] ca_file` cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CaFileError {
    #[error("tls.ca_file: cannot read {path}")]
    Read { path: String, source: io::Error },
    #[error("tls.ca_file: {path}")]
    Content { path: String, source: PemError },
}

/// Why a text holds no usable authorities.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    #[error("must hold 1 to {CERTIFICATES} certificates in PEM form")]
    Count,
    #[error("certificate {number} cannot be an authority")]
    Authority { number: usize, source: rustls::Error },
}

/// All certificates in `pem`. `None` if one is broken, or if there are none or too many.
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
