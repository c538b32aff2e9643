//! Restrictions on outbound connections, shared by checks, webhooks, email and SSO providers.
//!
//! Every destination is validated in three steps:
//!
//! 1. [`parse_url`] parses the string once, using the WHATWG rules, and rejects input that parsers
//!    disagree on. Only the returned [`url::Url`] is used afterwards.
//! 2. [`EgressPolicy::check_url_host`] checks the host without network access. An IP address is
//!    checked immediately, and a domain name is returned for the caller to resolve.
//! 3. [`EgressPolicy::check_address`] checks *every* resolved address before connecting, and the
//!    peer address after connecting.
//!
//! The rules apply to IP addresses rather than names, so `localhost.` and `internal` are rejected
//! based on what they resolve to. Only metadata services are also rejected by name, because their
//! names resolve only inside a cloud.
//!
//! To deny another range, add it to the tables in `address.rs`. To allow a range on one host, list
//! it under `[egress] allow` in that host's configuration.

mod address;
mod cidr;
mod endpoint;
pub mod no_proxy;
mod policy;
mod prefix;
mod proxy;
mod target_url;

pub use cidr::{Cidr, CidrError};
pub use endpoint::{Endpoint, EndpointError, is_tls_host, parse_endpoint};
pub use policy::{Destination, EgressPolicy, EgressViolation};
pub use prefix::UrlPrefix;
pub use proxy::{Proxy, ProxyScheme, ProxyUrlError, parse_proxy, percent_decode};
pub use target_url::{UrlError, parse_url};
