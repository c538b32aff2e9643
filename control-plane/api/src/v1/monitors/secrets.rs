//! Validates and resolves a monitor's references to named secrets.

use crate::v1::secrets::{ResolvedSecrets, load_referenced_secrets};
use crate::{Api, Problem};
use hyperverge_control_base::spec_validation;
use hyperverge_control_core::ids::{MonitorId, SecretId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::secrets::named::{
    NamedSecrets, admin_required_error, monitor_references, substitute_monitor_secrets,
};
use hyperverge_control_store::Tx;
use hyperverge_protocol::monitor::MonitorSpec;

/// A monitor specification with its secret references resolved.
pub(super) struct ResolvedSpec {
    /// The specification with secret values substituted, as sent to agents.
    pub(super) spec: MonitorSpec,
    pub(super) secret_ids: Vec<SecretId>,
}

/// Resolves the named secrets in `spec`, returning an error if the caller is not allowed to use
/// them.
///
/// `stored_monitor` is the previous version of the monitor, including its inline secrets.
pub(super) async fn resolve(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    spec: &MonitorSpec,
    stored_monitor: Option<(MonitorId, &MonitorSpec)>,
) -> Result<ResolvedSpec, Problem> {
    resolve_with_overrides(tx, api, caller, spec, stored_monitor, &NamedSecrets::new()).await
}

/// Like [`resolve`], but secrets in `overrides` take precedence over stored secrets.
pub(super) async fn resolve_with_overrides(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    spec: &MonitorSpec,
    stored_monitor: Option<(MonitorId, &MonitorSpec)>,
    overrides: &NamedSecrets,
) -> Result<ResolvedSpec, Problem> {
    let previous_references = stored_monitor.map(|(id, spec)| (id, monitor_references(spec)));
    let (overridden_references, stored_references) =
        monitor_references(spec).into_iter().partition(|(_, name)| overrides.contains_key(name));
    let ResolvedSecrets { ids, mut secrets, problems, has_unread_value } = load_referenced_secrets(
        tx,
        &api.shared.keys,
        caller,
        &stored_references,
        previous_references,
    )
    .await?;
    secrets.extend(
        overridden_references
            .into_iter()
            .filter_map(|(_, name)| Some((name.clone(), overrides.get(&name)?.clone()))),
    );

    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    if secrets.is_empty() || has_unread_value {
        return Ok(ResolvedSpec { spec: spec.clone(), secret_ids: Vec::new() });
    }

    let resolved_spec = substitute_monitor_secrets(spec, &secrets).map_err(Problem::invalid)?;
    let permission_error =
        admin_required_error(spec, stored_monitor.map(|(_, spec)| spec), &secrets);
    if let Some(problem) = permission_error
        && !caller.can_stage_admin_changes()
    {
        return Err(Problem::forbidden_field(problem));
    }
    match spec_validation::validate_tls_key(&resolved_spec) {
        problems if problems.is_empty() => {
            Ok(ResolvedSpec { spec: resolved_spec, secret_ids: ids })
        }
        problems => Err(Problem::invalid(problems)),
    }
}
