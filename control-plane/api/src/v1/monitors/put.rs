//! Validates and stores a new revision of a monitor.

use super::rename::PendingRename;
use super::{KIND, heartbeat, references, secrets, validate_draft};
use crate::resource::{Context, Stored};
use crate::{Problem, teams};
use hyperverge_control_base::telemetry;
use hyperverge_control_core::incident::IncidentCloseReason;
use hyperverge_control_core::secrets::{fields_with_marker, redact, restore};
use hyperverge_control_services::evaluation;
use hyperverge_control_store::comparisons;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::named_secrets::uses;
use hyperverge_control_store::restored;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::monitor::MonitorSpec;
use tracing::error;

/// Updates a monitor that the caller has already locked. Nothing is written if the new
/// specification is invalid.
pub(super) async fn update(
    ctx: &mut Context<'_>,
    mut monitor: Monitor,
    draft: Draft<MonitorSpec>,
) -> Result<Stored<Monitor>, Problem> {
    let Context { api, caller, organisation, .. } = *ctx;
    // In a viewer's dry run, compare the redacted specifications. Otherwise, whether further
    // validation runs would reveal whether a guessed secret is correct.
    if !caller.can_edit() && draft.problems.is_empty() && redact(&draft.value) == monitor.spec {
        return Ok(monitor.into());
    }

    let id = monitor.id;
    let tx = &mut *ctx.tx;
    let keys = &api.shared.keys;
    let current_spec = monitor.decrypt_spec(keys, organisation).inspect_err(|error| {
        let error = telemetry::error_chain(error);
        error!(monitor = %id, error, "could not decrypt the monitor's secrets; edit the monitor and re-enter them");
    });
    let current_spec = current_spec.ok();
    let draft = validate_draft(draft, current_spec.as_ref());
    if Some(&draft.value) == current_spec.as_ref() && draft.problems.is_empty() {
        return Ok(monitor.into());
    }

    let spec = references::validate(tx, organisation, draft, Some(&monitor.spec)).await?;
    let stored_monitor = current_spec.as_ref().map(|old_spec| (id, old_spec));
    let resolved_spec = secrets::resolve(tx, api, caller, &spec, stored_monitor).await?;
    teams::authorise_monitor_name(tx, caller, &spec.name).await?;
    let rename = PendingRename::prepare(tx, organisation, &monitor, &spec.name).await?;

    heartbeat::migrate_state(tx, api, (organisation, id), &spec).await?;
    let now = tx.now().await?;
    if let Some(close_reason) = IncidentCloseReason::from_spec_change(&monitor.spec, &spec) {
        evaluation::reset_monitor(tx, organisation, id, &monitor.spec, close_reason, now).await?;
    }

    let old_spec = monitor.spec.clone();
    monitor.revision = restored::next_revision(tx, &monitor).await?;
    uses::replace(tx, organisation, id, &resolved_spec.secret_ids).await?;
    monitors::replace(tx, keys, organisation, id, monitor.revision, &spec, now)
        .await
        .map_err(|error| KIND.write_error(error))?;
    if let Some(rename) = rename {
        let mut ctx = Context::new(api, tx, caller).await?;
        ctx.now = now;
        rename.update_references(&mut ctx).await?;
    }
    heartbeat::init_state(tx, api, (organisation, id), &spec, now).await?;
    comparisons::set_enabled(tx, organisation, id, !spec.agree.is_empty()).await?;
    let monitor =
        monitors::get(tx, organisation, id).await?.ok_or_else(|| Problem::not_found("monitor"))?;

    // Detect secret changes separately, because the diff redacts secrets on both sides.
    let has_new_secret = match restore(redact(&spec), current_spec.as_ref()) {
        Ok(with_old_secrets) => with_old_secrets != spec || old_spec == monitor.spec,
        // The old secrets, if there were any, don't fit the new settings.
        Err(_) => !fields_with_marker(&old_spec).is_empty(),
    };
    Ok(Stored { changed_secret: has_new_secret.then_some("secrets"), ..monitor.into() })
}
