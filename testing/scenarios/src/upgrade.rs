//! Tests upgrading a running installation: first the control plane, and then the agents.

use crate::database::Database;
use crate::installation::{self, API_ONLY, OUTAGE, REGIONS, SETTINGS, TARGETS};
use crate::{Bed, Setup, account, answers, clock, environment, say};
use anyhow::{Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::fleet::Binaries;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

const WITHIN: Duration = Duration::from_secs(60);
/// How long agents must keep reporting after each upgrade step.
const GO_ON: Duration = Duration::from_secs(20);
const GO_ON_WITHIN: Duration = Duration::from_secs(90);
/// Minimum time that the control plane is unavailable to agents.
const AWAY: Duration = Duration::from_secs(15);

/// The subject and state of each incident, keyed by incident ID.
type States = BTreeMap<String, String>;

/// Creates an installation with the binaries in `released_dir`, which use the storage format
/// `format`, and upgrades it to the binaries under test.
///
/// Fails if any data is lost or changed, or if the upgrade causes an incident.
pub async fn upgrade(released: &Path, format: u8) -> Result<()> {
    let setup = Setup {
        regions: REGIONS.to_vec(),
        control_plane_env: SETTINGS.to_vec(),
        binaries: Some(Binaries::in_dir(released)?),
        target_ip: Some(TARGETS),
        ..Setup::default()
    };
    let mut bed = Bed::raise(setup).await?;
    say("the released programs run; making an installation");
    installation::furnish(&bed).await?;
    if format >= 3 {
        installation::furnish_format_3(&bed).await?;
    }

    let today = environment::binaries()?;
    let incidents = replace_control_plane(&mut bed, today.control_plane).await?;
    let upgraded_at = clock::wall();
    let database = Database::open(&bed.control_plane.database_path()).await?;
    check_results(&bed, &database, "released agents on today's control plane").await?;
    let missed = database.missed().await?;
    ensure!(missed.is_empty(), "agents ran all the time, but slots were missed: {missed:?}");
    ensure_same_incidents(&bed, &incidents).await?;
    live_through_an_outage(&bed).await?;

    let incidents = states(&bed).await?;
    for region in REGIONS {
        let agent = bed.agent(region)?;
        ensure!(agent.terminate().await?, "the agent in {region} had to be killed");
        agent.set_binary(today.agent.clone());
        agent.start()?;
    }
    check_results(&bed, &database, "today's agents").await?;
    ensure_same_incidents(&bed, &incidents).await?;
    drop(database);
    if format >= 3 {
        installation::check_format_3(&bed, upgraded_at).await?;
        say(
            "secrets, objectives, reports, the group, the acknowledgement and the escalation go on",
        );
    }
    bed.finish().await
}

/// Upgrades the control plane and returns the incident states from before the upgrade.
async fn replace_control_plane(bed: &mut Bed, program: PathBuf) -> Result<States> {
    bed.control_plane.terminate().await?;
    let (away, away_since) = (clock::monotonic(), clock::timestamp());

    // Run only the API, so that agents and periodic tasks can't change the responses between
    // versions.
    bed.control_plane.set_roles(Some(API_ONLY));
    bed.control_plane.start().await?;
    let recorded = answers::record(&bed.client, &away_since).await?;
    let incidents = states(bed).await?;
    bed.control_plane.terminate().await?;

    bed.control_plane.set_binary(program);
    bed.control_plane.start().await?;
    let different = answers::differences(&bed.client, &recorded).await?;
    ensure!(different.is_empty(), "today's API answers differ:\n{}", different.join("\n"));
    say(&format!("today's control plane gives the same {} answers", recorded.len()));
    bed.control_plane.terminate().await?;

    // This sleep is the outage itself, so there is no condition to wait for.
    tokio::time::sleep(AWAY.saturating_sub(away.elapsed())).await;
    bed.control_plane.set_roles(None);
    bed.control_plane.start().await?;
    say(&format!("agents had no control plane for {:.1} s", away.elapsed().as_secs_f64()));
    Ok(incidents)
}

/// Checks that agents keep reporting, no slot is lost, and every acknowledged result is stored
/// exactly once.
async fn check_results(bed: &Bed, database: &Database, who: &str) -> Result<()> {
    let monitor = bed.id_of("monitors", OUTAGE).await?;
    bed.until_reported_for(&monitor, &REGIONS, GO_ON, GO_ON_WITHIN).await?;
    let monitors: Value = bed.client.get("monitors").await?;
    let monitors = monitors["items"].as_array().map_or(0, Vec::len);
    account::until_no_gaps(database, monitors * REGIONS.len(), WITHIN).await?;
    let results = account::every_acknowledged_result_is_stored_once(bed, database.slots()).await?;
    account::counters_agree_with_batches(database).await?;
    say(&format!("{who}: {results} results acknowledged so far, each stored once"));
    Ok(())
}

async fn live_through_an_outage(bed: &Bed) -> Result<()> {
    let monitor = bed.id_of("monitors", OUTAGE).await?;
    bed.target.set_mode(TargetMode::BrokenForAll);
    let open = |incident: &Incident| incident.verdict == "down" && incident.state == "open";
    let incident = bed.until_incident(&monitor, "it is down", WITHIN, open).await?;
    bed.until_told(&incident.id.to_string(), &["opened"], WITHIN).await?;

    bed.target.set_mode(TargetMode::Healthy);
    let resolved = |incident: &Incident| incident.state == "resolved";
    bed.until_incident(&monitor, "it is resolved", WITHIN, resolved).await?;
    // Allow extra time: this may be the sixth email in five minutes, which is held for a minute and
    // sent as a summary.
    bed.until_told(&incident.id.to_string(), &["opened", "resolved"], 2 * WITHIN).await?;
    say("an outage after the upgrade: one incident, notified by webhook and by mail");
    Ok(())
}

async fn states(bed: &Bed) -> Result<States> {
    let state = |one: Incident| (one.id.to_string(), format!("{} {}", one.subject.name, one.state));
    Ok(bed.client.incidents().await?.into_iter().map(state).collect())
}

/// Checks that no incident has opened, resolved or lost its acknowledgement.
async fn ensure_same_incidents(bed: &Bed, before: &States) -> Result<()> {
    let after = states(bed).await?;
    ensure!(after == *before, "the upgrade changed the incidents from {before:#?} to {after:#?}");
    Ok(())
}
