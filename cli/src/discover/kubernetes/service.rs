//! Discovers the in-cluster address of a `Service`.

use super::object::{Metadata, PATH, PORT, Site, Spec};
use crate::discover::endpoint::Scheme;
use serde::Deserialize;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Service {
    ports: Vec<Port>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Port {
    name: String,
    port: u16,
    protocol: Option<String>,
    app_protocol: Option<String>,
}

impl Port {
    fn scheme(&self) -> Option<Scheme> {
        // By convention, port names such as `http-metrics` start with the protocol.
        let protocol = self.app_protocol.as_deref().or(self.name.split('-').next())?;
        Scheme::parse(protocol).ok()
    }
}

impl Spec for Service {
    const KIND: &str = "Service";
    const API: &str = "api/v1";
    const PLURAL: &str = "services";
    const NEEDS_ANNOTATION: bool = true;

    fn sites(&self, metadata: &Metadata) -> Vec<Site> {
        let named = metadata.annotation(PORT);
        let is_chosen = |port: &&Port| {
            port.protocol.as_deref().is_none_or(|protocol| protocol == "TCP")
                && named.is_none_or(|named| named == port.name || named == port.port.to_string())
        };
        let chosen = self.ports.iter().find(is_chosen);
        let usual = if metadata.annotation(PATH).is_some() { Scheme::Http } else { Scheme::Tcp };
        vec![Site {
            host: format!("{}.{}.svc", metadata.name, metadata.namespace),
            scheme: chosen.and_then(Port::scheme).unwrap_or(usual),
            port: chosen.map_or_else(|| metadata.port(None), |chosen| Ok(Some(chosen.port))),
            path: "/".to_owned(),
        }]
    }
}
