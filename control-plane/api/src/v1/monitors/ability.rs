//! Warns of parts of a monitor that check nothing, and if no agent of a region can run it.

use hyperverge_control_core::assignment::Monitor;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_store::{StoreError, Tx, assignments};
use hyperverge_protocol::monitor::{FEATURES, MonitorSpec};
use std::collections::BTreeSet;

/// Returns the warnings of `spec`, and a sentence for each region whose agents all lack a capability
/// that it needs. That is no error, because the agents can be upgraded.
pub(super) async fn warnings(
    tx: &mut Tx,
    organisation: OrganisationId,
    spec: &MonitorSpec,
) -> Result<Vec<String>, StoreError> {
    let fleet = assignments::fleet(tx, organisation).await?;
    let monitor = Monitor::of(MonitorId::nil(), 0, spec);
    let mut warnings = spec.warnings();
    for region in fleet.regions.iter().filter(|region| monitor.runs_in(region)) {
        // An agent reports its capabilities with its first heartbeat.
        let agents = fleet.agents.iter().filter(|agent| {
            agent.region_id == region.id && agent.takes_part() && agent.last_heartbeat_at.is_some()
        });
        let missing = agents.map(|agent| {
            let capabilities: BTreeSet<String> = agent.capabilities.iter().cloned().collect();
            monitor.lacking(&capabilities).next().map(ToOwned::to_owned)
        });
        // One capable agent is enough.
        let Some(Some(missing)) = missing.min() else { continue };
        let remedy = match FEATURES.contains(&missing.as_str()) {
            true => "upgrade them",
            false => "`hyperverge-agent doctor` says why",
        };
        let name = &region.name;
        warnings.push(format!(
            "no agent in {name} can run this monitor, because they lack the capability {missing}: {remedy}"
        ));
    }
    Ok(warnings)
}
