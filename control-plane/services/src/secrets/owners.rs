//! Propagates a changed secret to its *owners*: the monitors and channels that use it.

use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::spec_validation;
use hyperverge_control_core::ids::{ChannelId, MonitorId, OrganisationId, SecretId};
use hyperverge_control_core::notification::resolve_channel_secrets;
use hyperverge_control_core::secrets::named::substitute_monitor_secrets;
use hyperverge_control_store::channel_secrets::{decrypt_config, encrypt_resolved_config};
use hyperverge_control_store::named_secrets::uses::{self, Owner};
use hyperverge_control_store::{StoreError, Tx, alerts, channels, monitors, restored};
use hyperverge_protocol::problem::FieldProblem;

/// An error that prevents a secret update from being committed.
#[derive(Debug, thiserror::Error)]
pub enum PropagateError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("is not valid for {} {}: {problem}", owner.kind, owner.name)]
    InvalidForOwner { owner: Owner, problem: FieldProblem },
}

/// Validates an updated secret against every monitor and channel that uses it. Nothing is written
/// if validation fails.
///
/// If the value changed, each of those monitors and channels gets a new revision, because that is
/// how agents of all versions detect changes.
///
/// The caller must hold the secret's lock, and should wake the planner after committing.
pub async fn propagate_to_owners(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    secret: SecretId,
    has_new_value: bool,
) -> Result<(), PropagateError> {
    let mut owners = uses::list_owners(tx, organisation, secret, i64::MAX).await?;
    // Use the same lock order as other transactions: monitors by ID, then channels.
    owners.sort_by_key(|owner| (owner.kind == "channel", owner.id));

    for owner in &owners {
        propagate_to_owner(tx, keys, organisation, owner, false).await?;
    }
    if has_new_value {
        for owner in &owners {
            propagate_to_owner(tx, keys, organisation, owner, true).await?;
        }
    }
    Ok(())
}

/// Validates one monitor or channel that uses the secret, or stores its new revision if
/// `should_write` is set.
///
/// The monitor or channel is skipped if its other secrets can't be decrypted because their key was
/// lost. It is updated when a user re-enters those secrets.
async fn propagate_to_owner(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    owner: &Owner,
    should_write: bool,
) -> Result<(), PropagateError> {
    let reject_if_invalid = |problems: Vec<FieldProblem>| match problems.into_iter().next() {
        Some(problem) => Err(PropagateError::InvalidForOwner { owner: owner.clone(), problem }),
        None => Ok(()),
    };

    let (monitor, channel) = match owner.kind.as_str() {
        "monitor" => {
            (monitors::lock(tx, organisation, MonitorId::from_uuid(owner.id)).await?, None)
        }
        _ => (None, channels::lock(tx, organisation, ChannelId::from_uuid(owner.id)).await?),
    };
    let secrets = match uses::decrypt_secrets(tx, keys, organisation, owner.id).await {
        Err(StoreError::Column { .. }) => return Ok(()),
        result => result?,
    };

    if let Some(monitor) = monitor
        && let Ok(spec) = monitor.decrypt_spec(keys, organisation)
    {
        if should_write {
            let revision = restored::next_revision(tx, &monitor).await?;
            let now = tx.now().await?;
            return Ok(monitors::replace(
                tx,
                keys,
                organisation,
                MonitorId::from_uuid(owner.id),
                revision,
                &spec,
                now,
            )
            .await?);
        }
        return reject_if_invalid(substitute_monitor_secrets(&spec, &secrets).map_or_else(
            |problems| problems,
            |resolved| spec_validation::validate_tls_key(&resolved),
        ));
    }

    let Some(mut channel) = channel else { return Ok(()) };
    let Ok(config) = decrypt_config(keys, &channel) else { return Ok(()) };
    match resolve_channel_secrets(&config, &secrets) {
        Ok(resolved) if should_write => {
            let old_channel = channel.clone();
            (channel.config, channel.sealed_config) = encrypt_resolved_config(
                keys,
                organisation,
                ChannelId::from_uuid(owner.id),
                &config,
                &resolved,
            )?;
            channel.revision += 1;
            channels::update(tx, &channel, channel.revision - 1).await?;
            Ok(alerts::record_channel_edit(tx, keys, &old_channel, &channel).await?)
        }
        result => reject_if_invalid(result.err().unwrap_or_default()),
    }
}
