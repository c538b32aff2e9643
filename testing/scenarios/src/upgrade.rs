//! Tests upgrading a running installation: first the control plane, and then the agents.

use crate::database::Database;
use crate::installation::{
    self, API_ROLE, RECORDED_TARGET_IP, RECOVERED_MONITOR, REGIONS, SETTINGS,
};
use crate::{Testbed, TestbedConfig, api_snapshot, clock, consistency, environment, print_line};
use anyhow::{Result, ensure};
use hyperverge_cli::client::Incident;
use hyperverge_cli::demo::target::TargetMode;
use hyperverge_cli::fleet::Binaries;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);
/// How long agents must keep reporting after each upgrade step.
const REPORTING_PERIOD: Duration = Duration::from_secs(20);
const REPORTING_TIMEOUT: Duration = Duration::from_secs(90);
/// Minimum time that the control plane is unavailable to agents.
const MIN_DOWNTIME: Duration = Duration::from_secs(15);

/// The affected resource and state of each incident, keyed by incident ID.
type IncidentStates = BTreeMap<String, String>;

/// Creates an installation with the binaries in `released_dir`, and upgrades it to the binaries
/// under test.
///
/// Fails if any data is lost or changed, or if the upgrade causes an incident.
pub async fn upgrade(released_dir: &Path) -> Result<()> {
    let setup = TestbedConfig {
        regions: REGIONS.to_vec(),
        control_plane_env: SETTINGS.to_vec(),
        binaries: Some(Binaries::in_dir(released_dir)?),
        target_ip: Some(RECORDED_TARGET_IP),
        ..TestbedConfig::default()
    };
    let mut testbed = Testbed::start(setup).await?;
    print_line("the released programs run; making an installation");
    installation::populate(&testbed).await?;
    installation::populate_format_3(&testbed).await?;

    let new_binaries = environment::binaries()?;
    let incidents = replace_control_plane(&mut testbed, new_binaries.control_plane).await?;
    let upgraded_at = clock::now();
    let database = Database::open(&testbed.control_plane.database_path()).await?;
    check_results(&testbed, &database, "released agents on today's control plane").await?;
    let missed_slots = database.missed_slots().await?;
    ensure!(
        missed_slots.is_empty(),
        "agents ran all the time, but slots were missed: {missed_slots:?}"
    );
    ensure_same_incidents(&testbed, &incidents).await?;
    check_outage_and_recovery(&testbed).await?;

    let incidents = incident_states(&testbed).await?;
    for region in REGIONS {
        let agent = testbed.agent(region)?;
        ensure!(agent.terminate().await?, "the agent in {region} had to be killed");
        agent.set_binary(new_binaries.agent.clone());
        agent.start()?;
    }
    check_results(&testbed, &database, "today's agents").await?;
    ensure_same_incidents(&testbed, &incidents).await?;
    drop(database);
    installation::check_format_3(&testbed, upgraded_at).await?;
    print_line(
        "secrets, objectives, reports, the group, the acknowledgement and the escalation go on",
    );
    testbed.finish().await
}

/// Upgrades the control plane and returns the incident states from before the upgrade.
async fn replace_control_plane(testbed: &mut Testbed, binary: PathBuf) -> Result<IncidentStates> {
    testbed.control_plane.terminate().await?;
    let downtime_start = clock::monotonic();
    let stopped_at = clock::timestamp();

    // Run only the API, so that agents and periodic tasks can't change the responses between
    // versions.
    testbed.control_plane.set_roles(Some(API_ROLE));
    testbed.control_plane.start().await?;
    let recorded_responses = api_snapshot::record(&testbed.client, &stopped_at).await?;
    let incidents = incident_states(testbed).await?;
    testbed.control_plane.terminate().await?;

    testbed.control_plane.set_binary(binary);
    testbed.control_plane.start().await?;
    let differences = api_snapshot::find_differences(&testbed.client, &recorded_responses).await?;
    ensure!(differences.is_empty(), "today's API answers differ:\n{}", differences.join("\n"));
    print_line(&format!(
        "today's control plane gives the same {} answers",
        recorded_responses.len()
    ));
    testbed.control_plane.terminate().await?;

    // Sleep for a fixed time to simulate a control plane outage. There is no event to wait for.
    tokio::time::sleep(MIN_DOWNTIME.saturating_sub(downtime_start.elapsed())).await;
    testbed.control_plane.set_roles(None);
    testbed.control_plane.start().await?;
    print_line(&format!(
        "agents had no control plane for {:.1} s",
        downtime_start.elapsed().as_secs_f64()
    ));
    Ok(incidents)
}

/// Checks that agents keep reporting, no scheduled check is lost, and every acknowledged result is
/// stored exactly once.
async fn check_results(testbed: &Testbed, database: &Database, label: &str) -> Result<()> {
    let monitor = testbed.find_id("monitors", RECOVERED_MONITOR).await?;
    testbed.wait_for_results(&monitor, &REGIONS, REPORTING_PERIOD, REPORTING_TIMEOUT).await?;
    let monitors: Value = testbed.client.get("monitors").await?;
    let monitor_count = monitors["items"].as_array().map_or(0, Vec::len);
    consistency::wait_for_no_gaps(database, monitor_count * REGIONS.len(), TIMEOUT).await?;
    let result_count =
        consistency::verify_acknowledged_results(testbed, database.slot_counts()).await?;
    consistency::verify_batch_numbers(database).await?;
    print_line(&format!("{label}: {result_count} results acknowledged so far, each stored once"));
    Ok(())
}

async fn check_outage_and_recovery(testbed: &Testbed) -> Result<()> {
    let monitor = testbed.find_id("monitors", RECOVERED_MONITOR).await?;
    testbed.target.set_mode(TargetMode::BrokenForAll);
    let is_open = |incident: &Incident| incident.verdict == "down" && incident.state == "open";
    let incident = testbed.wait_for_incident(&monitor, "it is down", TIMEOUT, is_open).await?;
    testbed.wait_for_notifications(&incident.id.to_string(), &["opened"], TIMEOUT).await?;

    testbed.target.set_mode(TargetMode::Healthy);
    let is_resolved = |incident: &Incident| incident.state == "resolved";
    testbed.wait_for_incident(&monitor, "it is resolved", TIMEOUT, is_resolved).await?;
    // Allow extra time: this may be the sixth email in five minutes, which is held for a minute and
    // sent as a summary.
    testbed
        .wait_for_notifications(&incident.id.to_string(), &["opened", "resolved"], 2 * TIMEOUT)
        .await?;
    print_line("an outage after the upgrade: one incident, notified by webhook and by mail");
    Ok(())
}

async fn incident_states(testbed: &Testbed) -> Result<IncidentStates> {
    let to_entry = |incident: Incident| {
        (incident.id.to_string(), format!("{} {}", incident.subject.name, incident.state))
    };
    Ok(testbed.client.incidents().await?.into_iter().map(to_entry).collect())
}

/// Checks that no incident has opened, resolved or lost its acknowledgement.
async fn ensure_same_incidents(testbed: &Testbed, expected_states: &IncidentStates) -> Result<()> {
    let actual_states = incident_states(testbed).await?;
    ensure!(
        actual_states == *expected_states,
        "the upgrade changed the incidents from {expected_states:#?} to {actual_states:#?}"
    );
    Ok(())
}
