//! Serves status pages on custom domains.
//!
//! A custom domain serves only its page, unless the operator sets `server.console_on_page_hosts`.
//! Heartbeat pings, health checks and agent connections work on every domain.

use super::PageCache;
use axum::extract::Request;
use http::Uri;
use http::uri::PathAndQuery;
use hyperverge_control_base::settings::ServerSettings;
use hyperverge_protocol::LINK_PATH;
use std::collections::BTreeMap;

/// A path that never matches a status page.
const NOT_FOUND_PATH: &str = "/status/-";
const HEALTH_PATHS: [&str; 3] = ["/health", "/live", "/ready"];
/// Control plane paths, other than health checks, that could collide with a page name.
const RESERVED_PATHS: [&str; 3] = ["/metrics", "/monitors", "/ui"];

/// The custom domains of all status pages.
#[derive(Debug, Default)]
pub(super) struct CustomDomains {
    /// Maps each domain to its page's current name, followed by any former names.
    pub(super) pages: BTreeMap<String, Vec<String>>,
}

/// Whether a custom domain serves only its status page, or is shared with the control plane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DomainMode {
    Exclusive,
    Shared,
}

impl CustomDomains {
    /// Returns the names of the page served on `host`, and the domain's mode.
    fn find(&self, host: &str, settings: &ServerSettings) -> Option<(&[String], DomainMode)> {
        let names = self.pages.get(host)?;
        if !settings.allows_page_host(host) {
            return None;
        }

        // A page cannot take over the console's host.
        let public_url = url::Url::parse(&settings.public_url).ok();
        let console_host = public_url.as_ref().and_then(url::Url::host_str).unwrap_or_default();
        let mode =
            if settings.console_on_page_hosts { DomainMode::Shared } else { DomainMode::Exclusive };
        (console_host.trim_end_matches('.') != host).then_some((names.as_slice(), mode))
    }
}

/// Rewrites the URI of a request for a custom domain, so that it is routed to the status page.
///
/// A match with any of `requested_hosts` is enough, so that a visitor can't reach the console by
/// adding a host to a forwarding header.
pub fn rewrite_for_custom_domain(
    cache: &PageCache,
    settings: &ServerSettings,
    requested_hosts: &[String],
    mut request: Request,
) -> Request {
    let domains = cache.custom_domains();
    let page = requested_hosts.iter().find_map(|authority| {
        let host = authority.split(':').next()?.trim_end_matches('.').to_lowercase();
        domains.find(&host, settings)
    });
    let path = request.uri().path();
    let Some(path) =
        page.and_then(|(names, mode)| rewrite_path(path, page_name_for_path(path, names)?, mode))
    else {
        return request;
    };

    let path = match request.uri().query() {
        Some(query) => format!("{path}?{query}"),
        None => path,
    };
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = PathAndQuery::try_from(path).ok();
    *request.uri_mut() =
        Uri::from_parts(parts).unwrap_or_else(|_| Uri::from_static(NOT_FOUND_PATH));
    request
}

/// Returns the page name that `path` refers to, defaulting to the page's current name.
fn page_name_for_path<'a>(path: &str, names: &'a [String]) -> Option<&'a str> {
    let matching_name =
        names.iter().find(|name| !HEALTH_PATHS.contains(&path) && is_page_path(path, name));
    matching_name.or(names.first()).map(String::as_str)
}

/// Maps a path on a custom domain to an internal path. Returns `None` if no rewrite is needed.
fn rewrite_path(path: &str, name: &str, mode: DomainMode) -> Option<String> {
    let is_health = HEALTH_PATHS.contains(&path);
    let is_shared = mode == DomainMode::Shared;
    let status_path = path.strip_prefix("/status").filter(|rest| rest.starts_with('/'));
    match path {
        "/" => Some(format!("/status/{name}")),
        "/pages.css" => None,
        _ if is_shared && (is_health || RESERVED_PATHS.contains(&path)) => None,
        _ if is_page_path(path, name) => Some(format!("/status{path}")),
        // A proxy that exposes only `/status/` may forward the custom domain as the host.
        _ if status_path.is_some_and(|path| is_page_path(path, name)) => None,
        _ if is_shared || is_health || path.starts_with("/ping/") || path == LINK_PATH => None,
        _ => Some(NOT_FOUND_PATH.to_owned()),
    }
}

/// Returns `true` if `path` belongs to the page called `name`.
fn is_page_path(path: &str, name: &str) -> bool {
    match path.split('/').skip(1).collect::<Vec<_>>()[..] {
        ["status.css" | "status.js" | "pages.css"] => true,
        [file] => file.split('.').next() == Some(name),
        [page, "subscribe"] | [page, "confirm", _] => page == name,
        // Accept any page name, so that unsubscribe links in old emails survive a rename.
        [_, "unsubscribe", _] => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_paths_are_rewritten_on_custom_domain() {
        for (path, expected) in [
            ("/", "/status/store"),
            ("/store", "/status/store"),
            ("/store.atom", "/status/store.atom"),
            ("/store/subscribe", "/status/store/subscribe"),
            ("/store/confirm/x", "/status/store/confirm/x"),
            ("/earlier/unsubscribe/x", "/status/earlier/unsubscribe/x"),
            ("/status.css", "/status/status.css"),
        ] {
            for mode in [DomainMode::Exclusive, DomainMode::Shared] {
                assert_eq!(rewrite_path(path, "store", mode).as_deref(), Some(expected), "{path}");
            }
        }
    }

    #[test]
    fn dedicated_status_domain_blocks_other_routes_except_ping_and_health() {
        for path in ["/api/v1/monitors", "/metrics", "/ui/", "/status/other", "/stores"] {
            assert_eq!(
                rewrite_path(path, "store", DomainMode::Exclusive).as_deref(),
                Some(NOT_FOUND_PATH),
                "{path}"
            );
        }
        for path in ["/ping/key", "/ping/key/fail", "/ready", "/live", "/health", "/link"] {
            assert_eq!(rewrite_path(path, "store", DomainMode::Exclusive), None, "{path}");
        }
    }

    #[test]
    fn custom_domain_also_serves_its_page_under_status() {
        for path in ["/status/store", "/status/store/subscribe", "/status/pages.css"] {
            assert_eq!(rewrite_path(path, "store", DomainMode::Exclusive), None, "{path}");
        }
    }

    #[test]
    fn status_page_name_cannot_shadow_built_in_routes() {
        let paths = "/ping/key /ping/key/0 /ready /live /health /metrics /api/v1/monitors /monitors \
            /monitors/id /auth/login /ui /ui/monitors /assets/a.js /status/other /status/a/subscribe";
        for path in paths.split_whitespace() {
            let name = path.split('/').nth(1).expect("a first part");
            assert_eq!(rewrite_path(path, name, DomainMode::Shared), None, "{path}");
        }
    }
}
