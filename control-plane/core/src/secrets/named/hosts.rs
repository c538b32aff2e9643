//! The allowlist of hosts that may receive a named secret.
//!
//! | Entry | Allows |
//! |---|---|
//! | `api.example.com` | This host, with any scheme and port |
//! | `*.example.com` | Any subdomain |
//! | `db.example.com:5432` | Only this port |
//! | `https://api.example.com` | Only this scheme and port |

use hyperverge_protocol::egress::{is_tls_host, parse_endpoint};
use hyperverge_protocol::problem::FieldProblem;
use url::Url;

/// Maximum number of allowed hosts per secret.
pub const MAX_HOSTS: usize = 100;
const INVALID_HOST_MESSAGE: &str = "must be a host such as api.example.com, *.example.com or db.example.com:5432, \
                    or an origin such as https://api.example.com";

/// A parsed allowlist entry or request destination.
#[derive(Debug)]
struct Host {
    scheme: Option<String>,
    name: String,
    port: Option<u16>,
}

impl Host {
    fn parse(text: &str) -> Option<Self> {
        let (scheme, port, url) = if text.contains("://") {
            let url = Url::parse(text).ok()?;
            // Treat WebSocket schemes as HTTP, because a WebSocket starts with an HTTP request.
            let scheme = url.scheme().replace("wss", "https").replace("ws", "http");
            (Some(scheme), url.port_or_known_default(), url)
        } else {
            let endpoint = parse_endpoint(text).ok()?;
            (None, endpoint.port, endpoint.url)
        };
        let name = url.host_str()?.trim_end_matches('.').to_ascii_lowercase();
        is_tls_host(&url.host()?).then_some(Self { scheme, name, port })
    }

    fn to_canonical_string(&self, wildcard: &str) -> String {
        let default_port = |scheme: &str| if scheme == "https" { 443 } else { 80 };
        let port = self.port.filter(|port| self.scheme.as_deref().map(default_port) != Some(*port));
        let scheme = self.scheme.as_ref().map(|scheme| format!("{scheme}://")).unwrap_or_default();
        let port = port.map(|port| format!(":{port}")).unwrap_or_default();
        format!("{scheme}{wildcard}{}{port}", self.name)
    }
}

/// Parses an allowlist entry, returning the host and whether it is a wildcard.
fn parse_entry(text: &str) -> Option<(Host, bool)> {
    let text = text.trim().trim_end_matches('/');
    let (scheme, rest) = text.split_at(text.find("://").map_or(0, |offset| offset + 3));
    let domain = rest.strip_prefix("*.");
    let host = Host::parse(&format!("{scheme}{}", domain.unwrap_or(rest)))?;
    let is_host_only = !rest.contains(['/', '?', '#', '@', '\\']);
    let is_specific_enough = domain.is_none() || psl::domain_str(&host.name).is_some();
    (is_host_only && is_specific_enough).then_some((host, domain.is_some()))
}

/// Validates the `hosts` field and returns its entries in canonical form.
pub fn normalise_hosts(entries: &[String]) -> Result<Vec<String>, Vec<FieldProblem>> {
    if !(1..=MAX_HOSTS).contains(&entries.len()) {
        let message = format!("must list 1 to {MAX_HOSTS} hosts that may receive the secret");
        return Err(vec![FieldProblem::new("hosts", message)]);
    }

    let mut hosts = Vec::new();
    let mut problems = Vec::new();
    for (index, text) in entries.iter().enumerate() {
        match parse_entry(text).map(|(host, is_wildcard)| {
            host.to_canonical_string(if is_wildcard { "*." } else { "" })
        }) {
            Some(host) if hosts.contains(&host) => {}
            Some(host) => hosts.push(host),
            None => {
                problems.push(FieldProblem::new(format!("hosts[{index}]"), INVALID_HOST_MESSAGE))
            }
        }
    }
    if problems.is_empty() { Ok(hosts) } else { Err(problems) }
}

/// Returns the narrowest entry that allows `destination`.
pub(super) fn entry_for(destination: &str) -> Option<String> {
    Some(Host::parse(destination)?.to_canonical_string(""))
}

/// Returns `true` if any entry in `hosts` matches `destination`, which is a URL or `host:port`.
pub(super) fn is_allowed(hosts: &[String], destination: &str) -> bool {
    let Some(destination) = Host::parse(destination) else { return false };
    hosts.iter().filter_map(|text| parse_entry(text)).any(|(host, is_wildcard)| {
        let subdomain = destination.name.strip_suffix(&host.name);
        subdomain.is_some_and(
            |prefix| if is_wildcard { prefix.ends_with('.') } else { prefix.is_empty() },
        ) && (host.scheme.is_none() || host.scheme == destination.scheme)
            && (host.port.is_none() || host.port == destination.port)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allowlist_entry_permits_only_matching_hosts() {
        for (entry, destination, expected) in [
            ("api.example.com", "https://API.example.com./x", true),
            ("api.example.com", "api.example.com:5432", true),
            ("api.example.com", "https://api.example.com.other.test", false),
            ("api.example.com", "https://api.example.com@other.test", false),
            ("api.example.com", "https://myapi.example.com", false),
            ("*.example.com", "https://a.b.example.com", true),
            ("*.example.com", "https://example.com", false),
            ("*.example.com", "https://myexample.com", false),
            ("https://api.example.com", "wss://api.example.com:443/x", true),
            ("https://api.example.com", "http://api.example.com:443", false),
            ("https://api.example.com", "https://api.example.com:8443", false),
            ("db.example.com:5432", "db.example.com:5433", false),
            ("::1", "http://[::1]:8080", true),
        ] {
            let hosts = normalise_hosts(&[entry.to_owned()]).unwrap();
            assert_eq!(is_allowed(&hosts, destination), expected, "{entry} {destination}");
        }
    }

    #[test]
    fn allowed_hosts_are_normalised_and_deduplicated() {
        let entries = [" HTTPS://Api.Example.com:443/ ", "https://api.example.com", "*.bücher.de"];
        let hosts = normalise_hosts(&entries.map(str::to_owned)).unwrap();
        assert_eq!(hosts, ["https://api.example.com", "*.xn--bcher-kva.de"]);
        for invalid in ["*", "*.com", "", "https://a.test/v1", "a.test,b.test", "me@a.test"] {
            assert!(normalise_hosts(&[invalid.to_owned()]).is_err(), "{invalid}");
        }
    }
}
