//! The certificate authorities that a program trusts when it connects over TLS.
//!
//! [`Roots::default`] is the built-in list. At the start, a program adds its `[tls] ca_file` and
//! the host's trust store. All its connections share the result.

mod ca_file;
mod roots;

pub use ca_file::{CERTIFICATES, CaFileError, PemError, certificates};
pub use roots::Roots;
