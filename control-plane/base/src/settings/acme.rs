//! The `[acme]` section, which configures automatic HTTPS.

use super::Settings;
use super::check::Validator;
use hyperverge_protocol::egress::parse_url;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::path::PathBuf;
use url::{Host, Url};

/// Settings for obtaining certificates from an ACME certificate authority (CA).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AcmeSettings {
    /// The console's domain name. If empty, automatic HTTPS is disabled.
    pub domain: String,
    /// An optional contact address for the CA.
    pub email: String,
    pub directory_url: String,
    pub https_listen: String,
    /// The listener for HTTP challenges and redirects. May be empty.
    pub http_listen: String,
    /// The directory for the account key and certificates. Defaults to `acme` in the data directory.
    pub storage_dir: String,
}

impl Default for AcmeSettings {
    fn default() -> Self {
        Self {
            domain: String::new(),
            email: String::new(),
            directory_url: "https://acme-v02.api.letsencrypt.org/directory".into(),
            https_listen: "[::]:443".into(),
            http_listen: "[::]:80".into(),
            storage_dir: String::new(),
        }
    }
}

impl AcmeSettings {
    pub fn is_enabled(&self) -> bool {
        !self.domain.is_empty()
    }

    /// Returns the URL of the HTTPS listener under the name `host`.
    pub fn origin(&self, host: &str) -> String {
        match port(&self.https_listen) {
            Some(443) | None => format!("https://{host}"),
            Some(port) => format!("https://{host}:{port}"),
        }
    }

    /// Converts the domain to the form that certificates use, and accepts a pasted URL.
    pub(super) fn normalise(&mut self) {
        let text = self.domain.trim();
        let name = text.trim_start_matches("https://").trim_end_matches(['/', '.']);
        self.domain = Host::parse(name).map_or_else(|_| text.to_owned(), |host| host.to_string());
        if let Ok(url) = parse_url(self.directory_url.trim()) {
            self.directory_url = url.to_string();
        }
    }
}

/// Returns `true` if `name` is a single DNS name, which also makes it safe as a file name.
pub fn is_certificate_name(name: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    name.split('.').all(is_label) && matches!(Host::parse(name), Ok(Host::Domain(_)))
}

fn port(address: &str) -> Option<u16> {
    address.parse::<SocketAddr>().ok().map(|address| address.port()).filter(|port| *port > 0)
}

impl Settings {
    pub fn acme_dir(&self) -> PathBuf {
        match self.acme.storage_dir.as_str() {
            "" => self.data_dir().join("acme"),
            dir => dir.into(),
        }
    }

    /// Returns the path of the file with the private key and certificate chain for `domain`.
    pub fn acme_certificate_path(&self, domain: &str) -> PathBuf {
        self.acme_dir().join(format!("{domain}.pem"))
    }

    /// Returns `true` if `address` has the port of `server.listen`, which then serves in its place.
    pub fn is_server_port(&self, address: &str) -> bool {
        port(address).is_some_and(|other| port(&self.server.listen) == Some(other))
    }

    /// Returns `true` if `server.listen` expects TLS.
    pub fn server_uses_tls(&self) -> bool {
        !self.server.tls_cert.is_empty()
            || (self.acme.is_enabled() && self.is_server_port(&self.acme.https_listen))
    }

    /// Returns what the public URL will be once automatic HTTPS, if enabled, has a certificate.
    pub fn final_public_url(&self) -> String {
        let url = &self.server.public_url;
        if !self.acme.is_enabled()
            || (self.server.has_trusted_https() && !self.server.is_url_guessed)
        {
            return url.clone();
        }
        let path = Url::parse(url).map(|url| url.path().to_owned()).unwrap_or_default();
        format!("{}{}", self.acme.origin(&self.acme.domain), path.trim_end_matches('/'))
    }

    /// Moves the public URL to the ACME domain, but only once the domain has a certificate, so that
    /// links and sign-in keep working if the first order fails.
    pub fn adopt_acme_url(&mut self) {
        if self.acme.is_enabled() && self.acme_certificate_path(&self.acme.domain).exists() {
            self.server.public_url = self.final_public_url();
            self.server.is_url_guessed = false;
            self.server.plain_url = None;
        }
    }
}

pub(super) fn validate(settings: &Settings, validator: &mut Validator<'_>) {
    let acme = &settings.acme;
    if !acme.is_enabled() {
        return;
    }
    validator.require(
        is_certificate_name(&acme.domain),
        "acme.domain",
        "must be one domain name, such as monitor.example.com, and not an IP address or wildcard",
    );
    validator.require(
        settings.server.tls_cert.is_empty(),
        "acme.domain",
        "cannot be combined with server.tls_cert; remove server.tls_cert and server.tls_key, and \
         set acme.https_listen to the value of server.listen to keep your URLs",
    );
    validator.require(
        acme.email.is_empty() || acme.email.contains('@'),
        "acme.email",
        "must be an email address",
    );
    validator.require(
        parse_url(&acme.directory_url).is_ok_and(|url| url.scheme() == "https"),
        "acme.directory_url",
        "must be an https URL",
    );

    let https_port = port(&acme.https_listen);
    validator.require(
        https_port.is_some(),
        "acme.https_listen",
        "must be an IP address and a fixed port, such as [::]:443",
    );
    validator.require(
        acme.http_listen.is_empty()
            || port(&acme.http_listen).is_some_and(|port| Some(port) != https_port),
        "acme.http_listen",
        "must be empty, or an IP address and a fixed port other than the HTTPS port, such as [::]:80",
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn domain_is_normalised_or_rejected() {
        let normalised = |text: &str| {
            let mut acme = AcmeSettings { domain: text.into(), ..AcmeSettings::default() };
            acme.normalise();
            Some(acme.domain).filter(|domain| is_certificate_name(domain))
        };
        for text in [" Ops.Example.com. ", "https://ops.example.com/"] {
            assert_eq!(normalised(text).as_deref(), Some("ops.example.com"));
        }
        assert_eq!(normalised("bücher.example").as_deref(), Some("xn--bcher-kva.example"));
        for text in ["*.example.com", "192.0.2.1", "a.example,b.example", "../a", "a.example:443"] {
            assert_eq!(normalised(text), None, "{text}");
        }
    }

    #[test]
    fn public_url_moves_to_the_domain_unless_it_already_uses_https() {
        let mut settings = Settings::default();
        settings.acme.domain = "ops.example.com".into();
        settings.server.public_url = "http://192.0.2.1:4000/hv/".into();
        assert_eq!(settings.final_public_url(), "https://ops.example.com/hv");
        settings.server.public_url = "https://ops.example.com:8443".into();
        assert_eq!(settings.final_public_url(), "https://ops.example.com:8443");
    }
}
