//! Determines the host that a check connects to, which is used to limit and group monitors.

use super::{Kind, MonitorSpec};
use crate::egress::{parse_endpoint, parse_proxy, parse_url};
use crate::probes::websocket::as_http;
use url::Position;

impl MonitorSpec {
    /// Returns the host that checks connect to, as far as the specification determines it.
    ///
    /// A proxy takes precedence over the target, a configured IP address over a host name, and a
    /// DNS server over the name being queried.
    pub fn connection_host(&self) -> String {
        if let Some(proxy) = self.http.proxy.as_deref().and_then(|text| parse_proxy(text).ok())
            && let Some(host) = proxy.url.host_str()
        {
            return host.to_owned();
        }
        self.target_host()
    }

    /// Returns the host that handles the checks' requests. Unlike [`Self::connection_host`], this is
    /// never a proxy.
    pub fn target_host(&self) -> String {
        let destination = match (self.kind, &self.dns.server) {
            (Kind::Dns, Some(server)) => server,
            (Kind::Dns, None) => return self.target.clone(),
            _ => &self.target,
        };
        if let Some(address) = self.network.addresses.first() {
            return address.to_string();
        }

        let destination = &as_http(destination);
        let url = parse_url(destination)
            .or_else(|_| parse_endpoint(destination).map(|endpoint| endpoint.url));
        match url.as_ref().ok().and_then(|url| url.host_str()) {
            Some(host) => host.to_owned(),
            None => destination.clone(),
        }
    }

    /// Returns the host and port of the monitor's first OAuth 2.0 token endpoint.
    pub fn token_server(&self) -> Option<String> {
        let url = parse_url(&self.oauth2_clients().next()?.token_url).ok()?;
        Some(url[Position::BeforeHost..Position::AfterPort].to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connection_host_is_same_for_all_monitor_kinds() {
        let host = |spec: &str| {
            let spec = format!(r#"{{"name": "a", {spec}}}"#);
            let spec = MonitorSpec::from_json(spec.as_bytes()).expect("a good monitor");
            spec.connection_host()
        };

        for spec in [
            r#""target": "https://Example.com:8443/a""#,
            r#""target": "http://example.com/b?c=d""#,
            r#""kind": "tcp", "target": "example.com:22""#,
            r#""kind": "icmp", "target": "example.com""#,
            r#""kind": "dns", "target": "example.org", "dns": {"server": "example.com:53"}"#,
        ] {
            assert_eq!(host(spec), "example.com", "{spec}");
        }

        for spec in [
            r#""target": "https://a.test/", "network": {"addresses": ["192.0.2.1"]}"#,
            r#""target": "https://b.test/", "http": {"proxy": "http://192.0.2.1:3128"}"#,
            r#""target": "http://c.test/", "http": {"proxy": "socks5://u:p@192.0.2.1:1080"}"#,
            r#""kind": "tcp", "target": "192.0.2.1:22""#,
        ] {
            assert_eq!(host(spec), "192.0.2.1", "{spec}");
        }

        let system_resolver_host = host(r#""kind": "dns", "target": "_sip._tcp.example.com""#);
        assert_eq!(system_resolver_host, "_sip._tcp.example.com");
    }
}
