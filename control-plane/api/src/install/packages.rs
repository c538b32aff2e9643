//! Lists the agent packages in `server.agent_packages`, with their checksums.

use crate::limits::MAX_AGENT_PACKAGES;
use sha2::{Digest, Sha256};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;
use tokio::sync::Mutex;
use tracing::warn;

/// A deb or RPM package of the agent.
#[derive(Debug, Clone)]
pub(super) struct Package {
    pub(super) name: String,
    pub(super) path: PathBuf,
    pub(super) size: u64,
    pub(super) sha256: String,
    modified_at: SystemTime,
}

/// Caches the package listing, so that only changed files need to be hashed again.
#[derive(Debug, Default)]
pub(crate) struct PackageCache {
    packages: Arc<Mutex<Vec<Package>>>,
}

impl PackageCache {
    /// Lists the packages in `dir`, sorted by name. A missing directory is treated as empty.
    pub(super) async fn list(&self, dir: &str) -> Vec<Package> {
        let mut cached_packages = self.packages.clone().lock_owned().await;
        let dir = PathBuf::from(dir);
        let listing = tokio::task::spawn_blocking(move || {
            *cached_packages = scan_directory(&dir, &cached_packages);
            cached_packages.clone()
        });
        listing.await.unwrap_or_default()
    }
}

fn scan_directory(dir: &Path, cached_packages: &[Package]) -> Vec<Package> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let loaded_packages =
        names.filter(|name| is_package_name(name)).take(MAX_AGENT_PACKAGES).filter_map(|name| {
            let package = load_package(dir, &name, cached_packages);
            package
                .inspect_err(|error| warn!(%error, name, "skipping unreadable agent package"))
                .ok()
        });
    let mut packages: Vec<Package> = loaded_packages.collect();
    packages.sort_by(|a, b| a.name.cmp(&b.name));
    packages
}

/// Returns `true` if `name` is an agent package. Only safe characters are accepted, because the
/// name is embedded in the script and in URLs.
fn is_package_name(name: &str) -> bool {
    let has_safe_chars =
        name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._+~-".contains(&byte));
    let is_deb = name.starts_with("hyperverge-agent_") && name.ends_with(".deb");
    has_safe_chars && (is_deb || (name.starts_with("hyperverge-agent-") && name.ends_with(".rpm")))
}

fn load_package(dir: &Path, name: &str, cached_packages: &[Package]) -> io::Result<Package> {
    let path = dir.join(name);
    let metadata = std::fs::metadata(&path)?;
    let size = metadata.len();
    let modified_at = metadata.modified()?;
    let unchanged_package = cached_packages.iter().find(|package| {
        (&package.path, package.size, package.modified_at) == (&path, size, modified_at)
    });
    if let Some(package) = unchanged_package {
        return Ok(package.clone());
    }

    let sha256 = hex::encode(Sha256::digest(std::fs::read(&path)?));
    Ok(Package { name: name.to_owned(), path, size, sha256, modified_at })
}
