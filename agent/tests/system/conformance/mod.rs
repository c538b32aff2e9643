//! Tests the probes against third-party servers from Debian packages.
//!
//! Install the servers with `scripts/set-up servers`. A test fails if its server is missing. To add
//! a server, create a module in `servers/` that configures and starts it, and a module here for its
//! tests.

mod dns;
mod http;
mod http_site;
mod icmp;
mod icmp_answers;
mod logins;
mod network;
mod odd_certificates;
mod servers;
mod side_by_side;
mod sockets;
mod tcp;
mod zoo;
