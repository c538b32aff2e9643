//! The `rotate-key` command, which replaces the agent's key while keeping its ID, monitors and
//! spooled results.
//!
//! The control plane accepts both keys until the new one is first used, so the command can be
//! retried after a failure at any step. A running agent loads the new key when its session ends.

use crate::config::Config;
use crate::key::{AgentKey, KEY_FILE};
use crate::link::connect::Connector;
use crate::link::request::{describe_rejection, send_request};
use crate::{clock, identity};
use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{NextKey, StandingRequest, agent_frame::Body};
use prost::Message;
use std::os::unix::fs::MetadataExt;

/// Replaces the agent's key and returns the new key.
pub async fn rotate_key(config: &Config) -> anyhow::Result<AgentKey> {
    let state_dir = &config.state_dir;
    let (key, enrollment) = identity::load(state_dir)?.context(identity::NOT_ENROLLED)?;
    let key_file = state_dir.join(KEY_FILE);
    ensure!(
        key_file.metadata()?.uid() == rustix::process::geteuid().as_raw(),
        "run this command as the owner of {}, so that the agent can read its new key",
        key_file.display()
    );

    let routes = enrollment.addresses.routes(key.agent_id, config.link.transport);
    let send_request = async |key: AgentKey, body: Body| {
        let connector = Connector::new(config, key, &enrollment);
        let link = connector.connect(routes.attempts(clock::boot_ms()), None).await;
        match send_request(link.context("cannot reach the control plane")?, body).await? {
            Ok(_) => Ok(()),
            Err(rejection) => bail!(describe_rejection(rejection.code(), &rejection.message)),
        }
    };

    let new_key = key.load_or_create_next(state_dir)?;
    send_request(key, key_announcement(&new_key)).await.context("key rotation failed")?;
    AgentKey::promote_next(state_dir)?;
    let activation =
        send_request(new_key.clone(), Body::Standing(StandingRequest::default())).await;
    activation.context(
        "the new key was saved, but the old key remains valid until the agent reconnects",
    )?;
    Ok(new_key)
}

/// Builds the message that announces `new_key`. It is signed with that key, so that an agent can't
/// claim another host's key.
fn key_announcement(new_key: &AgentKey) -> Body {
    let statement = NextKey {
        agent_id: Bytes::copy_from_slice(new_key.agent_id.as_bytes()),
        public_key: Bytes::copy_from_slice(new_key.signing_key.verifying_key().as_bytes()),
    };
    Body::NextKey(envelope::seal(
        Purpose::NextKey,
        statement.encode_to_vec().into(),
        &new_key.signing_key,
    ))
}
