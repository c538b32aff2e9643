//! Options of a monitor's checks: one file for each section.
//!
//! Several kinds share `network` and `tls`. Every other section belongs to the kind of its name,
//! and is refused for other kinds. When a specification is written, fields with default values are
//! omitted.

mod auth;
mod dns;
mod graphql;
mod http;
mod icmp;
mod login;
mod network;
mod tcp;
mod tls;

pub use auth::{Auth, AwsSigv4, Basic, Oauth2};
pub use dns::{DnsOptions, DnsTransport, RecordType};
pub use graphql::Graphql;
pub use http::{HttpOptions, HttpVersion, Method};
pub use icmp::IcmpOptions;
pub use login::{LoginOptions, Security};
pub use network::{Family, NetworkOptions};
pub use tcp::{Step, TcpOptions};
pub use tls::{StartTls, TlsOptions, TlsVersion};

/// For `skip_serializing_if`.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
