//! Gives a changed secret to the monitors and channels that use it.

use hyperverge_control_base::feasible;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, MonitorId, OrganisationId, SecretId};
use hyperverge_control_core::notification::fill_channel;
use hyperverge_control_core::secrets::named::fill_monitor;
use hyperverge_control_store::channel_secrets::{conceal_filled, whole_config};
use hyperverge_control_store::named_secrets::uses::{self, Owner};
use hyperverge_control_store::{StoreError, Tx, channels, monitors};
use hyperverge_protocol::problem::FieldProblem;

/// Why a change of a secret must not be committed.
#[derive(Debug, thiserror::Error)]
pub enum RenewError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("does not suit the {} {}, whose {problem}", owner.kind, owner.name)]
    Unfit { owner: Owner, problem: FieldProblem },
}

/// Checks a locked and updated secret against all that use it. After a new value, each of them gets
/// a new revision, because that is how agents of every version learn of a change. After an error,
/// nothing is written. Wake the planner after the commit.
pub async fn renew_owners(
    tx: &mut Tx,
    keys: &Keys,
    (organisation, secret): (OrganisationId, SecretId),
    has_new_value: bool,
) -> Result<(), RenewError> {
    let mut owners = uses::owners(tx, organisation, secret, i64::MAX).await?;
    // Other changes lock monitors by id, and before channels.
    owners.sort_by_key(|owner| (owner.kind == "channel", owner.id));
    for owner in &owners {
        renew(tx, keys, organisation, owner, false).await?;
    }
    for owner in owners.iter().filter(|_| has_new_value) {
        renew(tx, keys, organisation, owner, true).await?;
    }
    Ok(())
}

/// Leaves out an owner whose other secrets are lost with their key. It is renewed when somebody
/// enters them again.
async fn renew(
    tx: &mut Tx,
    keys: &Keys,
    organisation: OrganisationId,
    owner: &Owner,
    writes: bool,
) -> Result<(), RenewError> {
    let unfit = |problems: Vec<FieldProblem>| match problems.into_iter().next() {
        Some(problem) => Err(RenewError::Unfit { owner: owner.clone(), problem }),
        None => Ok(()),
    };
    let (monitor, channel) = match owner.kind.as_str() {
        "monitor" => {
            (monitors::lock(tx, organisation, MonitorId::from_uuid(owner.id)).await?, None)
        }
        _ => (None, channels::lock(tx, organisation, ChannelId::from_uuid(owner.id)).await?),
    };
    let secrets = match uses::values(tx, keys, organisation, owner.id).await {
        Err(StoreError::Column { .. }) => return Ok(()),
        read => read?,
    };
    if let Some(monitor) = monitor
        && let Ok(spec) = monitor.whole_spec(keys, organisation)
    {
        if writes {
            let (revision, now) = (monitor.revision + 1, tx.now().await?);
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
        return unfit(
            fill_monitor(&spec, &secrets).map_or_else(|it| it, |it| feasible::key_problems(&it)),
        );
    }
    let Some(mut channel) = channel else { return Ok(()) };
    let Ok(config) = whole_config(keys, &channel) else { return Ok(()) };
    match fill_channel(&config, &secrets) {
        Ok(filled) if writes => {
            (channel.config, channel.sealed_config) = conceal_filled(
                keys,
                (organisation, ChannelId::from_uuid(owner.id)),
                &config,
                &filled,
            )?;
            channel.revision += 1;
            channels::update(tx, &channel, channel.revision - 1).await?;
            Ok(())
        }
        filled => unfit(filled.err().unwrap_or_default()),
    }
}
