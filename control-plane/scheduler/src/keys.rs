//! Applies key rotations. This task runs in every process, regardless of its roles.
//!
//! While the database lists a key that the process lacks, the task reloads the key files. It also
//! publishes which keys the process holds, and activates a new key once every process has it.

use crate::limits::{KEY_POLL_INTERVAL, KEY_STATE_REFRESH_INTERVAL};
use crate::task::{TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::{self, KeyKind, KeyState, KnownKey, OnMissingKey};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::key_fingerprints::{self, KeyMismatch};
use hyperverge_control_store::key_holders::{self, KeyHolder};
use std::time::Instant;
use tracing::{debug, info};

/// The key state that this process last published, and when it was published.
type LastPublished = Option<(KeyHolder, Instant)>;

/// The key rotation task and its in-memory state.
#[derive(Debug, Default)]
pub(crate) struct KeyRotationWorker(LastPublished);

#[async_trait]
impl Worker for KeyRotationWorker {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        Ok(run_once(&context.shared, context.roles.signs_assignments(), &mut self.0).await?.into())
    }

    async fn finish(&mut self, context: &TaskContext) {
        let deregister = async {
            let mut tx = context.shared.store.begin().await?;
            key_holders::remove(&mut tx, context.shared.instance_id).await?;
            tx.commit().await
        };
        if !matches!(tokio::time::timeout(KEY_POLL_INTERVAL, deregister).await, Ok(Ok(()))) {
            debug!(
                "failed to deregister this process; a key rotation may be delayed by up to a \
                 minute"
            );
        }
    }
}

async fn run_once(
    shared: &Shared,
    needs_assignment_key: bool,
    last_published: &mut LastPublished,
) -> Result<(), KeyMismatch> {
    let known_keys = key_fingerprints::list(&mut shared.store.read().await?).await?;
    let old_state = local_key_state(shared);
    let is_missing_key = known_keys.iter().any(|key| !old_state.held.contains(&key.fingerprint));
    // Ignore read errors, because a key file may be briefly incomplete while it is being copied.
    let files = is_missing_key
        .then(|| keys::load(&shared.settings(), needs_assignment_key, OnMissingKey::Fail));
    let result = shared.keys.reconcile(files.and_then(Result::ok).as_ref(), &known_keys);

    let new_state = local_key_state(shared);
    if new_state != old_state {
        info!("keys changed and were reloaded");
        shared.wake_signals.planner.notify_one();
    }
    publish_key_state(shared, new_state, &known_keys, last_published).await?;
    result.map_err(|missing_key| KeyMismatch::for_missing_key(missing_key, &shared.keys))
}

async fn publish_key_state(
    shared: &Shared,
    key_state: KeyHolder,
    known_keys: &[KnownKey],
    last_published: &mut LastPublished,
) -> Result<(), StoreError> {
    let is_rotating = known_keys.iter().any(|key| key.state == KeyState::Next);
    let is_fresh = |(last_state, published_at): &(KeyHolder, Instant)| {
        *last_state == key_state && published_at.elapsed() < KEY_STATE_REFRESH_INTERVAL
    };
    if !is_rotating && last_published.as_ref().is_some_and(is_fresh) {
        return Ok(());
    }

    let store = &shared.store;
    let mut tx = if is_rotating { store.begin() } else { store.begin_unsynced() }.await?;
    key_holders::upsert(&mut tx, shared.instance_id, &key_state).await?;
    if is_rotating {
        key_holders::promote_ready_keys(&mut tx, &key_state.held).await?;
    }
    tx.commit().await?;
    *last_published = Some((key_state, clock::monotonic()));
    Ok(())
}

fn local_key_state(shared: &Shared) -> KeyHolder {
    let system = rustix::system::uname();
    KeyHolder {
        process: format!("{} (pid {})", system.nodename().to_string_lossy(), std::process::id()),
        held: shared.keys.all_fingerprints(),
        in_use: KeyKind::ALL
            .map(|kind| shared.keys.current_fingerprint(kind))
            .into_iter()
            .collect(),
    }
}
