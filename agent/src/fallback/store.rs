//! Persists the fallback plan and the state of its alerts.
//!
//! Both files are stored with the cached assignments, so a revoked agent deletes them too. The plan
//! is stored without its signature, so that it survives a rotation of the assignment key.

use crate::assignments::store::cache_dir;
use crate::{durable, limits};
use hyperverge_agent_core::fallback::SavedState;
use hyperverge_platform::atomic_file;
use hyperverge_protocol::identity::AgentId;
use hyperverge_protocol::wire::FallbackPlan;
use prost::Message;
use std::io;
use std::path::{Path, PathBuf};
use tracing::warn;

const PLAN_FILE: &str = "fallback.plan";
const STATE_FILE: &str = "fallback-alerts.json";

/// Loads the agent's plan. Deletes the files of an earlier enrolment instead, because the agent may
/// now be in another region.
pub(super) fn load_plan(state_dir: &Path, agent_id: AgentId) -> Option<FallbackPlan> {
    let plan =
        load(state_dir, PLAN_FILE, |bytes| FallbackPlan::decode(bytes).map_err(io::Error::other))?;
    if plan.agent_id == agent_id.as_bytes().as_slice() {
        return Some(plan);
    }
    for file in [PLAN_FILE, STATE_FILE] {
        let _result = std::fs::remove_file(cache_dir(state_dir).join(file));
    }
    None
}

pub(super) fn load_state(state_dir: &Path) -> Option<SavedState> {
    load(state_dir, STATE_FILE, |bytes| Ok(serde_json::from_slice(bytes)?))
}

pub(super) async fn save_plan(state_dir: &Path, plan: &FallbackPlan) {
    let bytes = plan.encode_to_vec();
    save(cache_dir(state_dir), PLAN_FILE, || Ok(bytes)).await;
}

pub(super) async fn save_state(state_dir: &Path, state: SavedState) {
    save(cache_dir(state_dir), STATE_FILE, move || Ok(serde_json::to_vec(&state)?)).await;
}

fn load<T>(state_dir: &Path, file: &str, decode: fn(&[u8]) -> io::Result<T>) -> Option<T> {
    durable::read(&cache_dir(state_dir).join(file), limits::MAX_FALLBACK_FILE_BYTES)
        .and_then(|bytes| bytes.as_deref().map(decode).transpose())
        .inspect_err(|error| warn!(%error, file, "ignoring saved fallback data"))
        .ok()?
}

/// Only logs a failure, because a full disk must not prevent an alert.
async fn save(
    dir: PathBuf,
    file: &'static str,
    encode: impl FnOnce() -> io::Result<Vec<u8>> + Send + 'static,
) {
    let write = move || {
        durable::create_private_dir(&dir)?;
        atomic_file::replace(&dir.join(file), &encode()?)
    };
    if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
        warn!(%error, file, "cannot save fallback data, so it will be lost if the agent restarts");
    }
}
