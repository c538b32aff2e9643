//! Annotation handling and target naming shared by all Kubernetes object kinds.

use crate::discover::endpoint::{Endpoint, Scheme};
use crate::discover::target::{Listing, Object, Target, Texts};
use hyperverge_import::name;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};

const DISCOVER: &str = "hyperverge/discover";
pub(super) const PATH: &str = "hyperverge/path";
pub(super) const PORT: &str = "hyperverge/port";
const SCHEME: &str = "hyperverge/scheme";
/// The label that cert-manager sets on the short-lived Ingresses and routes it creates for ACME
/// challenges.
const ACME_SOLVER: &str = "acme.cert-manager.io/http01-solver";

/// The `spec` of a Kubernetes object kind that can yield targets.
pub(super) trait Spec: DeserializeOwned {
    const KIND: &str;
    const API: &str;
    const PLURAL: &str;
    /// Whether the kind may be missing from a cluster.
    const IS_OPTIONAL: bool = false;
    /// Whether objects must opt in with [`DISCOVER_ANNOTATION`].
    const NEEDS_ANNOTATION: bool = false;

    fn sites(&self, metadata: &Metadata) -> Vec<Site>;
}

/// A host exposed by an object, before annotation overrides are applied.
#[derive(Debug)]
pub(super) struct Site {
    pub(super) host: String,
    pub(super) scheme: Scheme,
    pub(super) port: Result<Option<u16>, String>,
    pub(super) path: String,
}

#[derive(Debug, Deserialize)]
pub(super) struct Item<S> {
    metadata: Metadata,
    spec: Option<S>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Metadata {
    pub(super) name: String,
    pub(super) namespace: String,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

impl Metadata {
    pub(super) fn annotation(&self, key: &str) -> Option<&str> {
        self.annotations.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the port from the annotation, or `default` if there is no annotation.
    pub(super) fn port(&self, usual: Option<u16>) -> Result<Option<u16>, String> {
        let Some(text) = self.annotation(PORT) else { return Ok(usual) };
        text.parse().map(Some).map_err(|_| format!("{PORT} is `{text}`, which is not a port"))
    }

    fn is_wanted(&self, usual: bool) -> Result<bool, String> {
        match self.annotation(DISCOVER).map(str::to_lowercase).as_deref() {
            None => Ok(usual),
            Some("true" | "yes" | "on" | "1") => Ok(true),
            Some("false" | "no" | "off" | "0") => Ok(false),
            Some(other) => Err(format!("{DISCOVER} is `{other}`, and must be true or false")),
        }
    }

    fn endpoint(&self, site: &Site) -> Result<Endpoint, String> {
        self.is_wanted(true)?;
        let scheme = self.annotation(SCHEME).map_or(Ok(site.scheme), Scheme::parse)?;
        let path = self.annotation(PATH).unwrap_or(&site.path);
        Endpoint::new(scheme, &site.host, site.port.clone()?, path)
    }
}

impl<S: Spec> Item<S> {
    /// Adds one target to `listing` for each of the object's hosts.
    pub(super) fn add_to(&self, listing: &mut Listing) -> anyhow::Result<()> {
        let metadata = &self.metadata;
        let is_usual = !S::NEEDS_ANNOTATION && !metadata.labels.contains_key(ACME_SOLVER);
        if metadata.is_wanted(is_usual) == Ok(false) {
            return Ok(());
        }

        let (namespace, name) = (metadata.namespace.clone(), metadata.name.clone());
        let title = format!("{} {namespace}/{name}", S::KIND);
        let sites = self.spec.as_ref().map(|spec| spec.sites(metadata)).unwrap_or_default();
        if sites.is_empty() {
            listing.notes.push(format!("{title}: it names no host"));
        }

        let monitor_labels = Texts::new([("namespace".to_owned(), namespace.clone())].into());
        let labels = Texts::new(metadata.labels.clone());
        let annotations = Texts::new(metadata.annotations.clone());
        let object = Object { kind: S::KIND, namespace, name, annotations };

        let mut hosts = BTreeSet::new();
        for site in sites.iter().filter(|site| hosts.insert(&site.host)) {
            let origin = format!("{title} ({})", site.host);
            if site.host.contains('*') {
                listing.notes.push(format!("{origin}: a wildcard has no address to check"));
                continue;
            }
            let identity = [S::KIND, &object.namespace, &object.name, &site.host].join("/");
            listing.add(Target {
                origin,
                name: name::with_hash_suffix(&name::slugify(&site.host), &identity),
                endpoint: metadata.endpoint(site),
                monitor_labels: monitor_labels.clone(),
                labels: labels.clone(),
                object: Some(object.clone()),
            })?;
        }
        Ok(())
    }
}

/// Returns the shortest path that isn't a pattern, or `/` if there is none. AWS prefixes such as
/// `/users/*` are treated as `/users`.
pub(super) fn plain_path<'a>(paths: impl Iterator<Item = &'a str>) -> String {
    let paths = paths.map(|path| {
        path.strip_suffix("/*").map_or(path, |it| if it.is_empty() { "/" } else { it })
    });
    let is_pattern = |path: &str| {
        path.contains(['*', '(', '[', '{', '^', '$', '|', '?', '\\']) || path.contains(".+")
    };
    let plain = paths.filter(|path| !is_pattern(path));
    plain.min_by_key(|path| (path.len(), *path)).unwrap_or("/").to_owned()
}
