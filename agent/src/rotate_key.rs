//! The `rotate-key` command, which replaces the agent's key while keeping its ID, monitors and
//! spooled results.
//!
//! The control plane accepts both keys until the new one is first used, so the command can be
//! retried after a failure at any step. A running agent loads the new key when its session ends.

use crate::config::Config;
use crate::key::AgentKey;
use crate::link::ask::{ask, with_remedy};
use crate::link::connect::Connector;
use crate::{clock, identity};
use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::wire::{NextKey, RefusalCode, StandingRequest, agent_frame::Body};
use prost::Message;
use std::os::unix::fs::MetadataExt;

/// Replaces the agent's key and returns the new key.
pub async fn rotate_key(config: &Config) -> anyhow::Result<AgentKey> {
    let state_dir = &config.state_dir;
    let (key, enrolled) = identity::load(state_dir)?.context(identity::NOT_ENROLLED)?;
    ensure!(
        state_dir.metadata()?.uid() == rustix::process::geteuid().as_raw(),
        "run this as the owner of {}, or the agent cannot read its new key",
        state_dir.display()
    );

    let routes = enrolled.addresses.routes(key.agent_id, config.link.transport);
    let request = async |key: AgentKey, body: Body| {
        let connector = Connector::new(config, key, &enrolled);
        let link = connector.connect(routes.attempts(clock::boot_ms()), None).await;
        match ask(link.context("the control plane cannot be reached")?, body).await? {
            Ok(_) => Ok(()),
            Err(refusal) if refusal.code() == RefusalCode::Malformed => {
                bail!("the control plane is too old to change an agent's key")
            }
            Err(refusal) => bail!(with_remedy(refusal.code(), &refusal.message)),
        }
    };

    let next = key.next(state_dir)?;
    request(key, announcement(&next)).await.context("the key is not changed")?;
    AgentKey::use_next(state_dir)?;
    let used = request(next.clone(), Body::Standing(StandingRequest::default())).await;
    used.context("the new key is in place; the old one works until the agent connects again")?;
    Ok(next)
}

/// Builds the message that announces `new_key`. It is signed with that key, so that an agent can't
/// claim another host's key.
fn announcement(next: &AgentKey) -> Body {
    let statement = NextKey {
        agent_id: Bytes::copy_from_slice(next.agent_id.as_bytes()),
        public_key: Bytes::copy_from_slice(next.signing.verifying_key().as_bytes()),
    };
    Body::NextKey(envelope::seal(Purpose::NextKey, statement.encode_to_vec().into(), &next.signing))
}
