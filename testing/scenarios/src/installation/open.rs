//! Restores a packed installation.

use super::{DUMP_FILE, RECORD_FILE, REGIONS, Recorded, SETTINGS};
use crate::bed::{self, Setup};
use crate::postgres::ScratchDatabase;
use crate::receiver::Receiver;
use crate::{Bed, WEBHOOK_CHANNEL};
use anyhow::{Context, Result, ensure};
use hyperverge_cli::demo::target::Target;
use hyperverge_cli::fleet::{Agent, ControlPlane, FleetConfig};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

/// Allows upgraded agents to reach the test's targets on 127.0.0.1, but not the recorded targets.
const AGENT_ALLOWS: (&str, &str) = ("HYPERVERGE_EGRESS__ALLOW", "127.0.0.1/32");
/// Retains corrections for longer than the default 400 days. This isn't in [`SETTINGS`], because
/// format 1 doesn't support the key.
const KEEP_UPTIME: (&str, &str) = ("HYPERVERGE_RETENTION__UPTIME_DAYS", "3650");
const ENROLLMENT_FILE: &str = "state/enrollment.json";

/// Unpacks `archive` and prepares its control plane and agents to run with the binaries under test,
/// without starting them.
pub async fn open(archive: &Path) -> Result<(Bed, Recorded)> {
    rustls::crypto::ring::default_provider().install_default().ok();
    let folder = tempfile::Builder::new().prefix("hyperverge-e2e-").tempdir()?;
    unpack(archive, folder.path())?;
    let recorded = read(folder.path())?;

    let control_plane_env = SETTINGS.into_iter().chain([KEEP_UPTIME]).collect();
    let setup = Setup { control_plane_env, ..Setup::default() };
    let mut place = bed::place(&setup, folder.path())?;
    place.agent_env.push((AGENT_ALLOWS.0.to_owned(), AGENT_ALLOWS.1.to_owned()));

    let dump = folder.path().join(DUMP_FILE);
    let mut postgres = None;
    if dump.exists() {
        let database = ScratchDatabase::create(&mut place).await?;
        database.run_script(&std::fs::read_to_string(&dump)?).await?;
        postgres = Some(database);
    }

    let receiver = Receiver::start(&folder.path().join("receiver")).await?;
    receiver.set_secret(WEBHOOK_CHANNEL, &recorded.webhook_secret)?;
    let control_plane = ControlPlane::prepare(&place, &receiver.smtp())?;
    let agents = REGIONS.iter().map(|region| open_agent(&place, region, &control_plane.link_address()));
    let agents = agents.collect::<Result<_>>()?;
    let client = bed::client_of(&control_plane)?;
    let target = Target::start().await?;
    let (gateways, receiver, folder) = (Vec::new(), Some(receiver), Some(folder));
    let bed = Bed { control_plane, gateways, postgres, agents, client, target, receiver, folder };
    Ok((bed, recorded))
}

/// Reads the recording's metadata from `archive`.
pub fn read_record(archive: &Path) -> Result<Recorded> {
    let folder = tempfile::tempdir()?;
    unpack(archive, folder.path())?;
    read(folder.path())
}

fn read(folder: &Path) -> Result<Recorded> {
    let record = std::fs::read(folder.join(RECORD_FILE)).context(RECORD_FILE)?;
    serde_json::from_slice(&record).context(RECORD_FILE)
}

fn unpack(archive: &Path, folder: &Path) -> Result<()> {
    let mut tar = Command::new("tar");
    tar.arg("--extract").arg("--gzip").arg("--file").arg(archive).arg("--directory").arg(folder);
    let status = tar.status().context("starting tar")?;
    ensure!(status.success(), "{} cannot be unpacked: {status}", archive.display());
    Ok(())
}

/// Prepares a recorded agent, changing only the control plane's address, which has a new port.
fn open_agent(place: &FleetConfig, region: &str, link: &str) -> Result<Agent> {
    let path = place.dir.join(format!("agent-{region}")).join(ENROLLMENT_FILE);
    let text = std::fs::read(&path).with_context(|| format!("reading {}", path.display()))?;
    let mut enrollment: Value = serde_json::from_slice(&text)?;
    enrollment["addresses"] = json!([link]);
    std::fs::write(&path, serde_json::to_vec_pretty(&enrollment)?)?;
    Agent::prepare(place, region)
}
