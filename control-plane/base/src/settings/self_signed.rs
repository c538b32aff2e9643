//! Chooses the installation's URLs while its only certificate is self-signed.
//!
//! Users sign in over HTTPS. Cron jobs, installers and status page visitors can't be asked to trust
//! the certificate, so their URLs use plain HTTP on the same port.

use super::{ServerSettings, Settings};
use crate::one_host::SingleHostSetup;
use hyperverge_control_core::client_address::is_loopback_url;
use hyperverge_protocol::settings::split_host_port;
use url::{Position, Url};

impl ServerSettings {
    /// Returns the base URL for clients that don't sign in, without a trailing slash.
    pub fn anonymous_url(&self) -> &str {
        self.plain_url.as_ref().unwrap_or(&self.public_url).trim_end_matches('/')
    }

    /// Returns `true` if the public URL uses HTTPS, with a certificate that isn't self-signed.
    pub fn has_trusted_https(&self) -> bool {
        self.public_url.starts_with("https://") && self.plain_url.is_none()
    }
}

impl Settings {
    /// Returns `true` if the control plane is configured to serve a certificate from a CA.
    pub fn has_real_certificate(&self) -> bool {
        !self.server.tls_cert.is_empty() || self.acme.is_enabled()
    }

    /// Moves the public URL to HTTPS and sets `plain_url`, if the public URL leads to this process
    /// and would present the self-signed certificate.
    pub fn adopt_self_signed_url(&mut self) {
        self.server.plain_url = None;
        let Ok(url) = Url::parse(&self.server.public_url) else { return };
        let Some(port) = self.direct_port(&url) else { return };

        let server = &self.server;
        let keeps_url = if url.scheme() == "https" {
            self.acme.is_enabled() && !server.is_url_guessed
        } else {
            is_loopback_url(&url) || !server.plain_http_networks.is_empty()
        };
        if keeps_url || !server.tls_cert.is_empty() {
            return;
        }

        let path = url[Position::BeforePath..].trim_end_matches('/');
        let location = format!("{}:{port}{path}", url.host_str().unwrap_or_default());
        self.server.public_url = format!("https://{location}");
        self.server.plain_url = Some(format!("http://{location}"));
    }

    /// Returns the port of `url`, unless a proxy may be listening there.
    fn direct_port(&self, url: &Url) -> Option<u16> {
        let server = &self.server;
        let port = url.port_or_known_default()?;
        let is_own_port = split_host_port(&server.listen).is_some_and(|(_, own)| own == port);
        let is_direct = if server.is_url_guessed {
            is_own_port
                || SingleHostSetup::detect(self).is_some_and(|host| host.is_public_url_direct())
        } else {
            is_own_port && server.trusted_proxies.is_empty()
        };
        is_direct.then_some(port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_url_with_the_listener_port_moves_to_https() {
        for (configured, public, anonymous) in [
            ("http://a.test:4000/hv/", "https://a.test:4000/hv", "http://a.test:4000/hv"),
            ("https://[::1]:4000", "https://[::1]:4000", "http://[::1]:4000"),
            ("http://localhost:4000", "http://localhost:4000", "http://localhost:4000"),
            ("http://proxy.test", "http://proxy.test", "http://proxy.test"),
            ("https://proxy.test", "https://proxy.test", "https://proxy.test"),
        ] {
            let mut settings = Settings::default();
            settings.server.public_url = configured.to_owned();
            settings.adopt_self_signed_url();
            assert_eq!(settings.server.public_url, public);
            assert_eq!(settings.server.anonymous_url(), anonymous);
        }
    }
}
