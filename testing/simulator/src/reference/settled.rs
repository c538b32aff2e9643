//! Checks that the system returns to a steady state after the faults end.

use super::At;
use crate::world::cast::AgentIndex;
use hyperverge_control_core::correlation::Verdict;

/// Maximum number of unacknowledged batches that a healthy agent can have.
const ON_THEIR_WAY: usize = 6;

/// Returns a violation for everything that has not returned to a steady state.
pub(super) fn is_settled(at: &At<'_>, waiting: &[(AgentIndex, usize)]) -> Vec<String> {
    let mut broken = Vec::new();
    let db = &at.control.db;
    for (subject, id) in db.open.iter() {
        let name = crate::report::subject_name(at.cast, *subject);
        broken.push(format!("#{id} of {name} is still open"));
    }
    for ((incident, event), intent) in db.intents.iter().filter(|(_, it)| it.outcome.is_none()) {
        broken.push(format!("#{incident} still waits to tell event {event} ({})", intent.kind));
    }

    let runs = |monitor: usize| at.cast.monitors[monitor].spec.enabled;
    let not_up = db.monitor_states.iter().filter(|(_, it)| it.verdict != Verdict::Up);
    for (monitor, state) in not_up.filter(|(monitor, _)| runs(**monitor)) {
        let name = at.cast.monitors[*monitor].name();
        broken.push(format!("{name} is {} though nothing hurts", state.verdict));
    }

    for (agent, _) in db.lost.iter() {
        broken.push(format!("{} is still taken as lost", at.cast.agents[*agent].name));
    }
    for (agent, _) in db.distrusted.iter() {
        broken.push(format!("{} has not got its vote back", at.cast.agents[*agent].name));
    }
    for (agent, batches) in waiting.iter().filter(|(_, batches)| *batches > ON_THEIR_WAY) {
        let name = &at.cast.agents[*agent].name;
        broken.push(format!("{name} still holds {batches} batches that are not acknowledged"));
    }
    broken
}
