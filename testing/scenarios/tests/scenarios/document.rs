//! Tests the OpenAPI document with a third-party validator and client generator.

use anyhow::{Result, ensure};
use hyperverge_e2e::installation::{self, API_ONLY};
use hyperverge_e2e::{OWNER, python_tool, variable};
use std::path::Path;
use tokio::process::Command;

const DOCUMENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
const PYTHON: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python");
const INSTALLATION: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/released/sqlite.tar.gz");

async fn succeeds(command: &mut Command) -> Result<()> {
    let ran = command.kill_on_drop(true).output().await?;
    let said = [ran.stdout, ran.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
    ensure!(ran.status.success(), "{command:?} ended with {}:\n{}", ran.status, said.join("\n"));
    Ok(())
}

#[tokio::test]
async fn the_document_is_valid() -> Result<()> {
    succeeds(Command::new(python_tool("openapi-spec-validator")?).arg(DOCUMENT)).await
}

/// Generates the Python package `hyperverge_client` in `dir`.
async fn generate_client(folder: &Path) -> Result<()> {
    let mut generator = Command::new(python_tool("openapi-python-client")?);
    generator.args(["generate", "--path", DOCUMENT, "--meta", "none", "--fail-on-warning"]);
    generator.args(["--config", &format!("{PYTHON}/generated_client.json"), "--output-path"]);
    succeeds(generator.arg(folder.join("hyperverge_client"))).await
}

#[tokio::test]
async fn a_generated_client_sends_back_what_it_reads() -> Result<()> {
    let folder = tempfile::tempdir()?;
    generate_client(folder.path()).await?;
    let (mut bed, _) = installation::open(Path::new(INSTALLATION)).await?;
    bed.control_plane.set_roles(Some(API_ONLY));
    bed.control_plane.start().await?;
    let mut program = Command::new(variable("HYPERVERGE_TEST_PYTHON")?);
    program.arg(format!("{PYTHON}/generated_client.py")).env("PYTHONPATH", folder.path());
    program.arg(bed.control_plane.url()).args([OWNER.0, OWNER.1]);
    succeeds(&mut program).await?;
    bed.finish().await
}
