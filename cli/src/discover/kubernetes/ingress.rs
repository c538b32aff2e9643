//! The hosts of an Ingress.

use super::object::{Metadata, Site, Spec, plain_path};
use crate::discover::endpoint::Scheme;
use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Ingress {
    rules: Vec<Rule>,
    tls: Vec<Tls>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Rule {
    host: String,
    http: Http,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Http {
    paths: Vec<Path>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Path {
    path: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Tls {
    hosts: Vec<String>,
}

impl Tls {
    /// An entry without hosts stands for the controller's default certificate.
    fn covers(&self, host: &str) -> bool {
        let wildcard = host.split_once('.').map(|(_, domain)| format!("*.{domain}"));
        self.hosts.is_empty()
            || self.hosts.iter().any(|one| one == host || Some(one) == wildcard.as_ref())
    }
}

impl Spec for Ingress {
    const KIND: &str = "Ingress";
    const API: &str = "apis/networking.k8s.io/v1";
    const PLURAL: &str = "ingresses";

    fn sites(&self, metadata: &Metadata) -> Vec<Site> {
        let site = |Rule { host, .. }: &Rule| {
            let rules = self.rules.iter().filter(|rule| rule.host == *host);
            let has_tls = self.tls.iter().any(|tls| tls.covers(host));
            Site {
                host: host.clone(),
                scheme: if has_tls { Scheme::Https } else { Scheme::Http },
                port: metadata.port(None),
                path: plain_path(
                    rules.flat_map(|rule| &rule.http.paths).map(|one| one.path.as_str()),
                ),
            }
        };
        self.rules.iter().filter(|rule| !rule.host.is_empty()).map(site).collect()
    }
}
