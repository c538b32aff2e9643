//! Finds a monitor's file after it was renamed, or moved within the import's directory.

use super::output::OutputFile;
use crate::code::kind::Kind;
use crate::code::read;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub(super) struct FileIndex {
    dir: PathBuf,
    /// The file that defines each monitor, by monitor name.
    paths: BTreeMap<String, PathBuf>,
}

impl FileIndex {
    pub(super) fn new(dir: &Path) -> Self {
        let monitors = read::find_definitions(dir, Kind::Monitor);
        let paths = monitors.map(|monitor| (monitor.name, monitor.path)).collect();
        Self { dir: dir.to_owned(), paths }
    }

    /// Returns the path at which an import creates the monitor's file.
    pub(super) fn default_path(&self, name: &str) -> PathBuf {
        OutputFile::path(&self.dir, name)
    }

    /// Returns the monitor's file, if it is no longer at the default path.
    pub(super) fn moved_path(&self, name: &str) -> Option<PathBuf> {
        self.paths.get(name).filter(|_| !self.default_path(name).exists()).cloned()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.moved_path(name).unwrap_or_else(|| self.default_path(name))
    }
}
