//! Selects the base URL for each operation.

use super::document::{Document, Operation, Version, entries, items, plain};
use anyhow::{Result, anyhow, ensure};
use hyperverge_protocol::egress::UrlError;
use hyperverge_protocol::egress::parse_url;
use serde_json::Value;
use url::{Host, Url};

/// A server declared in an OpenAPI document.
#[derive(Debug, Clone, Default)]
struct Server {
    /// The absolute URL, or `None` if the URL is relative or uses a variable with no default.
    url: Option<Url>,
    path: String,
    /// Whether this is a local development server, such as `localhost`.
    is_local: bool,
    is_relative: bool,
}

#[derive(Debug)]
pub(super) struct Servers {
    /// The value of `--base-url`.
    given: Option<Url>,
    /// The URL that the document was fetched from.
    location: Option<Url>,
    shared: Server,
    /// Whether the document lists several servers that differ in ways that `--base-url` doesn't
    /// override.
    has_choice: bool,
}

/// Parses a base URL, which must not have a query or fragment.
pub(super) fn base_url(text: &str) -> Result<Url, BaseUrlError> {
    let url = parse_url(text).map_err(BaseUrlError::Invalid)?;
    match url.query().or(url.fragment()) {
        Some(_) => Err(BaseUrlError::HasQueryOrFragment),
        None => Ok(url),
    }
}

impl Servers {
    pub(super) fn new(
        document: Document<'_>,
        (given, location): (Option<&str>, Option<&Url>),
        operations: &[&Operation<'_>],
    ) -> Result<Self> {
        let given =
            given.map(base_url).transpose().map_err(|why| anyhow!("--base-url: it {why}"))?;
        let mut servers = Self {
            given,
            location: location.cloned(),
            shared: Server::default(),
            has_choice: false,
        };

        let all = match document.version {
            Version::Swagger2 => vec![swagger_server(document.root, location)],
            Version::OpenApi30 | Version::OpenApi31 => listed(document.root),
        };
        let relative = || Server { is_relative: true, ..Server::default() };
        servers.shared = servers.best(&all).unwrap_or_else(relative);
        servers.has_choice = match &servers.given {
            Some(given) => {
                given.path() == "/" && all.iter().any(|one| one.path != servers.shared.path)
            }
            None => all.len() > 1,
        };

        ensure!(
            operations.is_empty() || operations.iter().any(|one| servers.url(one).is_some()),
            "the document names no absolute server. Add --base-url, such as https://api.example.com"
        );
        Ok(servers)
    }

    /// Returns the base URL for an operation, or a message explaining why it has none.
    pub(super) fn of(&self, operation: &Operation<'_>) -> Result<Url, String> {
        let own = self.own_server(operation).and_then(|server| server.url);
        if let (Some(_), Some(own), Some(shared)) = (&self.given, own, &self.shared.url)
            && own.origin() != shared.origin()
        {
            return Err("it has another server than the one that --base-url replaces".to_owned());
        }
        self.url(operation).ok_or_else(|| "it has no absolute server. Add --base-url".to_owned())
    }

    /// Returns a warning that identifies the selected server, if the choice was ambiguous.
    pub(super) fn warning(&self) -> Option<String> {
        if !self.has_choice {
            return None;
        }
        let url = self.url_of(self.shared.clone())?;
        Some(format!(
            "the document has several, and the monitors use {url}. --base-url with a path chooses another"
        ))
    }

    fn url(&self, operation: &Operation<'_>) -> Option<Url> {
        self.url_of(self.own_server(operation).unwrap_or_else(|| self.shared.clone()))
    }

    fn url_of(&self, server: Server) -> Option<Url> {
        let beside = || self.location.as_ref()?.origin().ascii_serialization().parse().ok();
        let mut url = match &self.given {
            Some(given) if given.path() != "/" => return Some(given.clone()),
            Some(given) => given.clone(),
            None => (server.url.or_else(|| self.shared.url.clone()))
                .or_else(|| beside().filter(|_| server.is_relative))?,
        };
        url.set_path(&server.path);
        Some(url)
    }

    fn own_server(&self, operation: &Operation<'_>) -> Option<Server> {
        self.best(&listed(operation.fields)).or_else(|| self.best(&listed(operation.item)))
    }

    /// Picks the most suitable server.
    ///
    /// A server on the same origin as `--base-url` or the document is preferred. Otherwise, this
    /// picks the first server that supplies the missing host or path, preferring local servers only
    /// if that origin is local.
    fn best(&self, servers: &[Server]) -> Option<Server> {
        let known = self.given.as_ref().or(self.location.as_ref());
        let rank = |server: &&Server| {
            let is_there = known
                .zip(server.url.as_ref())
                .is_some_and(|(known, url)| known.origin() == url.origin());
            let lacks_host = server.url.is_none()
                && self.given.is_none()
                && !(server.is_relative && known.is_some());
            let is_elsewhere =
                !server.is_relative && server.is_local != known.is_some_and(is_local);
            (!is_there, lacks_host, is_elsewhere, self.given.is_some() && server.path.is_empty())
        };
        servers.iter().min_by_key(rank).cloned()
    }
}

fn is_local(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost" || name.ends_with(".localhost"),
        Some(Host::Ipv4(address)) => address.is_loopback() || address.is_unspecified(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

fn listed(parent: &Value) -> Vec<Server> {
    items(&parent["servers"]).filter_map(server).collect()
}

fn server(fields: &Value) -> Option<Server> {
    let mut text = fields["url"].as_str()?.trim().to_owned();
    for (name, variable) in entries(&fields["variables"]) {
        if let Some(default) = variable.get("default").map(plain) {
            // Escape braces in the default, because they could otherwise be expanded again by each
            // later variable.
            text = text.replace(&format!("{{{name}}}"), &default.replace('{', "%7B"));
        }
    }

    // Detect URLs that have a host but no scheme, such as `localhost:8080/v1` and
    // `api.example.com/v1`.
    let first = text.split('/').next().unwrap_or_default();
    let is_host = first == "localhost"
        || first.contains([':', '{'])
        || first.contains(|c: char| c.is_ascii_alphabetic())
            && first
                .rsplit_once('.')
                .is_some_and(|(_, end)| end.starts_with(|c: char| c.is_ascii_alphabetic()));
    let after_scheme =
        text.split_once("//").map(|(_, rest)| rest).or(is_host.then_some(text.as_str()));
    let path = match after_scheme {
        Some(rest) => rest.find('/').map_or("", |at| &rest[at..]),
        None => text.trim_start_matches('.'),
    };

    let is_local = after_scheme
        .and_then(|rest| Url::parse(&format!("http://{rest}")).ok())
        .is_some_and(|url| is_local(&url));
    let url = if text.contains('{') { None } else { base_url(&text).ok() };
    Some(Server {
        url,
        path: path.trim_end_matches('/').to_owned(),
        is_local,
        is_relative: after_scheme.is_none(),
    })
}

fn swagger_server(root: &Value, location: Option<&Url>) -> Server {
    let has = |scheme: &str| items(&root["schemes"]).any(|listed| listed == scheme);
    let is_plain =
        !has("https") && (has("http") || location.is_some_and(|it| it.scheme() == "http"));
    let scheme = if is_plain { "http" } else { "https" };
    let host = root["host"].as_str().filter(|host| !host.is_empty());
    let url = host.and_then(|host| base_url(&format!("{scheme}://{host}")).ok());
    let path = root["basePath"].as_str().unwrap_or_default().to_owned();
    Server { url, path, is_local: false, is_relative: host.is_none() }
}

/// The reason a URL can't be used as the base URL of an API.
#[derive(Debug, thiserror::Error)]
pub enum BaseUrlError {
    #[error("{0}")]
    Invalid(UrlError),
    #[error("must have no query and no fragment")]
    HasQueryOrFragment,
}
