//! Warns about monitor settings that check nothing, and about regions where no agent can run the
//! monitor.

use crate::limits::DECRYPTION_BATCH_SIZE;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::assignment::Monitor;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_store::{StoreError, Tx, assignments};
use hyperverge_protocol::monitor::{FEATURES, MonitorSpec, Quorum};
use std::collections::{BTreeMap, BTreeSet};

/// Returns what the planner requires of agents for each stored monitor.
///
/// Monitors with credentials are decrypted, because a token's value can require a capability.
pub(crate) async fn load_requirements(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    redacted_specs: &[(MonitorId, &MonitorSpec)],
) -> Result<Vec<Monitor>, StoreError> {
    let mut monitors = BTreeMap::new();
    let mut ids_with_credentials = Vec::new();
    for &(id, spec) in redacted_specs {
        monitors.insert(id, Monitor::from_spec(id, 0, spec));
        if spec.credentials().next().is_some() {
            ids_with_credentials.push(id);
        }
    }

    for ids in ids_with_credentials.chunks(DECRYPTION_BATCH_SIZE) {
        for row in assignments::load_monitors(tx, organisation, ids.to_vec()).await? {
            // The planner reports monitors that can't be read.
            if let Ok(json) = row.decrypt_spec(keys, organisation)
                && let Ok(spec) = serde_json::from_str(&json)
            {
                monitors.insert(row.id, Monitor::from_spec(row.id, 0, &spec));
            }
        }
    }
    Ok(monitors.into_values().collect())
}

/// Returns the warnings for `spec`, plus a warning for each region where no agent has the required
/// capabilities.
///
/// A missing capability is not an error, because the agents can be upgraded later.
pub(super) async fn collect_warnings(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    id: MonitorId,
    spec: &MonitorSpec,
) -> Result<Vec<String>, StoreError> {
    let fleet = assignments::load_fleet(tx, organisation).await?;
    let monitor = load_requirements(tx, keys, organisation, &[(id, spec)]).await?.remove(0);
    let mut warnings = spec.warnings();
    for region in fleet.regions.iter().filter(|region| monitor.runs_in(region)) {
        // Skip agents that have never sent a heartbeat, because their capabilities are not yet
        // known.
        let agents = fleet.agents.iter().filter(|agent| {
            agent.region_id == region.id && agent.is_enrolled() && agent.last_heartbeat_at.is_some()
        });
        let missing_per_agent = agents.map(|agent| {
            let capabilities: BTreeSet<String> = agent.capabilities.iter().cloned().collect();
            monitor.missing_capabilities(&capabilities).next().map(ToOwned::to_owned)
        });
        // `None` sorts first, so a single capable agent suppresses the warning.
        let Some(Some(missing_capability)) = missing_per_agent.min() else { continue };
        let remedy = if FEATURES.contains(&missing_capability.as_str()) {
            "upgrade the agents"
        } else {
            "run `hyperverge-agent doctor` for details"
        };
        let name = &region.name;
        warnings.push(format!(
            "no agent in {name} can run this monitor, because it requires the \
             {missing_capability} capability; {remedy}"
        ));
    }

    let region_count = fleet.regions.iter().filter(|region| monitor.runs_in(region)).count();
    if let Quorum::Count(quorum) = spec.policy.quorum
        && (1..quorum as usize).contains(&region_count)
    {
        warnings.push(format!(
            "policy.quorum is {quorum}, which exceeds the monitor's number of regions \
             ({region_count}); lower the quorum or add regions"
        ));
    }
    Ok(warnings)
}
