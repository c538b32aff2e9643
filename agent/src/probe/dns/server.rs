//! The name server that a monitor queries.

use crate::probe::endpoint::server_name;
use crate::probe::failure::Failure;
use crate::probe::http::post::Resource;
use crate::probe::own_servers::{LastAnswer, RESOLV_CONF, Watched};
use hickory_resolver::system_conf::parse_resolv_conf;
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
    servers: Watched<Result<Vec<SocketAddr>, String>>,
    pub(super) last: LastAnswer,
}

impl NameServers {
    /// Reads the name servers from `resolv.conf`. Their responses are recorded in `last_response`.
    pub fn of_host(last: LastAnswer) -> Self {
        Self { servers: Watched::new(&[Path::new(RESOLV_CONF)], configured), last }
    }

    /// Uses a fixed list of servers instead of `resolv.conf`.
    pub fn new(servers: Vec<SocketAddr>) -> Self {
        Self { servers: Watched::fixed(Ok(servers), configured), last: LastAnswer::default() }
    }

    /// Returns the servers in the given address family, or an agent fault if there are none.
    pub(super) fn of_family(&self, family: Family) -> Result<Vec<SocketAddr>, Failure> {
        let fault = |what: &str| {
            let message = format!("the agent's host has no {what}");
            Failure::unsupported(Reason::AgentFault, message)
        };
        let servers = self.servers.current();
        let servers = servers.as_ref().as_ref().map_err(|error| {
            let message = format!("the agent's host has no usable resolver configuration: {error}");
            Failure::unsupported(Reason::AgentFault, message)
        })?;
        if servers.is_empty() {
            return Err(fault("name servers"));
        }
        let kept = servers.iter().copied().filter(|server| family.allows(server.ip()));
        let kept: Vec<SocketAddr> = kept.collect();
        if kept.is_empty() { Err(fault("name servers of this address family")) } else { Ok(kept) }
    }
}

fn configured(file: &Path) -> Result<Vec<SocketAddr>, String> {
    let port = DnsTransport::Udp.port();
    let read = std::fs::read(file).map_err(|error| error.to_string())?;
    let (config, _) = parse_resolv_conf(read).map_err(|error| error.to_string())?;
    let servers = config.name_servers().iter();
    Ok(servers.map(|server| SocketAddr::new(server.ip, port)).collect())
}

/// Which server to query.
#[derive(Debug)]
pub(super) enum Server {
    /// The system's name servers. They are exempt from the egress policy, because the host already
    /// sends all lookups to them.
    System,
    Named(Box<Named>),
}

/// A name server specified by the monitor. Like any target, it is subject to the egress policy.
#[derive(Debug)]
pub(super) struct Named {
    pub(super) destination: Destination,
    pub(super) port: u16,
    /// The name to verify the server's certificate against.
    pub(super) server_name: ServerName<'static>,
    /// The `host:port` to show in messages.
    pub(super) shown: String,
    /// The DNS over HTTPS endpoint, or `None` for other transports.
    pub(super) resource: Option<Resource>,
}

/// The DNS over HTTPS path to use if the server's URL doesn't specify one.
const HTTPS_PATH: &str = "/dns-query";

impl Server {
    /// Parses the server in `options`, and checks it against the egress policy.
    pub(super) fn new(options: &DnsOptions, egress: &EgressPolicy) -> Result<Self, Failure> {
        let unusable = |rule: &dyn std::fmt::Display| {
            Failure::unsupported(Reason::UnsupportedSpec, format!("dns.server {rule}"))
        };
        let Some(text) = &options.server else { return Ok(Self::System) };

        let (url, port) = if options.transport == DnsTransport::Https && text.contains("://") {
            let url = parse_url(text).map_err(|rule| unusable(&rule))?;
            let port = url.port_or_known_default();
            (url, port)
        } else {
            let endpoint = parse_endpoint(text).map_err(|rule| unusable(&rule))?;
            let port = endpoint.port;
            (https_url(endpoint.url, port).ok_or_else(|| unusable(&"must name a host"))?, port)
        };
        let port = port.unwrap_or(options.transport.port());

        let destination = egress
            .check_url_host(&url)
            .map_err(|rule| Failure::policy(Reason::PolicyAddress, &rule))?;
        let host = url.host().ok_or_else(|| unusable(&"must name a host"))?;
        let server_name = server_name(&host).ok_or_else(|| unusable(&"must be a host name"))?;
        let shown = format!("{host}:{port}");
        let resource = match options.transport {
            DnsTransport::Https => Some(Resource::new(url, egress)?),
            _ => None,
        };
        Ok(Self::Named(Box::new(Named { destination, port, server_name, shown, resource })))
    }
}

/// Builds the default DNS over HTTPS URL for the host in `url`.
fn https_url(mut url: Url, port: Option<u16>) -> Option<Url> {
    url.set_scheme("https").ok()?;
    url.set_port(port).ok()?;
    url.set_path(HTTPS_PATH);
    Some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A metadata service address that also acts as the host's name server, as on Google Cloud.
    const BOTH: &str = "169.254.169.254";

    #[test]
    fn the_hosts_name_server_may_be_a_metadata_service() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("resolv.conf");
        std::fs::write(&file, format!("nameserver {BOTH}\n")).expect("written");
        let servers = Watched::new(&[&file], configured);
        let of_host = NameServers { servers, last: LastAnswer::default() };
        let asked = of_host.of_family(Family::Any).expect("a name server");
        assert_eq!(asked, [SocketAddr::new(BOTH.parse().expect("an address"), 53)]);
    }

    #[test]
    fn a_monitor_may_not_name_a_metadata_service() {
        let everywhere = ["0.0.0.0/0", "::/0"].map(|network| network.parse().expect("a network"));
        let egress = EgressPolicy { allow: everywhere.to_vec() };
        for transport in [DnsTransport::Udp, DnsTransport::Tcp, DnsTransport::Tls] {
            let server = Some(BOTH.to_owned());
            let options = DnsOptions { server, transport, ..DnsOptions::default() };
            let refused = Server::new(&options, &egress).expect_err("a refusal");
            assert_eq!(refused.reason, Reason::PolicyAddress, "{refused:?}");
        }
    }
}
