//! Handles monitors, routes and SLOs that reference a channel by name. These references are updated
//! when the channel is renamed, and prevent it from being deleted.
//!
//! Alerts, pending notifications and dead letters store the channel ID, so renames don't affect
//! them.

use crate::Problem;
use crate::resource::Context;
use crate::resource::table::{self};
use crate::v1::monitors::{NameListField, rename_in_monitors};
use hyperverge_api_types as types;
use hyperverge_control_core::audit::Field;
use hyperverge_control_core::ids::{ChannelId, MonitorId, ObjectiveId, OrganisationId, RouteId};
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::objective::ObjectiveSpec;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_store::channels::{self, Channel};
use hyperverge_control_store::definitions::Spec;
use hyperverge_control_store::routes::{self, ROUTES};
use hyperverge_control_store::{StoreError, Tx, monitors, objectives, references};
use hyperverge_protocol::problem::FieldProblem;

const NOTIFY_FIELD: NameListField = (|names| Field::Notify(names), |spec| &mut spec.notify);

/// Maximum number of resource names listed in an error message.
const MAX_NAMES_IN_ERROR: usize = 5;

/// The IDs and names of all resources that reference a channel.
struct ChannelReferences {
    monitors: Vec<(MonitorId, String)>,
    routes: Vec<(RouteId, String)>,
    objectives: Vec<(ObjectiveId, String)>,
}

impl ChannelReferences {
    async fn load(
        tx: &mut Tx,
        organisation: OrganisationId,
        channel: &str,
    ) -> Result<Self, StoreError> {
        Ok(Self {
            monitors: monitors::referencing_channel(tx, organisation, channel).await?,
            routes: routes::referencing_channel(tx, organisation, channel).await?,
            objectives: objectives::referencing_channel(tx, organisation, channel).await?,
        })
    }
}

/// Locks the channels in the list `field` against deletion, and returns an error for each unknown name.
pub(in crate::v1) async fn lock_referenced_channels(
    tx: &mut Tx,
    organisation: OrganisationId,
    field: &str,
    names: &[String],
) -> Result<Vec<FieldProblem>, StoreError> {
    let mut problems = Vec::new();
    for index in channels::lock_by_names(tx, organisation, names).await? {
        let field = format!("{field}[{index}]");
        problems
            .push(super::KIND.unknown_reference(tx, organisation, &field, &names[index]).await?);
    }
    Ok(problems)
}

/// Returns an error if any resource references the channel, because a dangling reference would
/// notify nobody.
pub(super) async fn ensure_unreferenced(tx: &mut Tx, channel: &Channel) -> Result<(), Problem> {
    let ChannelReferences { monitors, routes, objectives } =
        ChannelReferences::load(tx, channel.organisation_id, &channel.name).await?;
    for (kind, resources) in [
        ("monitors", names_for_error(monitors)),
        ("routes", names_for_error(routes)),
        ("SLOs", names_for_error(objectives)),
    ] {
        if !resources.is_empty() {
            let names = resources.join(", ");
            let detail = format!(
                "cannot delete this channel because it is in use; remove it from these {kind} first: {names}"
            );
            return Err(Problem::conflict(detail));
        }
    }
    Ok(())
}

fn names_for_error<I>(references: Vec<(I, String)>) -> Vec<String> {
    references.into_iter().take(MAX_NAMES_IN_ERROR).map(|(_, name)| name).collect()
}

/// Locks a channel for an update that may rename it to `name`.
///
/// For a rename, the resources that reference the channel are locked first, matching the lock order
/// used when editing those resources.
pub(super) async fn lock_for_update(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: ChannelId,
    name: Option<&str>,
) -> Result<Option<Channel>, StoreError> {
    let existing_channel = channels::get(tx, organisation, id).await?;
    if let Some(existing_channel) =
        existing_channel.filter(|channel| name.is_some_and(|name| name != channel.name))
    {
        let referrers = ChannelReferences::load(tx, organisation, &existing_channel.name).await?;
        for (id, _) in referrers.routes {
            ROUTES.lock(tx, organisation, id).await?;
        }
        let ids = referrers.monitors.into_iter().map(|(id, _)| id).collect();
        monitors::lock_all(tx, organisation, ids).await?;
        for (id, _) in referrers.objectives {
            ObjectiveSpec::TABLE.lock(tx, organisation, id).await?;
        }
    }
    channels::lock(tx, organisation, id).await
}

/// Replaces all references to `old_name` with the new name of `channel`, which must be locked.
///
/// Each updated resource gets a new revision and an audit log entry. The source that manages it as
/// code is unchanged.
pub(super) async fn propagate_rename(
    ctx: &mut Context<'_>,
    old_name: &str,
    channel: &Channel,
) -> Result<(), Problem> {
    let organisation = channel.organisation_id;
    let new_name = channel.name.as_str();
    let referrers = ChannelReferences::load(ctx.tx, organisation, old_name).await?;
    rename_in_monitors(ctx, &referrers.monitors, NOTIFY_FIELD, old_name, new_name).await?;

    for (id, _) in referrers.routes {
        let Some(old_row) = ROUTES.lock(ctx.tx, organisation, id).await? else { continue };
        let mut row = old_row.clone();
        row.route.rename_channel(old_name, new_name);
        table::save_revision::<types::Route>(ctx, old_row, row).await?;
    }

    for (id, _) in referrers.objectives {
        let Some(old_row) = ObjectiveSpec::TABLE.lock(ctx.tx, organisation, id).await? else {
            continue;
        };
        let mut row = old_row.clone();
        replace_name(&mut row.spec.notify, old_name, new_name);
        table::save_revision::<types::Objective>(ctx, old_row, row).await?;
    }

    Ok(references::rename_subject(ctx.tx, organisation, SubjectKind::Channel, channel.id, new_name)
        .await?)
}
