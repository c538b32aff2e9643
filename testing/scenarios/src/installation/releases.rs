//! Lists the released versions in `released/releases.txt`.

use anyhow::{Context, Result, bail};
use std::path::{Path, PathBuf};

const RELEASES_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/released");
const RELEASES_TABLE: &str = include_str!("../../released/releases.txt");

/// A released version of HyperVerge.
#[derive(Debug, Clone)]
pub struct Release {
    /// The storage format version that the release uses.
    pub format: u8,
    /// The directory that contains the release's recorded files.
    pub dir: PathBuf,
}

impl Release {
    /// Returns all releases, oldest first.
    fn all() -> Result<Vec<Self>> {
        RELEASES_TABLE.lines().filter(|line| !line.starts_with('#')).map(Self::parse).collect()
    }

    /// Returns the most recent release.
    pub fn latest() -> Result<Self> {
        Self::all()?.pop().context("no release is listed")
    }

    /// Returns the release that uses the given storage format.
    pub fn for_format(format: u8) -> Result<Self> {
        let matching_release = Self::all()?.into_iter().find(|release| release.format == format);
        matching_release.with_context(|| format!("no release has format {format}"))
    }

    fn parse(line: &str) -> Result<Self> {
        let [format, _commit, _version, folder] = *Vec::from_iter(line.split_whitespace()) else {
            bail!("a release needs a format, a commit, a version and a folder: {line}");
        };
        Ok(Self { format: format.parse()?, dir: Path::new(RELEASES_DIR).join(folder) })
    }
}
