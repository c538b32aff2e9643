//! Discovers targets from `Ingress` objects.

use super::object::{Metadata, Site, Spec, plain_path};
use crate::discover::endpoint::Scheme;
use serde::Deserialize;
use std::collections::BTreeMap;

const AWS_PORTS: &str = "alb.ingress.kubernetes.io/listen-ports";
const AWS_CERTIFICATE: &str = "alb.ingress.kubernetes.io/certificate-arn";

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
    /// Returns `true` if this TLS entry applies to `host`. An entry without hosts selects the
    /// controller's default certificate, so it always applies.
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
            let usual = if has_tls { Scheme::Https } else { Scheme::Http };
            let (scheme, port) = aws_listener(metadata).unwrap_or((usual, None));
            Site {
                host: host.clone(),
                scheme,
                port: metadata.port(port),
                path: plain_path(
                    rules.flat_map(|rule| &rule.http.paths).map(|one| one.path.as_str()),
                ),
            }
        };
        self.rules.iter().filter(|rule| !rule.host.is_empty()).map(site).collect()
    }
}

/// Returns the scheme and port from AWS load balancer annotations, preferring HTTPS. These load
/// balancers don't need a `tls` section.
fn aws_listener(metadata: &Metadata) -> Option<(Scheme, Option<u16>)> {
    let Some(ports) = metadata.annotation(AWS_PORTS) else {
        return metadata.annotation(AWS_CERTIFICATE).map(|_| (Scheme::Https, None));
    };
    let listeners: Vec<BTreeMap<String, u16>> = serde_json::from_str(ports).ok()?;
    let listener = |(protocol, scheme, usual): (&str, Scheme, u16)| {
        let ports = listeners.iter().filter_map(|listener| listener.get(protocol).copied());
        let port = ports.min_by_key(|port| *port != usual)?;
        Some((scheme, (port != usual).then_some(port)))
    };
    [("HTTPS", Scheme::Https, 443), ("HTTP", Scheme::Http, 80)].into_iter().find_map(listener)
}
