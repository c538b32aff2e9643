//! The targets found by a discovery source.

use super::endpoint::Endpoint;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum number of targets per source.
const MAX_TARGETS: usize = 10_000;

/// Labels or annotations, shared between all targets of one object.
pub(super) type SharedStringMap = Arc<BTreeMap<String, String>>;

#[derive(Debug, Clone)]
pub(super) struct Target {
    /// Identifies the target in messages, for example `Ingress shop/web (shop.example.com)`.
    pub(super) origin: String,
    /// A name derived only from the target's identity, so that it is unaffected by other targets.
    pub(super) name: String,
    /// The endpoint, or the reason it is invalid. Invalid targets stay listed so that they aren't
    /// treated as having disappeared.
    pub(super) endpoint: Result<Endpoint, String>,
    /// Labels to add to the target's monitors.
    pub(super) monitor_labels: SharedStringMap,
    pub(super) labels: SharedStringMap,
    /// The Kubernetes object behind the target, or `None` for a Prometheus target.
    pub(super) object: Option<Object>,
}

/// Metadata of a Kubernetes object.
#[derive(Debug, Clone)]
pub(super) struct Object {
    pub(super) kind: &'static str,
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) annotations: SharedStringMap,
}

/// The result of reading a source once.
#[derive(Debug, Default)]
pub(super) struct Listing {
    pub(super) targets: Vec<Target>,
    /// Messages about entries that have no address to check, such as wildcard hosts.
    pub(super) notes: Vec<String>,
    /// Errors from parts of the source that couldn't be read. If there are any, an unlisted target
    /// may still exist.
    pub(super) failures: Vec<String>,
}

impl Listing {
    pub(super) fn add(&mut self, target: Target) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.targets.len() < MAX_TARGETS,
            "there are more than {MAX_TARGETS} targets"
        );
        self.targets.push(target);
        Ok(())
    }

    pub(super) fn record_failure(&mut self, context: &str, result: anyhow::Result<()>) {
        self.failures.extend(result.err().map(|error| format!("{context}: {error:#}")));
    }
}
