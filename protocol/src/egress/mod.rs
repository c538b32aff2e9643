//! Where connections may go. Checks, webhooks, mail and sign-in providers follow the same rules.
//!
//! Every destination passes three steps:
//!
//! 1. [`parse_url`] parses the text once, by WHATWG rules, and refuses what parsers interpret in
//!    different ways. Only the [`url::Url`] that it returns is used afterwards.
//! 2. [`EgressPolicy::judge_url_host`] checks the host without the network. It judges an address at
//!    once, and returns a name to resolve.
//! 3. [`EgressPolicy::judge`] checks *every* address of the name before the connection, and the
//!    address of the peer after it.
//!
//! The rules look at addresses, not at names: `localhost.` and `internal` are refused for the
//! addresses that they resolve to. Only the names of metadata services are refused as names,
//! because they resolve only inside a cloud.
//!
//! To deny another range, add a row to the tables in `address.rs`. To allow one on a host, list it
//! in `[egress] allow` of that host's configuration.

mod address;
mod cidr;
mod endpoint;
pub mod no_proxy;
mod policy;
mod prefix;
mod proxy;
mod url_rule;

pub use cidr::{Cidr, CidrError};
pub use endpoint::{Endpoint, EndpointRule, is_tls_host, parse_endpoint};
pub use policy::{AddressRule, Destination, EgressPolicy};
pub use prefix::UrlPrefix;
pub use proxy::{Proxy, ProxyRule, ProxyScheme, parse_proxy, percent_decode};
pub use url_rule::{UrlRule, parse_url};
