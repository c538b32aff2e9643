//! Detects when an incident first spreads to a wider scope, for example from local to global.
//! Metrics use this to count an incident only once per scope.

use super::change::NewChange;
use crate::params;
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::Scope;
use hyperverge_control_core::ids::{IncidentId, OrganisationId};
use std::collections::BTreeMap;

/// Returns the scopes (such as local or global) that `changes` cause open incidents to reach for
/// the first time.
///
/// Call this before storing the changes, because previous scopes are read from the timeline.
pub async fn newly_reached_scopes(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    changes: &[NewChange],
) -> Result<Vec<Scope>, StoreError> {
    let new_scopes: BTreeMap<IncidentId, Scope> = changes
        .iter()
        .filter_map(|update| {
            update.incident.as_ref().map(|incident| (incident, update.change.scope))
        })
        .filter(|(incident, scope)| *scope > incident.scope)
        .map(|(incident, scope)| (incident.id, scope))
        .collect();
    if new_scopes.is_empty() {
        return Ok(Vec::new());
    }

    let sql = crate::in_list_sql!(tx, "SELECT DISTINCT incident_id, scope FROM incident_events
        WHERE organisation_id = $1 AND incident_id ", uuids "$2", "");
    let ids: Vec<IncidentId> = new_scopes.keys().copied().collect();
    let mut widest_scopes: BTreeMap<IncidentId, Scope> = BTreeMap::new();
    for row in &tx.fetch_all(sql, params![organisation_id, ids]).await? {
        let scope: Scope = row.parse("scope")?;
        let widest_scope = widest_scopes.entry(row.get("incident_id")?).or_insert(scope);
        *widest_scope = scope.max(*widest_scope);
    }

    let is_new = |(id, scope): &(IncidentId, Scope)| {
        widest_scopes.get(id).is_none_or(|previous| scope > previous)
    };
    Ok(new_scopes.into_iter().filter(is_new).map(|(_, scope)| scope).collect())
}
