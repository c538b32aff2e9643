//! Status pages with their own host name.
//!
//! Any editor can enter any name, also one at which others reach the control plane. So a page has
//! a name to itself only if that cannot disturb another organisation:
//!
//! | `server.page_hosts` | organisations | the name serves |
//! |---|---|---|
//! | lists the name | any | only the page |
//! | lists other names | any | only the control plane |
//! | is empty | one | only the page |
//! | is empty | several | the page, and the control plane at all of its paths except `/` |
//!
//! Reports of jobs and health checks work at every name.

use super::PageCache;
use axum::extract::Request;
use http::Uri;
use http::header::HOST;
use http::uri::PathAndQuery;
use hyperverge_control_base::settings::ServerSettings;
use std::collections::BTreeMap;

/// A path without a page.
const NOWHERE: &str = "/status/-";
const HEALTH: [&str; 3] = ["/health", "/live", "/ready"];
/// The control plane's other paths that a page could have as its name.
const OTHER_PATHS: [&str; 3] = ["/metrics", "/monitors", "/ui"];

/// The host names of pages.
#[derive(Debug, Default)]
pub(super) struct Hosts {
    /// The names of each page, by host: the present one, then the former ones.
    pub(super) pages: BTreeMap<String, Vec<String>>,
    pub(super) organisations: usize,
}

/// What a page's host name serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Use {
    OnlyPage,
    Both,
}

impl Hosts {
    /// The page at this host.
    fn find(&self, host: &str, settings: &ServerSettings) -> Option<(&[String], Use)> {
        let names = self.pages.get(host).filter(|_| settings.allows_page_host(host))?;
        // A page cannot take over the console's host.
        let public_url = url::Url::parse(&settings.public_url).ok();
        let console = public_url.as_ref().and_then(url::Url::host_str).unwrap_or_default();
        let is_shared = settings.page_hosts.is_empty() && self.organisations > 1;
        let usage = if is_shared { Use::Both } else { Use::OnlyPage };
        (console.trim_end_matches('.') != host).then_some((names.as_slice(), usage))
    }
}

/// Redirects a request for such a host to its page, inside this process.
pub fn at_own_host(cache: &PageCache, settings: &ServerSettings, mut request: Request) -> Request {
    let hosts = cache.hosts();
    if hosts.pages.is_empty() {
        return request;
    }
    let named = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    let named = named.or(request.uri().host()).unwrap_or_default();
    let host = named.split(':').next().unwrap_or_default().trim_end_matches('.').to_lowercase();
    let (page, path) = (hosts.find(&host, settings), request.uri().path());
    let Some(path) = page.and_then(|(names, usage)| directed(path, meant(path, names)?, usage))
    else {
        return request;
    };
    let path = match request.uri().query() {
        Some(query) => format!("{path}?{query}"),
        None => path,
    };
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = PathAndQuery::try_from(path).ok();
    *request.uri_mut() = Uri::from_parts(parts).unwrap_or_else(|_| Uri::from_static(NOWHERE));
    request
}

/// The name of the page that `path` uses, or else its present one.
fn meant<'a>(path: &str, names: &'a [String]) -> Option<&'a str> {
    let used = names.iter().find(|name| !HEALTH.contains(&path) && belongs(path, name));
    used.or(names.first()).map(String::as_str)
}

/// The path that serves a path of the page's own host. `None` if the path stays as it is.
fn directed(path: &str, name: &str, usage: Use) -> Option<String> {
    let is_health = HEALTH.contains(&path);
    let is_shared = usage == Use::Both;
    match path {
        "/" => Some(format!("/status/{name}")),
        "/pages.css" => None,
        _ if is_shared && (is_health || OTHER_PATHS.contains(&path)) => None,
        _ if belongs(path, name) => Some(format!("/status{path}")),
        _ if is_shared || is_health || path.starts_with("/ping/") => None,
        _ => Some(NOWHERE.to_owned()),
    }
}

/// Whether the page has this path.
fn belongs(path: &str, name: &str) -> bool {
    match path.split('/').skip(1).collect::<Vec<_>>()[..] {
        ["status.css" | "status.js"] => true,
        [file] => file.split('.').next() == Some(name),
        [page, "subscribe"] | [page, "confirm", _] => page == name,
        // Links in earlier mails also work after the page was renamed.
        [_, "unsubscribe", _] => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_keeps_its_paths_at_its_host() {
        for (path, leads) in [
            ("/", "/status/store"),
            ("/store", "/status/store"),
            ("/store.atom", "/status/store.atom"),
            ("/store/subscribe", "/status/store/subscribe"),
            ("/store/confirm/x", "/status/store/confirm/x"),
            ("/earlier/unsubscribe/x", "/status/earlier/unsubscribe/x"),
            ("/status.css", "/status/status.css"),
        ] {
            for usage in [Use::OnlyPage, Use::Both] {
                assert_eq!(directed(path, "store", usage).as_deref(), Some(leads), "{path}");
            }
        }
    }

    #[test]
    fn own_host_hides_the_control_plane_except_reports_and_health() {
        for path in ["/api/v1/monitors", "/metrics", "/ui/", "/status/other", "/stores"] {
            assert_eq!(directed(path, "store", Use::OnlyPage).as_deref(), Some(NOWHERE), "{path}");
        }
        for path in ["/ping/key", "/ping/key/fail", "/ready", "/live", "/health"] {
            assert_eq!(directed(path, "store", Use::OnlyPage), None, "{path}");
        }
    }

    #[test]
    fn name_of_a_page_takes_no_path_at_a_shared_host() {
        let paths = "/ping/key /ping/key/0 /ready /live /health /metrics /api/v1/monitors /monitors \
            /monitors/id /auth/login /ui /ui/monitors /assets/a.js /status/other /status/a/subscribe";
        for path in paths.split_whitespace() {
            let name = path.split('/').nth(1).expect("a first part");
            assert_eq!(directed(path, name, Use::Both), None, "{path}");
        }
    }
}
