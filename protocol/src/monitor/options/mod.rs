//! Check options, with one file per configuration section.
//!
//! The `network` and `tls` sections are shared by several monitor kinds. A section named after a
//! kind belongs to that kind and is rejected for others. Fields with default values are omitted
//! when a specification is serialised.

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
pub use http::{Challenge, HttpOptions, HttpVersion, Method};
pub use icmp::IcmpOptions;
pub use login::{LoginOptions, Security};
pub use network::{Family, NetworkOptions};
pub use tcp::{Step, TcpOptions};
pub use tls::{StartTls, TlsOptions, TlsVersion};

/// Returns `true` if `value` equals its default. Used with `skip_serializing_if`.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
