//! Tests the OpenAPI document with a third-party validator and client generator.

use anyhow::Result;
use hyperverge_e2e::installation::{self, API_ROLE};
use hyperverge_e2e::{OWNER_CREDENTIALS, ensure_success, python_tool, required_env};
use std::path::Path;
use tokio::process::Command;

const OPENAPI_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
const PYTHON_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python");
const INSTALLATION_ARCHIVE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/released/format-1/sqlite.tar.gz");

#[tokio::test]
async fn openapi_document_is_valid() -> Result<()> {
    ensure_success(Command::new(python_tool("openapi-spec-validator")?).arg(OPENAPI_FILE)).await
}

/// Generates the Python package `hyperverge_client` in `dir`.
async fn generate_client(dir: &Path) -> Result<()> {
    let mut generator = Command::new(python_tool("openapi-python-client")?);
    generator.args(["generate", "--path", OPENAPI_FILE, "--meta", "none", "--fail-on-warning"]);
    generator.args(["--config", &format!("{PYTHON_DIR}/generated_client.json"), "--output-path"]);
    ensure_success(generator.arg(dir.join("hyperverge_client"))).await
}

#[tokio::test]
async fn generated_client_round_trips_resources() -> Result<()> {
    let dir = tempfile::tempdir()?;
    generate_client(dir.path()).await?;
    let (mut testbed, _) = installation::open(Path::new(INSTALLATION_ARCHIVE)).await?;
    testbed.control_plane.set_roles(Some(API_ROLE));
    testbed.control_plane.start().await?;
    let mut command = Command::new(required_env("HYPERVERGE_TEST_PYTHON")?);
    command.arg(format!("{PYTHON_DIR}/generated_client.py")).env("PYTHONPATH", dir.path());
    command.arg(testbed.control_plane.url()).args([OWNER_CREDENTIALS.0, OWNER_CREDENTIALS.1]);
    ensure_success(&mut command).await?;
    testbed.finish().await
}
