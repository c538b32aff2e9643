//! The name server that a monitor queries.

use crate::probe::endpoint::server_name;
use crate::probe::failure::Failure;
use crate::probe::http::post::PostEndpoint;
use crate::probe::own_servers::{NameServerHealth, RESOLV_CONF, WatchedFile};
use crate::probe::resolv_conf::ResolvConf;
use hyperverge_protocol::egress::{Destination, EgressPolicy, parse_endpoint, parse_url};
use hyperverge_protocol::monitor::{DnsOptions, DnsTransport, Family};
use hyperverge_protocol::outcome::Reason;
use rustls_pki_types::ServerName;
use std::net::SocketAddr;
use std::path::Path;
use url::Url;

/// The system's name servers, in their configured order.
#[derive(Debug)]
pub struct NameServers {
    servers: WatchedFile<Result<Vec<SocketAddr>, String>>,
    pub(super) health: NameServerHealth,
}

impl NameServers {
    /// Reads the name servers from `resolv.conf`. Their responses are recorded in `health`.
    pub fn from_system(health: NameServerHealth) -> Self {
        Self { servers: WatchedFile::new(Path::new(RESOLV_CONF), read_resolv_conf), health }
    }

    /// Uses a fixed list of servers instead of `resolv.conf`.
    pub fn new(servers: Vec<SocketAddr>) -> Self {
        Self {
            servers: WatchedFile::fixed(Ok(servers), read_resolv_conf),
            health: NameServerHealth::default(),
        }
    }

    /// Returns the servers in the given address family, or an agent fault if there are none.
    pub(super) fn for_family(&self, family: Family) -> Result<Vec<SocketAddr>, Failure> {
        let agent_fault = |missing: &str| {
            let message = format!("the agent's host has no {missing}");
            Failure::unsupported(Reason::AgentFault, message)
        };
        let servers = self.servers.current();
        let servers = servers.as_ref().as_ref().map_err(|error| {
            let message = format!("the agent's host has no usable resolver configuration: {error}");
            Failure::unsupported(Reason::AgentFault, message)
        })?;
        if servers.is_empty() {
            return Err(agent_fault("DNS servers"));
        }
        let matching_servers = servers.iter().copied().filter(|server| family.allows(server.ip()));
        let matching_servers: Vec<SocketAddr> = matching_servers.collect();
        if matching_servers.is_empty() {
            Err(agent_fault("DNS servers for this IP version"))
        } else {
            Ok(matching_servers)
        }
    }
}

fn read_resolv_conf(file: &Path) -> Result<Vec<SocketAddr>, String> {
    let port = DnsTransport::Udp.port();
    let config = ResolvConf::load(file)?.config;
    let servers = config.name_servers().iter();
    Ok(servers.map(|server| SocketAddr::new(server.ip, port)).collect())
}

/// Which server to query.
#[derive(Debug)]
pub(super) enum Server {
    /// The system's name servers. They are exempt from the egress policy, because the host already
    /// sends all lookups to them.
    System,
    Custom(Box<CustomServer>),
}

/// A name server specified by the monitor. Like any target, it is subject to the egress policy.
#[derive(Debug)]
pub(super) struct CustomServer {
    pub(super) destination: Destination,
    pub(super) port: u16,
    /// The name to verify the server's certificate against.
    pub(super) server_name: ServerName<'static>,
    /// The `host:port` to show in messages.
    pub(super) display_name: String,
    /// The DNS over HTTPS endpoint, or `None` for other transports.
    pub(super) doh_endpoint: Option<PostEndpoint>,
}

/// The DNS over HTTPS path to use if the server's URL doesn't specify one.
const DEFAULT_DOH_PATH: &str = "/dns-query";

impl Server {
    /// Parses the server in `options`, and checks it against the egress policy.
    pub(super) fn new(options: &DnsOptions, egress: &EgressPolicy) -> Result<Self, Failure> {
        let invalid_server = |error: &dyn std::fmt::Display| {
            Failure::unsupported(Reason::UnsupportedSpec, format!("dns.server {error}"))
        };
        let Some(text) = &options.server else { return Ok(Self::System) };

        let (url, port) = if options.transport == DnsTransport::Https && text.contains("://") {
            let url = parse_url(text).map_err(|error| invalid_server(&error))?;
            let port = url.port_or_known_default();
            (url, port)
        } else {
            let endpoint = parse_endpoint(text).map_err(|error| invalid_server(&error))?;
            let port = endpoint.port;
            (
                https_url(endpoint.url, port)
                    .ok_or_else(|| invalid_server(&"must include a host name"))?,
                port,
            )
        };
        let port = port.unwrap_or(options.transport.port());

        let destination = egress
            .check_url_host(&url)
            .map_err(|error| Failure::policy(Reason::PolicyAddress, &error))?;
        let host = url.host().ok_or_else(|| invalid_server(&"must include a host name"))?;
        let server_name =
            server_name(&host).ok_or_else(|| invalid_server(&"must be a host name"))?;
        let display_name = format!("{host}:{port}");
        let doh_endpoint = match options.transport {
            DnsTransport::Https => Some(PostEndpoint::new(url, egress)?),
            _ => None,
        };
        Ok(Self::Custom(Box::new(CustomServer {
            destination,
            port,
            server_name,
            display_name,
            doh_endpoint,
        })))
    }
}

/// Builds the default DNS over HTTPS URL for the host in `url`.
fn https_url(mut url: Url, port: Option<u16>) -> Option<Url> {
    url.set_scheme("https").ok()?;
    url.set_port(port).ok()?;
    url.set_path(DEFAULT_DOH_PATH);
    Some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A metadata service address that also acts as the host's name server, as on Google Cloud.
    const METADATA_IP: &str = "169.254.169.254";

    #[test]
    #[cfg(target_os = "linux")]
    fn system_dns_server_at_cloud_metadata_address_is_allowed() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("resolv.conf");
        std::fs::write(&file, format!("nameserver {METADATA_IP}\n")).expect("written");
        let servers = WatchedFile::new(&file, read_resolv_conf);
        let name_servers = NameServers { servers, health: NameServerHealth::default() };
        let addresses = name_servers.for_family(Family::Any).expect("a name server");
        assert_eq!(addresses, [SocketAddr::new(METADATA_IP.parse().expect("an address"), 53)]);
    }

    #[test]
    fn custom_dns_server_at_cloud_metadata_address_is_rejected() {
        let all_networks = ["0.0.0.0/0", "::/0"].map(|network| network.parse().expect("a network"));
        let egress = EgressPolicy { allow: all_networks.to_vec() };
        for transport in [DnsTransport::Udp, DnsTransport::Tcp, DnsTransport::Tls] {
            let server = Some(METADATA_IP.to_owned());
            let options = DnsOptions { server, transport, ..DnsOptions::default() };
            let failure = Server::new(&options, &egress).expect_err("a refusal");
            assert_eq!(failure.reason, Reason::PolicyAddress, "{failure:?}");
        }
    }
}
