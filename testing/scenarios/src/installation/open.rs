//! Restores a packed installation.

use super::{DUMP_FILE, RECORDING_FILE, REGIONS, Recording, SETTINGS};
use crate::postgres::ScratchDatabase;
use crate::receiver::Receiver;
use crate::testbed::{self, TestbedConfig};
use crate::{Testbed, WEBHOOK_CHANNEL};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::demo::target::Target;
use hyperverge_cli::fleet::{Agent, ControlPlane, FleetConfig};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

/// Allows upgraded agents to reach the test's targets on 127.0.0.1, but not the recorded targets.
const AGENT_EGRESS_ENV: (&str, &str) = ("HYPERVERGE_EGRESS__ALLOW", "127.0.0.1/32");
/// Retains uptime corrections for longer than the default 400 days. This isn't in [`SETTINGS`],
/// because releases that use storage format 1 don't support the setting.
const UPTIME_RETENTION_ENV: (&str, &str) = ("HYPERVERGE_RETENTION__UPTIME_DAYS", "3650");
const ENROLLMENT_FILE: &str = "state/enrollment.json";

/// Unpacks `archive` and prepares its control plane and agents to run with the binaries under test,
/// without starting them.
pub async fn open(archive: &Path) -> Result<(Testbed, Recording)> {
    hyperverge_trust::crypto_provider().install_default().ok();
    let dir = tempfile::Builder::new().prefix("hyperverge-e2e-").tempdir()?;
    unpack(archive, dir.path())?;
    let recording = read_recording_file(dir.path())?;

    let control_plane_env = SETTINGS.into_iter().chain([UPTIME_RETENTION_ENV]).collect();
    let setup = TestbedConfig { control_plane_env, ..TestbedConfig::default() };
    let mut workspace = testbed::build_workspace(&setup, dir.path())?;
    workspace.agent_env.push((AGENT_EGRESS_ENV.0.to_owned(), AGENT_EGRESS_ENV.1.to_owned()));

    let dump = dir.path().join(DUMP_FILE);
    let mut postgres = None;
    if dump.exists() {
        let database = ScratchDatabase::create(&mut workspace).await?;
        database.run_script(&std::fs::read_to_string(&dump)?).await?;
        postgres = Some(database);
    }

    let receiver = Receiver::start(&dir.path().join("receiver")).await?;
    receiver.set_secret(WEBHOOK_CHANNEL, &recording.webhook_secret)?;
    let control_plane = ControlPlane::prepare(&workspace, &receiver.smtp_address())?;
    let agents = REGIONS
        .iter()
        .map(|region| restore_agent(&workspace, region, &control_plane.link_address()));
    let agents = agents.collect::<Result<_>>()?;
    let client = testbed::owner_client(&control_plane)?;
    let target = Target::start().await?;
    let gateways = Vec::new();
    let receiver = Some(receiver);
    let dir = Some(dir);
    let testbed =
        Testbed { control_plane, gateways, postgres, agents, client, target, receiver, dir };
    Ok((testbed, recording))
}

/// Reads the recording's metadata from `archive`.
pub fn read_recording(archive: &Path) -> Result<Recording> {
    let dir = tempfile::tempdir()?;
    unpack(archive, dir.path())?;
    read_recording_file(dir.path())
}

fn read_recording_file(dir: &Path) -> Result<Recording> {
    let bytes = std::fs::read(dir.join(RECORDING_FILE)).context(RECORDING_FILE)?;
    serde_json::from_slice(&bytes).context(RECORDING_FILE)
}

fn unpack(archive: &Path, dir: &Path) -> Result<()> {
    let mut tar = Command::new("tar");
    tar.arg("--extract").arg("--gzip").arg("--file").arg(archive).arg("--directory").arg(dir);
    let status = tar.status().context("starting tar")?;
    ensure!(status.success(), "{} cannot be unpacked: {status}", archive.display());
    Ok(())
}

/// Prepares a recorded agent, changing only the control plane's address, which has a new port.
fn restore_agent(workspace: &FleetConfig, region: &str, link_addr: &str) -> Result<Agent> {
    let path = workspace.dir.join(format!("agent-{region}")).join(ENROLLMENT_FILE);
    let text = std::fs::read(&path).with_context(|| format!("reading {}", path.display()))?;
    let mut enrollment: Value = serde_json::from_slice(&text)?;
    enrollment["addresses"] = json!([link_addr]);
    std::fs::write(&path, serde_json::to_vec_pretty(&enrollment)?)?;
    Agent::prepare(workspace, region)
}
