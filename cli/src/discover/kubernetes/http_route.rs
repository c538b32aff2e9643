//! Discovers targets from Gateway API `HTTPRoute` objects.

use super::object::{ExposedHost, Metadata, Spec, shortest_literal_path};
use crate::discover::endpoint::Scheme;
use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct HttpRoute {
    hostnames: Vec<String>,
    parent_refs: Vec<Parent>,
    rules: Vec<Rule>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Parent {
    section_name: String,
    port: Option<u16>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Rule {
    matches: Vec<Match>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Match {
    path: Path,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Path {
    r#type: String,
    value: String,
}

impl Spec for HttpRoute {
    const KIND: &str = "HTTPRoute";
    const API_PATH: &str = "apis/gateway.networking.k8s.io/v1";
    const PLURAL: &str = "httproutes";
    const IS_OPTIONAL: bool = true;

    fn exposed_hosts(&self, metadata: &Metadata) -> Vec<ExposedHost> {
        // Infer the protocol from the parent references. Only the Gateway specifies it, and reading
        // the Gateway would require permissions in its namespace.
        let is_plain_http =
            |parent: &Parent| parent.port == Some(80) || parent.section_name == "http";
        let is_http = !self.parent_refs.is_empty() && self.parent_refs.iter().all(is_plain_http);

        let matches = self.rules.iter().flat_map(|rule| &rule.matches);
        let matches = matches.filter(|route_match| route_match.path.r#type != "RegularExpression");
        let path =
            shortest_literal_path(matches.map(|route_match| route_match.path.value.as_str()));
        let to_host = |host: &String| ExposedHost {
            host: host.clone(),
            scheme: if is_http { Scheme::Http } else { Scheme::Https },
            port: metadata.port_or(None),
            path: path.clone(),
        };
        self.hostnames.iter().map(to_host).collect()
    }
}
