//! Entry points used by the CLI to import local files and directories.

use crate::documents::{self, Document};
use crate::{ImportOutput, blackbox, file, gatus, openstatus};
use anyhow::Result;
use serde_json::Value;
use std::path::{Path, PathBuf};

pub use crate::uptime_kuma::read as uptime_kuma;

pub fn import_gatus(paths: &[PathBuf]) -> Result<ImportOutput> {
    convert(paths, gatus::import)
}

pub fn import_blackbox(paths: &[PathBuf]) -> Result<ImportOutput> {
    convert(paths, blackbox::import)
}

pub fn import_openstatus(path: &Path) -> Result<ImportOutput> {
    Ok(openstatus::convert(&file::read_document(path)?))
}

/// Reads a JSON or YAML file.
pub fn read_document(path: &Path) -> Result<Value> {
    file::read_document(path)
}

fn convert(
    paths: &[PathBuf],
    importer: fn(&[Document], &mut ImportOutput),
) -> Result<ImportOutput> {
    let mut imported = ImportOutput::default();
    let documents = documents::read_all(paths, &mut imported)?;
    importer(&documents, &mut imported);
    Ok(imported)
}
