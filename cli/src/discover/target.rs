//! What a source has found.

use super::endpoint::Endpoint;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most targets of one source.
const TARGETS: usize = 10_000;

/// Labels or annotations. The targets of one object share them.
pub(super) type Texts = Arc<BTreeMap<String, String>>;

#[derive(Debug, Clone)]
pub(super) struct Target {
    /// Names it in messages, such as `Ingress shop/web (shop.example.com)`.
    pub(super) origin: String,
    /// It depends on nothing but the target's identity, so other targets never change it.
    pub(super) name: String,
    /// A target with an error is still listed, so that its monitor does not count as vanished.
    pub(super) endpoint: Result<Endpoint, String>,
    /// The labels that its monitors get.
    pub(super) monitor_labels: Texts,
    pub(super) labels: Texts,
    /// Absent for a target of Prometheus.
    pub(super) object: Option<Object>,
}

/// An object of Kubernetes.
#[derive(Debug, Clone)]
pub(super) struct Object {
    pub(super) kind: &'static str,
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) annotations: Texts,
}

/// The result of reading a source once.
#[derive(Debug, Default)]
pub(super) struct Listing {
    pub(super) targets: Vec<Target>,
    /// What has no address to check, such as a wildcard host.
    pub(super) notes: Vec<String>,
    /// The parts that could not be read. With any, a missing target may still exist.
    pub(super) failures: Vec<String>,
}

impl Listing {
    pub(super) fn add(&mut self, target: Target) -> anyhow::Result<()> {
        anyhow::ensure!(self.targets.len() < TARGETS, "there are more than {TARGETS} targets");
        self.targets.push(target);
        Ok(())
    }

    pub(super) fn note_failure(&mut self, part: &str, result: anyhow::Result<()>) {
        self.failures.extend(result.err().map(|error| format!("{part}: {error:#}")));
    }
}
