//! Team memberships, and the teams that incidents belong to.

use super::incidents::Incident;
use super::users::User;
use super::{Row, StoreError, Tx, api_tokens, channels, monitors, objectives, to_json_column};
use crate::params;
use hyperverge_control_core::ids::{ActorId, IncidentId, OrganisationId, UserId};
use hyperverge_control_core::people::Role;
use hyperverge_control_core::people::teams::TEAM_LABEL;
use hyperverge_control_core::subject::SubjectKind;
use std::collections::{BTreeMap, BTreeSet};

/// A user's teams. The two lists are separate, so that an SSO sign-in doesn't undo an admin's change.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UserTeams {
    pub assigned: Vec<String>,
    pub from_sso: Vec<String>,
}

impl UserTeams {
    /// Returns the sorted teams from both lists.
    pub fn all(&self) -> Vec<String> {
        let teams: BTreeSet<&String> = self.assigned.iter().chain(&self.from_sso).collect();
        teams.into_iter().cloned().collect()
    }

    pub(super) fn from_row(row: &Row) -> Result<Self, StoreError> {
        Ok(Self { assigned: row.json("teams")?, from_sso: row.json("sso_teams")? })
    }
}

/// Returns a user's teams. A user who doesn't exist has none.
pub async fn for_user(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: UserId,
) -> Result<UserTeams, StoreError> {
    const SQL: &str = "SELECT teams, sso_teams FROM users WHERE organisation_id = $1 AND id = $2";
    let row = tx.fetch_optional(SQL, params![organisation, id]).await?;
    Ok(row.as_ref().map(UserTeams::from_row).transpose()?.unwrap_or_default())
}

pub async fn for_all_users(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<BTreeMap<UserId, UserTeams>, StoreError> {
    const SQL: &str = "SELECT id, teams, sso_teams FROM users WHERE organisation_id = $1";
    let rows = tx.fetch_all(SQL, params![organisation]).await?;
    rows.iter().map(|row| Ok((row.get("id")?, UserTeams::from_row(row)?))).collect()
}

/// Returns the sorted names of the teams that have a user, invitation or API token.
pub async fn list_names(
    tx: &mut Tx,
    organisation: OrganisationId,
) -> Result<Vec<String>, StoreError> {
    const SQL: &str = "SELECT teams FROM users WHERE organisation_id = $1
        UNION SELECT sso_teams FROM users WHERE organisation_id = $1
        UNION SELECT teams FROM links WHERE organisation_id = $1
        UNION SELECT teams FROM api_tokens WHERE organisation_id = $1 AND revoked_at IS NULL";
    let lists: Vec<Vec<String>> =
        tx.fetch_as(SQL, params![organisation], |row| row.json("teams")).await?;
    Ok(Vec::from_iter(BTreeSet::from_iter(lists.concat())))
}

/// Returns the teams that a user or API token can currently act for.
pub async fn for_actor(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ActorId,
) -> Result<Vec<String>, StoreError> {
    match api_tokens::get(tx, organisation, id.as_token()).await? {
        Some(token) => Ok(token.effective_teams()),
        None => Ok(for_user(tx, organisation, id.as_user()).await?.all()),
    }
}

/// Returns the users and API tokens in `ids` that can't act for the whole organisation.
pub async fn find_restricted_actors(
    tx: &mut Tx,
    organisation: OrganisationId,
    ids: BTreeSet<ActorId>,
) -> Result<BTreeSet<ActorId>, StoreError> {
    const SQL: &str = "SELECT id FROM users WHERE organisation_id = $1 AND id = $2 AND role = $3
        UNION ALL SELECT t.id FROM api_tokens t
            LEFT JOIN users u ON u.organisation_id = t.organisation_id AND u.id = t.person_id
            WHERE t.organisation_id = $1 AND t.id = $2 AND (t.role = $3 OR u.role = $3)";
    let mut restricted = BTreeSet::new();
    for id in ids {
        let row = tx.fetch_optional(SQL, params![organisation, id, Role::Viewer.as_str()]).await?;
        if row.is_some() {
            restricted.insert(id);
        }
    }
    Ok(restricted)
}

pub(super) async fn set_for_user(
    tx: &mut Tx,
    user: &User,
    teams: &UserTeams,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE users SET teams = $3, sso_teams = $4 WHERE organisation_id = $1 AND id = $2";
    let assigned = to_json_column("teams", &teams.assigned)?;
    let from_sso = to_json_column("sso_teams", &teams.from_sso)?;
    tx.execute(SQL, params![user.organisation, user.id, assigned, from_sso]).await.map(drop)
}

/// Returns the team that currently owns each incident's subject. Incidents that belong to the
/// organisation have no entry.
pub async fn for_incidents(
    tx: &mut Tx,
    organisation: OrganisationId,
    incidents: &[Incident],
) -> Result<BTreeMap<IncidentId, String>, StoreError> {
    let monitor_ids: BTreeSet<_> = incidents.iter().filter_map(Incident::monitor_id).collect();
    let specs = monitors::latest_specs(tx, organisation, Vec::from_iter(monitor_ids)).await?;
    let slo_incidents: BTreeMap<_, _> = incidents
        .iter()
        .filter(|incident| incident.subject_kind == SubjectKind::Objective)
        .map(|incident| (incident.id, incident.clone()))
        .collect();
    let slos = objectives::specs_for_incidents(tx, organisation, &slo_incidents).await?;

    let mut teams = BTreeMap::new();
    for incident in incidents {
        let team = if incident.subject_kind == SubjectKind::Channel {
            let Ok(id) = incident.subject_id.parse() else { continue };
            channels::get(tx, organisation, id).await?.and_then(|channel| channel.team)
        } else {
            let monitor = incident.monitor_id().and_then(|id| specs.get(&id));
            let slo = slos.get(&incident.subject_id);
            let labels = monitor.map(|spec| &spec.labels).or(slo.map(|spec| &spec.labels));
            incident.match_attributes(labels).labels.remove(TEAM_LABEL)
        };
        teams.extend(team.map(|team| (incident.id, team)));
    }
    Ok(teams)
}
