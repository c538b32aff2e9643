//! Enforces the [rule for teams](hyperverge_control_core::people::teams).
//!
//! `resource` authorises every row that it locks, and again after storing it. Any other operation
//! is denied to team editors, unless its handler takes a [`TeamEditor`](crate::caller::TeamEditor)
//! and calls [`authorise`]. Callers must roll back their transaction after a denial.

mod fields;
mod ownership;

pub(crate) use fields::{parse_filter, parse_membership, resolve_owner};
pub(crate) use ownership::Owned;

use crate::Problem;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::people::teams::{Denial, Ownership, Permissions};
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::status_pages::STATUS_PAGES;
use hyperverge_control_store::{
    StoreError, Tx, channels, incidents, monitors, references, regions, teams,
};
use ownership::{Owner, Reference, channel_ownership, monitor_ownership, page_ownership};

impl From<Denial> for Problem {
    fn from(denial: Denial) -> Self {
        Self::forbidden(denial.to_string())
    }
}

/// Reads the caller's teams in the transaction that makes the change, so that leaving a team also
/// stops requests that are waiting for the database.
pub(crate) async fn load_permissions(
    tx: &mut Tx,
    caller: Caller,
) -> Result<Permissions, StoreError> {
    if !caller.is_team_editor {
        return Ok(Permissions::Unrestricted);
    }
    teams::for_actor(tx, caller.organisation, caller.actor).await.map(Permissions::Teams)
}

/// Fails with HTTP 403 if the caller is a team editor and the resource isn't their team's.
pub(crate) async fn authorise(
    tx: &mut Tx,
    caller: Caller,
    resource: &dyn Owned,
) -> Result<(), Problem> {
    if !caller.is_team_editor {
        return Ok(());
    }
    let permissions = load_permissions(tx, caller).await?;
    for owner in resource.owners() {
        permissions.check_change(Box::pin(resolve(tx, caller, owner)).await?)?;
    }
    Ok(())
}

/// Like [`authorise`], but returns `false` for a denial.
pub(crate) async fn is_authorised(
    tx: &mut Tx,
    caller: Caller,
    resource: &dyn Owned,
) -> Result<bool, Problem> {
    match authorise(tx, caller, resource).await {
        Err(problem) if problem.is_forbidden() => Ok(false),
        result => result.map(|()| true),
    }
}

/// Keeps the members of a group that the caller may act on. Fails if all of them belong to others.
pub(crate) async fn select_own_incidents(
    tx: &mut Tx,
    caller: Caller,
    members: Vec<Incident>,
) -> Result<Vec<Incident>, Problem> {
    if !caller.is_team_editor {
        return Ok(members);
    }
    let permissions = load_permissions(tx, caller).await?;
    let owners = teams::for_incidents(tx, caller.organisation, &members).await?;
    let (own, others): (Vec<_>, Vec<_>) =
        members.into_iter().partition(|member| permissions.covers(owners.get(&member.id)));
    if own.is_empty()
        && let Some(other) = others.first()
    {
        authorise(tx, caller, other).await?;
    }
    Ok(own)
}

/// Authorises the result of a write, including everything that it starts to use.
pub(crate) async fn authorise_write(
    tx: &mut Tx,
    caller: Caller,
    old: Option<&dyn Owned>,
    new: &dyn Owned,
) -> Result<(), Problem> {
    authorise(tx, caller, new).await?;
    authorise_references(tx, caller, old, new).await
}

/// Authorises the references that `new` adds. A team may keep any that an editor has added.
pub(crate) async fn authorise_references(
    tx: &mut Tx,
    caller: Caller,
    old: Option<&dyn Owned>,
    new: &dyn Owned,
) -> Result<(), Problem> {
    if !caller.is_team_editor {
        return Ok(());
    }
    let permissions = load_permissions(tx, caller).await?;
    let added = &new.references() - &old.map(Owned::references).unwrap_or_default();
    for reference in added {
        Box::pin(check_reference(tx, caller, &permissions, reference)).await?;
    }
    Ok(())
}

/// Returns the team that a write takes a resource away from. Changing a `team` label is only a
/// handover if one of the two teams has members, because the label can also be merely descriptive.
pub(crate) async fn find_former_team(
    tx: &mut Tx,
    caller: Caller,
    old: Option<&dyn Owned>,
    new: &dyn Owned,
) -> Result<Option<String>, StoreError> {
    let old_team = old.and_then(Owned::assigned_team);
    let new_team = new.assigned_team();
    if old_team.is_none() || old_team == new_team {
        return Ok(None);
    }
    let names = teams::list_names(tx, caller.organisation).await?;
    let has_members = old_team.iter().chain(&new_team).any(|team| names.contains(team));
    Ok(if has_members { old_team } else { None })
}

/// Rejects an unused monitor name that another team's status page still lists, because the page
/// would publish the caller's monitor.
pub(crate) async fn authorise_monitor_name(
    tx: &mut Tx,
    caller: Caller,
    name: &str,
) -> Result<(), Problem> {
    if !caller.is_team_editor
        || monitors::find_by_name(tx, caller.organisation, name).await?.is_some()
    {
        return Ok(());
    }
    let now = tx.now().await?;
    for row in references::find_candidates(tx, caller.organisation, Some(name), now).await?.pages {
        if let Some(team) = &row.team
            && row.page.monitor_names().contains(name)
            && !load_permissions(tx, caller).await?.covers(Some(team))
        {
            let message = format!(
                "is still listed on team {team}'s status page {}; choose another name, or ask \
                 that team to remove it from the page",
                row.page.name
            );
            return Err(Problem::field_conflict("name", message));
        }
    }
    Ok(())
}

/// Unknown names pass, because validation reports them.
async fn check_reference(
    tx: &mut Tx,
    Caller { organisation, .. }: Caller,
    permissions: &Permissions,
    reference: Reference,
) -> Result<(), Problem> {
    match reference {
        Reference::Monitor(name) => {
            if let Some(monitor) = monitors::find_by_name(tx, organisation, &name).await? {
                permissions.check_change(monitor_ownership(&monitor.spec))?;
            }
        }
        Reference::Channel(name) => {
            let channel = channels::find_by_name(tx, organisation, &name).await?;
            // Every team may notify the organisation's channels.
            let ownership = channel.as_ref().map(channel_ownership);
            if let Some(ownership) = ownership.filter(|ownership| ownership.team.is_some()) {
                permissions.check_use(ownership)?;
            }
        }
        Reference::Region(name) => {
            let region = regions::find_by_name(tx, organisation, &name).await?;
            if let Some(region) = region.filter(|region| region.is_private) {
                let subject = format!("private region {name}");
                permissions.check_use(Ownership::from_field(subject, region.team.as_ref()))?;
            }
        }
    }
    Ok(())
}

/// Looks up an indirect owner. Anything that doesn't exist belongs to the organisation.
async fn resolve(
    tx: &mut Tx,
    Caller { organisation, .. }: Caller,
    owner: Owner,
) -> Result<Ownership, Problem> {
    Ok(match owner {
        Owner::Direct(ownership) => ownership,
        Owner::Monitor(name) => match monitors::find_by_name(tx, organisation, &name).await? {
            Some(monitor) => monitor_ownership(&monitor.spec),
            None => Ownership::organisation(format!("the unused monitor name {name}")),
        },
        Owner::Page(id) => match STATUS_PAGES.get(tx, organisation, id).await? {
            Some(page) => page_ownership(&page),
            None => Ownership::organisation("a deleted status page"),
        },
        Owner::Incident(id) => match incidents::get(tx, organisation, id).await? {
            Some(incident) => {
                let subject = format!("the incident for {}", incident.subject_name);
                let team = teams::for_incidents(tx, organisation, &[incident]).await?.remove(&id);
                Ownership { subject, team, field: None }
            }
            None => Ownership::organisation("a deleted incident"),
        },
        Owner::IncidentGroup(id) => {
            let members = incidents::list_with_group(tx, organisation, id).await?;
            let owners = teams::for_incidents(tx, organisation, &members).await?;
            let team = owners.get(&id);
            let is_one_team = members.iter().all(|member| owners.get(&member.id) == team);
            let team = if is_one_team { team.cloned() } else { None };
            Ownership { subject: "the silenced incident".to_owned(), team, field: None }
        }
    })
}
