//! Applies key rotations. This task runs in every process, regardless of its roles.
//!
//! While the database lists a key that the process lacks, the task reloads the key files. It also
//! publishes which keys the process holds, and activates a new key once every process has it.

use crate::limits::{KEY_HOLDER_RENEWAL, KEYS_POLL};
use crate::task::{Outcome, Process, Worker};
use async_trait::async_trait;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{self, OnMissingKey, KeyKind, KeyState, KnownKey};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::key_fingerprints::{self, KeyMismatch};
use hyperverge_control_store::key_holders::{self, KeyHolder};
use hyperverge_logging::{debug, info};
use std::time::Instant;

/// The key state that this process last published, and when it was published.
type Stored = Option<(KeyHolder, Instant)>;

/// The key rotation task and its in-memory state.
#[derive(Debug, Default)]
pub(crate) struct KeyFollower(Stored);

#[async_trait]
impl Worker for KeyFollower {
    async fn round(&mut self, process: &Process) -> Outcome {
        Ok(round(&process.shared, process.roles.signs_assignments(), &mut self.0).await?.into())
    }

    async fn finish(&mut self, process: &Process) {
        let leave = async {
            let mut tx = process.shared.store.begin().await?;
            key_holders::remove(&mut tx, process.shared.instance_id).await?;
            tx.commit().await
        };
        if !matches!(tokio::time::timeout(KEYS_POLL, leave).await, Ok(Ok(()))) {
            debug!("a key rotation may wait a minute for this process");
        }
    }
}

async fn round(
    shared: &Shared,
    with_assignment: bool,
    stored: &mut Stored,
) -> Result<(), KeyMismatch> {
    let known = key_fingerprints::list(&mut shared.store.read().await?).await?;
    let before = holder(shared);
    let lacks_one = known.iter().any(|key| !before.held.contains(&key.fingerprint));
    // Ignore read errors, because a key file may be briefly incomplete while it is being copied.
    let files = lacks_one.then(|| keys::load(&shared.settings(), with_assignment, OnMissingKey::Fail));
    let arranged = shared.keys.reconcile(files.and_then(Result::ok).as_ref(), &known);

    let after = holder(shared);
    if after != before {
        info!("the keys of the installation have changed");
        shared.wake.planner.notify_one();
    }
    store(shared, after, &known, stored).await?;
    arranged.map_err(|missing| KeyMismatch::for_missing_key(missing, &shared.keys))
}

async fn store(
    shared: &Shared,
    holder: KeyHolder,
    known: &[KnownKey],
    stored: &mut Stored,
) -> Result<(), StoreError> {
    let has_next = known.iter().any(|key| key.state == KeyState::Next);
    let is_fresh =
        |(last, at): &(KeyHolder, Instant)| *last == holder && at.elapsed() < KEY_HOLDER_RENEWAL;
    if !has_next && stored.as_ref().is_some_and(is_fresh) {
        return Ok(());
    }

    let mut tx = shared.store.begin().await?;
    key_holders::upsert(&mut tx, shared.instance_id, &holder).await?;
    if has_next {
        key_holders::promote_ready_keys(&mut tx, &holder.held).await?;
    }
    tx.commit().await?;
    *stored = Some((holder, clock::monotonic()));
    Ok(())
}

fn holder(shared: &Shared) -> KeyHolder {
    let system = rustix::system::uname();
    KeyHolder {
        process: format!("{} (pid {})", system.nodename().to_string_lossy(), std::process::id()),
        held: shared.keys.all_fingerprints(),
        in_use: KeyKind::ALL.map(|kind| shared.keys.current_fingerprint(kind)).into_iter().collect(),
    }
}
