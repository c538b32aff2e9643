//! Sends valid and invalid requests generated from the OpenAPI document to a real control plane.
//!
//! Schemathesis generates the requests. It fails on a 5xx or undocumented status, a response that
//! violates its schema, or accepted invalid data. Its settings are in
//! `testing/scenarios/python/schemathesis.toml`. `make campaign NAME=schema` runs this test for
//! longer, with a different seed each time.
//!
//! Generated monitors and channels never make network requests, because no agent runs and the
//! control plane only has the `api` role, which sends no notifications.

use anyhow::{Context, Result, bail};
use hyperverge_e2e::database::lose_agents;
use hyperverge_e2e::installation::{self, API_ONLY};
use hyperverge_e2e::{OWNER, python_tool, say};
use std::env::var;
use std::path::Path;
use std::time::Duration;
use tokio::process::Command;

const DOCUMENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
const PYTHON: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python");
/// A recorded installation that provides incidents, agents and results, which can't be created
/// through the API.
const INSTALLATION: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/released/sqlite.tar.gz");
const SEED: &str = "1";
const SECONDS: &str = "60";
/// Extra time for Schemathesis's other work, such as shrinking a failing example.
const GRACE: Duration = Duration::from_secs(120);

#[tokio::test]
async fn every_answer_to_generated_data_is_documented() -> Result<()> {
    let seed = var("HYPERVERGE_TEST_SEED").unwrap_or_else(|_| SEED.to_owned());
    let seconds = var("HYPERVERGE_TEST_SECONDS").unwrap_or_else(|_| SECONDS.to_owned());
    let longest = Duration::from_secs(seconds.parse().context("HYPERVERGE_TEST_SECONDS")?) + GRACE;

    let (mut bed, _) = installation::open(Path::new(INSTALLATION)).await?;
    bed.control_plane.set_roles(Some(API_ONLY));
    // Let the hooks send wrong passwords from a different client address, so that the test can
    // always sign in again.
    bed.control_plane.set_env("HYPERVERGE_SERVER__TRUSTED_PROXIES", "127.0.0.1");
    // Mark the stored agents as offline. They aren't running, so requests for checks would wait for
    // them.
    lose_agents(&bed.control_plane.database_path()).await?;
    bed.control_plane.start().await?;

    let folder = tempfile::tempdir()?;
    let mut command = Command::new(python_tool("schemathesis")?);
    command.current_dir(folder.path()).kill_on_drop(true).env("PYTHONPATH", PYTHON);
    command.envs([("HYPERVERGE_TEST_EMAIL", OWNER.0), ("HYPERVERGE_TEST_PASSWORD", OWNER.1)]);
    command.args(["--config-file", &format!("{PYTHON}/schemathesis.toml"), "run", DOCUMENT]);
    command.args(["--url", &bed.control_plane.url(), "--seed", &seed, "--max-time", &seconds]);

    let ran = tokio::time::timeout(longest, command.output()).await;
    let ran = ran.context("schemathesis does not end")??;
    say(&String::from_utf8_lossy(&ran.stdout));
    if !ran.status.success() {
        say(&String::from_utf8_lossy(&ran.stderr));
        bail!("repeat it: SEED={seed} TIME={seconds} make campaign NAME=schema");
    }
    bed.finish().await
}
