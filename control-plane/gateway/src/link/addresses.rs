//! Builds the signed message that tells an agent the control plane's addresses and TLS public keys.

use hyperverge_control_base::keys::{KeyKind, Keys};
use hyperverge_control_base::settings::Settings;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{Addresses, control_frame::Body};
use prost::Message;

/// Builds the signed `Addresses` frame for an agent.
///
/// Only explicitly configured addresses are included, because the addresses that the agent already
/// uses are more reliable than a guess.
pub(super) fn signed_frame(settings: &Settings, keys: &Keys, agent_id: &str) -> Body {
    let url = (!settings.server.is_url_guessed).then(|| settings.server.public_url.clone());
    let is_configured = url.is_some() || !settings.link.advertise.is_empty();
    let message = Addresses {
        agent_id: hex::decode(agent_id).unwrap_or_default().into(),
        addresses: if is_configured { settings.advertised_addresses() } else { Vec::new() },
        url,
        link_keys: keys
            .public_keys(KeyKind::Link)
            .iter()
            .map(|key| key.to_bytes().to_vec().into())
            .collect(),
    };

    Body::Addresses(envelope::seal(
        Purpose::Addresses,
        message.encode_to_vec().into(),
        &keys.link_key(),
    ))
}
