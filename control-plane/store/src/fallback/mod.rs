//! Storage for fallback alerts: each agent's plan, test requests, and the messages that agents report.

mod coverage;
pub mod messages;
pub mod plans;
pub mod timeline;

pub use coverage::{AgentCoverage, AgentReadiness, ChannelCoverage, load_coverage};

use crate::channels::{self, Channel};
use crate::{StoreError, Tx, from_row, params};
use hyperverge_control_core::fallback::{MAX_MONITORS, TEST_TIMEOUT, TestRequest};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;
use std::ops::Range;

/// Returns the organisations that have a fallback channel, or an agent that may still hold one.
pub async fn list_organisations(tx: &mut Tx) -> Result<Vec<OrganisationId>, StoreError> {
    const SQL: &str = "SELECT organisation_id FROM channels WHERE fallback IS NOT NULL
        UNION SELECT organisation_id FROM fallback_plans
            WHERE channels <> '[]' OR accepted_version <> version";
    tx.fetch_as(SQL, params![], |row| row.get("organisation_id")).await
}

/// Returns the fallback channels, including disabled ones, ordered by name.
pub async fn list_channels(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<Channel>, StoreError> {
    const SQL: &str =
        "SELECT * FROM channels WHERE organisation_id = $1 AND fallback IS NOT NULL ORDER BY name";
    tx.fetch_as(SQL, params![organisation_id], channels::channel_from_row).await
}

/// Updates the channels that refer to a renamed region.
pub(crate) async fn rename_region(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    old_name: &str,
    new_name: &str,
    now: Timestamp,
) -> Result<(), StoreError> {
    for Channel { id, .. } in list_channels(tx, organisation_id).await? {
        let Some(mut channel) = channels::lock(tx, organisation_id, id).await? else { continue };
        let Some(settings) = &mut channel.fallback else { continue };
        let Some(region) = settings.regions.iter_mut().find(|region| *region == old_name) else {
            continue;
        };
        new_name.clone_into(region);
        channel.revision += 1;
        channel.updated_at = Some(now);
        channels::update(tx, &channel, channel.revision - 1).await?;
    }
    Ok(())
}

/// Returns the IDs of the monitors that the agent checks.
pub async fn list_assigned_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<Vec<MonitorId>, StoreError> {
    const SQL: &str = "SELECT monitor_id FROM assignments
        WHERE organisation_id = $1 AND agent_id = $2 AND ended_at IS NULL
        ORDER BY monitor_id LIMIT $3";
    tx.fetch_as(SQL, params![organisation_id, agent_id, MAX_MONITORS], |row| row.get("monitor_id"))
        .await
}

/// Returns the periods after `since` in which each monitor's open incident, or its group, is
/// silenced.
pub async fn load_incident_silences(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    since: Timestamp,
) -> Result<BTreeMap<MonitorId, Vec<Range<Timestamp>>>, StoreError> {
    const SQL: &str =
        "SELECT i.id, i.subject_id, i.details, s.id AS silence_id, s.starts_at, s.ends_at
        FROM suppressions s
        LEFT JOIN incident_groups g
            ON g.organisation_id = s.organisation_id AND g.lead_incident_id = s.incident_id
        JOIN incidents i ON i.organisation_id = s.organisation_id
            AND (i.id = s.incident_id OR i.group_id = g.id)
        WHERE s.organisation_id = $1 AND s.ends_at > $2 AND s.incident_id IS NOT NULL
            AND i.resolved_at IS NULL AND i.subject_kind = 'monitor'
        ORDER BY s.id";
    let mut periods: BTreeMap<MonitorId, Vec<Range<Timestamp>>> = BTreeMap::new();
    for row in tx.fetch_all(SQL, params![organisation_id, since]).await? {
        if crate::incidents::is_exempt_from_silence(&row)? {
            continue;
        }
        let period = row.get("starts_at")?..row.get("ends_at")?;
        periods.entry(row.parse("subject_id")?).or_default().push(period);
    }
    Ok(periods)
}

/// Stores a test request, and deletes those that have timed out.
pub async fn insert_test(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    test: &TestRequest,
) -> Result<(), StoreError> {
    const DELETE: &str =
        "DELETE FROM fallback_tests WHERE organisation_id = $1 AND requested_at < $2";
    const INSERT: &str =
        "INSERT INTO fallback_tests (organisation_id, id, channel_id, requested_at)
        VALUES ($1, $2, $3, $4)";
    tx.execute(DELETE, params![organisation_id, test.requested_at - TEST_TIMEOUT]).await?;
    tx.execute(INSERT, params![organisation_id, test.id, test.channel_id, test.requested_at])
        .await
        .map(drop)
}

/// Returns the test requests that haven't timed out.
pub async fn list_tests(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    now: Timestamp,
) -> Result<Vec<TestRequest>, StoreError> {
    const SQL: &str = "SELECT * FROM fallback_tests WHERE organisation_id = $1 AND requested_at >= $2 ORDER BY id";
    tx.fetch_as(SQL, params![organisation_id, now - TEST_TIMEOUT], |row| {
        Ok(from_row!(row => TestRequest { get: id, channel_id, requested_at; }))
    })
    .await
}
