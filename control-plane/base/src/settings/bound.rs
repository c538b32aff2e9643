//! The addresses on which a process really listens.

use super::{Settings, Sources};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// Where this process listens. If the port is 0 in the settings, this has the one that was picked.
#[derive(Debug, Clone, Copy)]
pub struct Bound {
    pub server: SocketAddr,
    /// `None` without the role `gateway`.
    pub link: Option<SocketAddr>,
}

impl Bound {
    /// Returns `settings` with these addresses, and with the public URL that follows from them,
    /// unless one is set.
    pub fn complete(&self, mut settings: Settings, sources: &Sources) -> Settings {
        settings.server.listen = self.server.to_string();
        if let Some(link) = self.link {
            settings.link.listen = link.to_string();
        }
        if !sources.is_set("server.public_url") {
            let tls = !settings.server.tls_cert.is_empty();
            settings.server.public_url = public_url(self.server, tls);
            settings.server.is_url_guessed = true;
        }
        settings
    }
}

fn public_url(bound: SocketAddr, tls: bool) -> String {
    let scheme = if tls { "https" } else { "http" };
    let host = match bound.ip() {
        ip if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        ip => ip,
    };
    format!("{scheme}://{}", SocketAddr::new(host, bound.port()))
}
