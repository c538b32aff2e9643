//! Encrypts a channel's configuration with the values of its named secrets.

use crate::Problem;
use crate::v1::secrets::{Used, used};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use hyperverge_control_core::notification::{ChannelConfig, channel_secret_names, fill_channel};
use hyperverge_control_store::Tx;
use hyperverge_control_store::channel_secrets::conceal_filled;
use hyperverge_control_store::named_secrets::uses;

/// Checks and notes the secrets that `config` uses. Returns it without secrets, and encrypted.
pub(super) async fn seal(
    tx: &mut Tx,
    keys: &Keys,
    (organisation, id): (OrganisationId, ChannelId),
    config: &ChannelConfig,
    stored: Option<&ChannelConfig>,
) -> Result<(ChannelConfig, Option<Vec<u8>>), Problem> {
    let before = stored.map(|stored| (id, channel_secret_names(stored)));
    let Used { ids, secrets, problems } =
        used(tx, keys, organisation, &channel_secret_names(config), before).await?;
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    let filled = fill_channel(config, &secrets).map_err(Problem::invalid)?;
    uses::set(tx, organisation, id, &ids).await?;
    Ok(conceal_filled(keys, (organisation, id), config, &filled)?)
}
