//! Issues the enrolment token for the built-in agent of a single-host installation.

use super::issue::{TokenOptions, issue_token};
use crate::limits::LOCAL_AGENT_TOKEN_TTL;
use hyperverge_control_base::clock;
use hyperverge_control_core::readiness::LOCAL_REGION;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{StoreError, organisations, regions};

/// Issues a token for the first organisation's `local` region. Returns `None` if no user has
/// registered yet.
pub async fn issue_local_agent_token(shared: &Shared) -> Result<Option<String>, StoreError> {
    let owner = organisations::installation_owner(&mut shared.store.read().await?).await?;
    let Some((organisation, owner_id)) = owner else { return Ok(None) };

    let mut tx = shared.store.begin().await?;
    let now = tx.now().await?;
    let region =
        regions::get_or_insert(&mut tx, organisation, clock::new_id(), LOCAL_REGION, now).await?;
    let Some(region) = region else { return Ok(None) };

    // Connect over loopback, because the public address may not be reachable from this host.
    let listen_address = shared.settings().link.listen.clone();
    let address = match listen_address.rsplit_once(':') {
        Some(("0.0.0.0", port)) => format!("127.0.0.1:{port}"),
        Some(("[::]", port)) => format!("[::1]:{port}"),
        _ => listen_address.clone(),
    };

    let options = TokenOptions {
        organisation,
        created_by: owner_id.into(),
        region,
        expires_at: now + TimeDelta::from_std(LOCAL_AGENT_TOKEN_TTL),
        uses: 1,
        is_ephemeral: false,
        addresses: vec![address],
        url: None,
    };
    let created_token = issue_token(&mut tx, &shared.keys, options, now).await?;
    tx.commit().await?;
    Ok(Some(created_token.token))
}
