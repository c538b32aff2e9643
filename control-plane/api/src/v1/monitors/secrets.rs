//! Validates and resolves a monitor's references to named secrets.

use crate::v1::secrets::{Used, used};
use crate::{Api, Problem};
use hyperverge_control_base::feasible;
use hyperverge_control_core::ids::{MonitorId, SecretId};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::secrets::named::{
    NamedSecrets, substitute_monitor_secrets, monitor_references, admin_required_error,
};
use hyperverge_control_store::Tx;
use hyperverge_protocol::monitor::MonitorSpec;

/// A monitor specification with its secret references resolved.
pub(super) struct Filled {
    /// The specification with secret values substituted, as sent to agents.
    pub(super) spec: MonitorSpec,
    pub(super) secrets: Vec<SecretId>,
}

/// Resolves the named secrets in `spec`, returning an error if the caller is not allowed to use
/// them.
///
/// `stored` is the previous version of the monitor, including its inline secrets.
pub(super) async fn require(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    spec: &MonitorSpec,
    stored: Option<(MonitorId, &MonitorSpec)>,
) -> Result<Filled, Problem> {
    require_with(tx, api, caller, spec, (stored, &NamedSecrets::new())).await
}

/// Like [`resolve`], but secrets in `overrides` take precedence over stored secrets.
pub(super) async fn require_with(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    spec: &MonitorSpec,
    (stored, given): (Option<(MonitorId, &MonitorSpec)>, &NamedSecrets),
) -> Result<Filled, Problem> {
    let before = stored.map(|(id, spec)| (id, monitor_references(spec)));
    let (own, others) =
        monitor_references(spec).into_iter().partition(|(_, name)| given.contains_key(name));
    let Used { ids, mut secrets, problems } =
        used(tx, &api.shared.keys, caller.organisation, &others, before).await?;
    secrets.extend(
        own.into_iter().filter_map(|(_, name)| Some((name.clone(), given.get(&name)?.clone()))),
    );

    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    if secrets.is_empty() {
        return Ok(Filled { spec: spec.clone(), secrets: ids });
    }

    let filled = substitute_monitor_secrets(spec, &secrets).map_err(Problem::invalid)?;
    let refusal = admin_required_error(spec, stored.map(|(_, spec)| spec), &secrets);
    if let Some(problem) = refusal
        && caller.role < Role::Admin
    {
        return Err(Problem::forbidden_field(problem));
    }
    match feasible::validate_tls_key(&filled) {
        problems if problems.is_empty() => Ok(Filled { spec: filled, secrets: ids }),
        problems => Err(Problem::invalid(problems)),
    }
}
