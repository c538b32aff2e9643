//! Warns about monitor settings that check nothing, and about regions where no agent can run the
//! monitor.

use hyperverge_control_core::assignment::Monitor;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_store::{StoreError, Tx, assignments};
use hyperverge_protocol::monitor::{FEATURES, MonitorSpec, Quorum};
use std::collections::BTreeSet;

/// Returns the warnings for `spec`, plus a warning for each region where no agent has the required
/// capabilities.
///
/// A missing capability is not an error, because the agents can be upgraded later.
pub(super) async fn collect_warnings(
    tx: &mut Tx,
    organisation: OrganisationId,
    spec: &MonitorSpec,
) -> Result<Vec<String>, StoreError> {
    let fleet = assignments::load_fleet(tx, organisation).await?;
    let monitor = Monitor::from_spec(MonitorId::nil(), 0, spec);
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
