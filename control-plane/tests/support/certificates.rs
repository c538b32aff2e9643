//! Certificates for TLS tests.

use rcgen::{CertifiedKey, KeyPair};

pub(crate) fn self_signed() -> CertifiedKey<KeyPair> {
    rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap()
}
