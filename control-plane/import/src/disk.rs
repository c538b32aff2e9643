//! Entry points used by the CLI to import local files and directories.

use crate::documents::{self, Document};
use crate::{Imported, blackbox, file, gatus, openstatus};
use anyhow::Result;
use serde_json::Value;
use std::path::{Path, PathBuf};

pub use crate::uptime_kuma::read as uptime_kuma;

pub fn gatus(paths: &[PathBuf]) -> Result<Imported> {
    convert(paths, gatus::add)
}

pub fn blackbox(paths: &[PathBuf]) -> Result<Imported> {
    convert(paths, blackbox::add)
}

pub fn openstatus(path: &Path) -> Result<Imported> {
    Ok(openstatus::convert(&file::document(path)?))
}

/// Reads a JSON or YAML file.
pub fn document(path: &Path) -> Result<Value> {
    file::document(path)
}

fn convert(paths: &[PathBuf], add: fn(&[Document], &mut Imported)) -> Result<Imported> {
    let mut imported = Imported::default();
    let documents = documents::read(paths, &mut imported)?;
    add(&documents, &mut imported);
    Ok(imported)
}
