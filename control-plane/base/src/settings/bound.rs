//! Updates the settings with the addresses that the process actually bound.

use super::{SettingSources, Settings};
use crate::one_host::{SingleHostSetup, outbound_ip};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The addresses that this process is listening on, with port 0 resolved to the assigned port.
#[derive(Debug, Clone, Copy)]
pub struct BoundAddresses {
    pub server: SocketAddr,
    /// The agent listener's address, or `None` if this process is not a gateway.
    pub link: Option<SocketAddr>,
}

impl BoundAddresses {
    /// Writes these addresses into `settings`, and infers the public URL if it is not configured.
    pub fn apply_to(&self, mut settings: Settings, sources: &SettingSources) -> Settings {
        settings.server.listen = self.server.to_string();
        if let Some(link) = self.link {
            settings.link.listen = link.to_string();
        }

        if !sources.is_set("server.public_url") {
            let single_host = SingleHostSetup::detect(&settings);
            let saved_url = single_host.as_ref().and_then(SingleHostSetup::public_url);
            let uses_tls = settings.server_uses_tls();
            let infer_url =
                || infer_public_url(self.server, uses_tls, single_host.and_then(|_| outbound_ip()));
            settings.server.public_url = saved_url.unwrap_or_else(infer_url);
            settings.server.is_url_guessed = true;
        }
        settings.adopt_self_signed_url();
        settings.adopt_acme_url();
        settings
    }
}

/// Derives a URL from the listen address. A wildcard address is replaced by `external_ip`, or by
/// loopback if that is `None`.
fn infer_public_url(
    listen_addr: SocketAddr,
    uses_tls: bool,
    external_ip: Option<IpAddr>,
) -> String {
    let scheme = if uses_tls { "https" } else { "http" };
    let host = match listen_addr.ip() {
        ip if ip.is_unspecified() => external_ip.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
        ip => ip,
    };
    format!("{scheme}://{}", SocketAddr::new(host, listen_addr.port()))
}
