//! Chooses the URL below which the path of an operation lies.

use super::document::{Document, Operation, Version, entries, items, plain};
use anyhow::{Result, ensure};
use hyperverge_protocol::egress::parse_url;
use serde_json::Value;
use url::Url;

/// A server of a document.
#[derive(Debug, Clone, Default)]
struct Server {
    /// `None` if the URL is relative, or has a variable without a default.
    url: Option<Url>,
    path: String,
}

#[derive(Debug)]
pub(super) struct Servers {
    /// The value of `--base-url`.
    given: Option<Url>,
    shared: Server,
}

/// Reads `--base-url`.
pub(super) fn base_url(text: &str) -> Result<Url, String> {
    let url = parse_url(text).map_err(|rule| format!("it {rule}"))?;
    match url.query().or(url.fragment()) {
        Some(_) => Err("it must have no query and no fragment".to_owned()),
        None => Ok(url),
    }
}

impl Servers {
    pub(super) fn new(
        document: Document<'_>,
        given: Option<Url>,
        operations: &[&Operation<'_>],
    ) -> Result<Self> {
        let shared = match document.version {
            Version::Swagger2 => swagger_server(document.root),
            Version::OpenApi30 | Version::OpenApi31 => listed(document.root).unwrap_or_default(),
        };
        let servers = Self { given, shared };
        ensure!(
            operations.is_empty() || operations.iter().any(|one| servers.url(one).is_some()),
            "the document names no absolute server. Add --base-url, such as https://api.example.com"
        );
        Ok(servers)
    }

    /// `Err` says why the operation has no server.
    pub(super) fn of(&self, operation: &Operation<'_>) -> Result<Url, String> {
        let own = own_server(operation).and_then(|server| server.url);
        if let (Some(_), Some(own), Some(shared)) = (&self.given, own, &self.shared.url)
            && own.origin() != shared.origin()
        {
            return Err("it has another server than the one that --base-url replaces".to_owned());
        }
        self.url(operation).ok_or_else(|| "it has no absolute server. Add --base-url".to_owned())
    }

    fn url(&self, operation: &Operation<'_>) -> Option<Url> {
        let server = own_server(operation).unwrap_or_else(|| self.shared.clone());
        let mut url = match &self.given {
            Some(given) if given.path() != "/" => return Some(given.clone()),
            Some(given) => given.clone(),
            None => server.url.or_else(|| self.shared.url.clone())?,
        };
        url.set_path(&server.path);
        Some(url)
    }
}

fn own_server(operation: &Operation<'_>) -> Option<Server> {
    listed(operation.fields).or_else(|| listed(operation.item))
}

/// The first absolute one of the `servers`, or else the first one.
fn listed(parent: &Value) -> Option<Server> {
    let servers = || items(&parent["servers"]).filter_map(server);
    servers().find(|server| server.url.is_some()).or_else(|| servers().next())
}

fn server(fields: &Value) -> Option<Server> {
    let mut text = fields["url"].as_str()?.trim().to_owned();
    for (name, variable) in entries(&fields["variables"]) {
        if let Some(default) = variable.get("default").map(plain) {
            // A default with braces could make the text grow with each variable.
            text = text.replace(&format!("{{{name}}}"), &default.replace('{', "%7B"));
        }
    }
    let path = match text.split_once("//") {
        Some((_, rest)) => rest.find('/').map_or("", |at| &rest[at..]),
        None if text.starts_with('/') => &text,
        None => "",
    };
    let url = base_url(&text).ok().filter(|_| !text.contains('{'));
    Some(Server { url, path: path.to_owned() })
}

fn swagger_server(root: &Value) -> Server {
    let has = |scheme: &str| items(&root["schemes"]).any(|listed| listed == scheme);
    let scheme = if has("http") && !has("https") { "http" } else { "https" };
    let url = root["host"].as_str().and_then(|host| base_url(&format!("{scheme}://{host}")).ok());
    Server { url, path: root["basePath"].as_str().unwrap_or_default().to_owned() }
}
