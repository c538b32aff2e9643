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
use hyperverge_e2e::database::mark_agents_offline;
use hyperverge_e2e::installation::{self, API_ROLE};
use hyperverge_e2e::{OWNER_CREDENTIALS, print_line, python_tool};
use std::env::var;
use std::path::Path;
use std::time::Duration;
use tokio::process::Command;

const OPENAPI_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
const PYTHON_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/python");
/// A recorded installation that provides incidents, agents and results, which can't be created
/// through the API.
const INSTALLATION_ARCHIVE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/released/format-1/sqlite.tar.gz");
const DEFAULT_SEED: &str = "1";
const DEFAULT_DURATION_SECS: &str = "60";
/// Extra time for Schemathesis's other work, such as shrinking a failing example.
const GRACE_PERIOD: Duration = Duration::from_secs(120);

#[tokio::test]
async fn responses_to_generated_requests_match_schema() -> Result<()> {
    let seed = var("HYPERVERGE_TEST_SEED").unwrap_or_else(|_| DEFAULT_SEED.to_owned());
    let seconds =
        var("HYPERVERGE_TEST_SECONDS").unwrap_or_else(|_| DEFAULT_DURATION_SECS.to_owned());
    let time_limit =
        Duration::from_secs(seconds.parse().context("HYPERVERGE_TEST_SECONDS")?) + GRACE_PERIOD;

    let (mut testbed, _) = installation::open(Path::new(INSTALLATION_ARCHIVE)).await?;
    testbed.control_plane.set_roles(Some(API_ROLE));
    // The readiness checklist connects to the public URL.
    let own_url = testbed.control_plane.url();
    testbed.control_plane.set_env("HYPERVERGE_SERVER__PUBLIC_URL", &own_url);
    // Trust forwarded addresses, so that the Schemathesis hooks can send wrong passwords from a
    // different client address without locking the test out.
    testbed.control_plane.set_env("HYPERVERGE_SERVER__TRUSTED_PROXIES", "127.0.0.1");
    // Mark the stored agents as offline. They aren't running, so requests for checks would wait for
    // them.
    mark_agents_offline(&testbed.control_plane.database_path()).await?;
    testbed.control_plane.start().await?;

    let dir = tempfile::tempdir()?;
    let mut command = Command::new(python_tool("schemathesis")?);
    command.current_dir(dir.path()).kill_on_drop(true).env("PYTHONPATH", PYTHON_DIR);
    command.envs([
        ("HYPERVERGE_TEST_EMAIL", OWNER_CREDENTIALS.0),
        ("HYPERVERGE_TEST_PASSWORD", OWNER_CREDENTIALS.1),
    ]);
    command.args([
        "--config-file",
        &format!("{PYTHON_DIR}/schemathesis.toml"),
        "run",
        OPENAPI_FILE,
    ]);
    command.args(["--url", &testbed.control_plane.url(), "--seed", &seed, "--max-time", &seconds]);

    let output = tokio::time::timeout(time_limit, command.output()).await;
    let output = output.context("schemathesis does not end")??;
    print_line(&String::from_utf8_lossy(&output.stdout));
    if !output.status.success() {
        print_line(&String::from_utf8_lossy(&output.stderr));
        bail!("repeat it: SEED={seed} TIME={seconds} make campaign NAME=schema");
    }
    testbed.finish().await
}
