//! The released versions, from `released/releases.txt`.

use anyhow::{Context, Result, bail};
use std::path::{Path, PathBuf};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/released");
const TABLE: &str = include_str!("../../released/releases.txt");

/// A released version.
#[derive(Debug, Clone)]
pub struct Release {
    /// The format that its programs store.
    pub format: u8,
    /// Where its recorded files are.
    pub folder: PathBuf,
}

impl Release {
    /// Every release, the oldest first.
    pub fn all() -> Result<Vec<Self>> {
        TABLE.lines().filter(|line| !line.starts_with('#')).map(Self::parse).collect()
    }

    /// The release that stores `format`.
    pub fn of_format(format: u8) -> Result<Self> {
        let found = Self::all()?.into_iter().find(|release| release.format == format);
        found.with_context(|| format!("no release has format {format}"))
    }

    fn parse(line: &str) -> Result<Self> {
        let [format, _commit, _version, folder] = *Vec::from_iter(line.split_whitespace()) else {
            bail!("a release needs a format, a commit, a version and a folder: {line}");
        };
        Ok(Self { format: format.parse()?, folder: Path::new(FOLDER).join(folder) })
    }
}
