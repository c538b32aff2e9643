//! The signed statement that tells an agent where the control plane is.

use crate::settings::Settings;
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::wire::{Addresses, control_frame::Body};
use prost::Message;

/// Leaves out addresses that nobody has configured, because the agent's own are better than a guess.
pub(super) fn statement(settings: &Settings, link_key: &SigningKey, agent: &VerifyingKey) -> Body {
    let url = (!settings.server.is_url_guessed).then(|| settings.server.public_url.clone());
    let is_known = url.is_some() || !settings.link.advertise.is_empty();
    let statement = Addresses {
        agent_id: Fingerprint::of(agent).as_bytes().to_vec().into(),
        addresses: if is_known { settings.advertised() } else { Vec::new() },
        url,
    };
    Body::Addresses(envelope::seal(Purpose::Addresses, statement.encode_to_vec().into(), link_key))
}
