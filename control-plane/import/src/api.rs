//! Helpers for importing API descriptions: name prefixes, and the data used to compare a re-import
//! with earlier output.

use crate::draft::Draft;
use crate::imported::{Imported, slug};
use crate::resource;
use hyperverge_control_core::secrets::redact_target;
use serde_json::Value;
use std::collections::BTreeSet;
use url::Url;

/// An imported monitor, in the form that is written to a resource file.
#[derive(Debug)]
pub struct ImportedMonitor {
    pub name: String,
    /// The name of the entry in the source document, such as `GET /orders`.
    pub origin: String,
    pub resource: Value,
}

impl Imported {
    pub fn monitors(&self) -> impl Iterator<Item = ImportedMonitor> {
        self.monitors.iter().map(|one| ImportedMonitor {
            name: one.spec.name.clone(),
            origin: one.origin.clone(),
            resource: resource::of(one),
        })
    }

    /// Returns every destination that receives the monitors' credentials: request origins and OAuth
    /// 2.0 token URLs.
    pub fn receivers(&self) -> BTreeSet<String> {
        let mut receivers = BTreeSet::new();
        for Draft { spec, .. } in &self.monitors {
            let steps = spec.flow.steps.iter().map(|step| step.address(&spec.target));
            let urls = steps.chain([spec.target.clone()]).filter_map(|it| Url::parse(&it).ok());
            receivers.extend(urls.map(|url| url.origin().ascii_serialization()));
            receivers.extend(spec.oauth2_clients().map(|client| redact_target(&client.token_url)));
        }
        receivers
    }

    /// Chooses the prefix for an API's monitor and variable names, and warns if it might collide
    /// with another API's prefix.
    pub(super) fn prefix(&mut self, given: Option<&str>, title: &str) -> String {
        const COMMON: [&str; 6] =
            ["api", "fastapi", "monitor", "new-collection", "openapi-definition", "swagger"];
        let prefix = crate::name::prefix(given.unwrap_or(title));
        let is_cut = prefix != slug(given.unwrap_or(title));
        if is_cut || (given.is_none() && COMMON.contains(&prefix.as_str())) {
            let what = format!(
                "names and variables begin with `{prefix}`. Another API with a similar title would share \
                them, and get the credentials of this one. Choose a short --prefix for each API"
            );
            self.warn("the title", what);
        }
        prefix
    }
}
