//! Updates monitor specifications when a region or channel that they reference is renamed.

use crate::Problem;
use crate::resource::Context;
use hyperverge_control_core::audit::{Diff, Field};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{monitors, restored, states};
use hyperverge_protocol::monitor::MonitorSpec;

/// Describes a monitor field that holds a list of names. The first function wraps the list for the
/// audit log, and the second gives mutable access to it.
pub(in crate::v1) type NameListField =
    (fn(&[String]) -> Field<'_>, fn(&mut MonitorSpec) -> &mut Vec<String>);

/// Replaces `old_name` with `new_name` in the given field of each monitor in `referrers`, creating
/// a new revision of each monitor.
pub(in crate::v1) async fn rename_in_monitors(
    ctx: &mut Context<'_>,
    referrers: &[(MonitorId, String)],
    (audit_field, names_mut): NameListField,
    old_name: &str,
    to: &str,
) -> Result<(), Problem> {
    let organisation = ctx.organisation;
    let keys = &ctx.api.shared.keys;
    let ids: Vec<MonitorId> = referrers.iter().map(|(id, _)| *id).collect();
    let locked_monitors = monitors::lock_all(ctx.tx, organisation, ids.clone()).await?;
    // Lock the monitor states, so that incident evaluation never sees a mix of old and new names.
    states::lock_only(ctx.tx, organisation, ids).await?;

    for (id, name) in &locked_monitors {
        let Some(monitor) = monitors::get(ctx.tx, organisation, *id).await? else { continue };
        let mut spec = monitor.decrypt_spec(keys, organisation).map_err(|_| {
            Problem::conflict(format!(
                "the secrets in monitor {name} cannot be decrypted; re-enter them first"
            ))
        })?;

        let old_names = names_mut(&mut spec).clone();
        replace_name(names_mut(&mut spec), old_name, to);
        let changes =
            Diff::between(&audit_field(&old_names), &audit_field(names_mut(&mut spec).as_slice()));
        let revision = restored::next_revision(ctx.tx, &monitor).await?;
        monitors::replace(ctx.tx, keys, organisation, *id, revision, &spec, ctx.now).await?;
        let entry =
            AuditEvent { action: "changed", kind: "monitor", id: id.to_string(), name, changes };
        audit::record(ctx.tx, &ctx.caller, entry).await?;
    }
    Ok(())
}
