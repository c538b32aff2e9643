//! Tests the probes against local servers, most of which misbehave deliberately.

mod bodies;
mod codings;
mod contracts;
mod cookies;
mod digest;
mod dns;
mod dns_secure;
mod dns_system;
mod domain;
#[cfg(target_os = "linux")]
mod each_address;
mod evaluation;
mod flow;
mod flow_links;
mod flow_steps;
mod headers;
mod hostile;
mod http2;
mod http3;
mod imap;
#[cfg(target_os = "linux")]
mod mysql;
mod name_server;
mod names;
mod ntp;
mod other_servers;
mod policy;
mod proxies;
mod redirects;
mod refused;
mod requests;
mod responses;
mod retransmission;
mod routes;
mod secrets;
mod starttls;
mod tcp;
mod timing;
mod tls;
mod tls_cache;
mod tls_chain;
mod tls_options;
mod tokens;
