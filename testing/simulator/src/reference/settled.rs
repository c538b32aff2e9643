//! Checks that the system returns to a steady state after the faults end.

use super::CheckContext;
use crate::world::topology::AgentIndex;
use hyperverge_control_core::correlation::Verdict;

/// Maximum number of unacknowledged batches that a healthy agent can have.
const MAX_IN_FLIGHT_BATCHES: usize = 6;

/// Returns a violation for everything that has not returned to a steady state.
pub(super) fn check_steady_state(
    ctx: &CheckContext<'_>,
    unacked_batches: &[(AgentIndex, usize)],
) -> Vec<String> {
    let mut violations = Vec::new();
    let db = &ctx.control.db;
    for (subject, id) in db.open_incidents.iter() {
        let name = crate::report::subject_name(ctx.topology, *subject);
        violations.push(format!("#{id} of {name} is still open"));
    }
    for ((incident, event), intent) in db.intents.iter().filter(|(_, row)| row.outcome.is_none()) {
        violations.push(format!("#{incident} still waits to tell event {event} ({})", intent.kind));
    }

    let is_enabled = |monitor: usize| ctx.topology.monitors[monitor].spec.enabled;
    let unhealthy_states =
        db.monitor_states.iter().filter(|(_, state)| state.verdict != Verdict::Up);
    for (monitor, state) in unhealthy_states.filter(|(monitor, _)| is_enabled(**monitor)) {
        let name = ctx.topology.monitors[*monitor].name();
        violations.push(format!("{name} is {} though nothing hurts", state.verdict));
    }

    for (agent, _) in db.offline_since.iter() {
        violations.push(format!("{} is still taken as lost", ctx.topology.agents[*agent].name));
    }
    for (agent, _) in db.distrusted.iter() {
        violations.push(format!("{} has not got its vote back", ctx.topology.agents[*agent].name));
    }
    for (agent, batches) in
        unacked_batches.iter().filter(|(_, batches)| *batches > MAX_IN_FLIGHT_BATCHES)
    {
        let name = &ctx.topology.agents[*agent].name;
        violations.push(format!("{name} still holds {batches} batches that are not acknowledged"));
    }
    violations
}
