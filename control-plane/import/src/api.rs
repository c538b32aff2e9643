//! What only the import of an API needs: its prefix, and what a later import compares.

use crate::draft::Draft;
use crate::imported::{Imported, slug};
use crate::resource;
use hyperverge_control_core::secrets::redact_target;
use serde_json::Value;
use std::collections::BTreeSet;
use url::Url;

/// A monitor as its file has it.
#[derive(Debug)]
pub struct ImportedMonitor {
    pub name: String,
    /// What the source calls it, such as `GET /orders`.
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

    /// Who gets the credentials of the monitors: the origins of their requests, and their token URLs.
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

    /// The beginning of the names and variables of an API. Warns if other APIs may have the same.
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
