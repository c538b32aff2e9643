//! Resolves the named secrets in a channel's configuration and encrypts the result.

use crate::Problem;
use crate::v1::secrets::{ResolvedSecrets, load_referenced_secrets};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{
    ChannelConfig, channel_secret_names, resolve_channel_secrets, with_dummy_secrets,
};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::Tx;
use hyperverge_control_store::channel_secrets::encrypt_resolved_config;
use hyperverge_control_store::named_secrets::uses;

/// Validates and records the secrets that `config` references. Returns the redacted configuration
/// and the encrypted full configuration.
pub(super) async fn encrypt_config(
    tx: &mut Tx,
    keys: &Keys,
    caller: Caller,
    id: ChannelId,
    config: &ChannelConfig,
    stored_config: Option<&ChannelConfig>,
) -> Result<(ChannelConfig, Option<Vec<u8>>), Problem> {
    let organisation = caller.organisation;
    let previous_secrets = stored_config.map(|old_config| (id, channel_secret_names(old_config)));
    let ResolvedSecrets { ids, secrets, problems, has_unread_value } =
        load_referenced_secrets(tx, keys, caller, &channel_secret_names(config), previous_secrets)
            .await?;
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    let resolved_config = if has_unread_value {
        with_dummy_secrets(config)
    } else {
        resolve_channel_secrets(config, &secrets).map_err(Problem::invalid)?
    };
    uses::replace(tx, organisation, id, &ids).await?;
    Ok(encrypt_resolved_config(keys, organisation, id, config, &resolved_config)?)
}
