//! Lists the agent packages in `server.agent_packages`, with their checksums.

use crate::limits::AGENT_PACKAGES;
use hyperverge_logging::warn;
use sha2::{Digest, Sha256};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use tokio::sync::Mutex;

/// A deb or RPM package of the agent.
#[derive(Debug, Clone)]
pub(super) struct Package {
    pub(super) name: String,
    pub(super) path: PathBuf,
    pub(super) bytes: u64,
    pub(super) sha256: String,
    modified: SystemTime,
}

/// Caches the package listing, so that only changed files need to be hashed again.
#[derive(Debug, Default)]
pub(crate) struct PackageFolder {
    known: Arc<Mutex<Vec<Package>>>,
}

impl PackageFolder {
    /// Lists the packages in `dir`, most recently modified first. A missing directory is treated as
    /// empty.
    pub(super) async fn list(&self, folder: &str) -> Vec<Package> {
        let (mut known, folder) = (self.known.clone().lock_owned().await, PathBuf::from(folder));
        let listing = tokio::task::spawn_blocking(move || {
            *known = read(&folder, &known);
            known.clone()
        });
        listing.await.unwrap_or_default()
    }
}

fn read(folder: &Path, known: &[Package]) -> Vec<Package> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let described = names.filter(|name| is_package(name)).take(AGENT_PACKAGES).filter_map(|name| {
        let package = describe(folder, &name, known);
        package.inspect_err(|error| warn!(%error, name, "an agent's package is not served")).ok()
    });
    let mut packages: Vec<Package> = described.collect();
    packages.sort_by(|a, b| (b.modified, &b.name).cmp(&(a.modified, &a.name)));
    packages
}

/// Returns `true` if `name` is an agent package. Only safe characters are accepted, because the
/// name is embedded in the script and in URLs.
fn is_package(name: &str) -> bool {
    let is_plain = name.bytes().all(|it| it.is_ascii_alphanumeric() || b"._+~-".contains(&it));
    let is_deb = name.starts_with("hyperverge-agent_") && name.ends_with(".deb");
    is_plain && (is_deb || (name.starts_with("hyperverge-agent-") && name.ends_with(".rpm")))
}

fn describe(folder: &Path, name: &str, known: &[Package]) -> io::Result<Package> {
    let path = folder.join(name);
    let metadata = std::fs::metadata(&path)?;
    let (bytes, modified) = (metadata.len(), metadata.modified()?);
    let same =
        known.iter().find(|it| (&it.path, it.bytes, it.modified) == (&path, bytes, modified));
    if let Some(package) = same {
        return Ok(package.clone());
    }

    let sha256 = hex::encode(Sha256::digest(std::fs::read(&path)?));
    Ok(Package { name: name.to_owned(), path, bytes, sha256, modified })
}
