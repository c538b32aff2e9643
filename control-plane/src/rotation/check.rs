//! Verifies that the local keys match the database, for `check-config`.

use crate::backup::fingerprints;
use crate::limits::KEYS_CHECK;
use anyhow::ensure;
use hyperverge_control_base::keys::{self, KeyKind, StagedWrappingKey};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_base::telemetry;

/// Fails if the keys would be rejected at startup. Returns a warning if the database is
/// unreachable.
pub async fn check(settings: &Settings, with_assignment: bool) -> anyhow::Result<Option<String>> {
    let read = tokio::time::timeout(KEYS_CHECK, fingerprints::of(settings.database.url.expose()));
    let unchecked = |why| Ok(Some(format!("the keys are not compared with the database: {why}")));
    let needed = match read.await {
        Ok(Ok(needed)) => needed,
        Ok(Err(error)) => return unchecked(telemetry::error_chain(&error)),
        Err(_) => return unchecked("it does not answer".to_owned()),
    };

    // Include any pending wrapping key, because startup completes an interrupted
    // `rotate-wrapping-key`.
    let mut held =
        Vec::from_iter(StagedWrappingKey::find(settings).ok().flatten().map(|it| it.fingerprint()));
    for kind in KeyKind::ALL {
        held.extend(keys::load_fingerprints(settings, kind, with_assignment).unwrap_or_default());
    }

    let missing = needed.iter().filter(|key| !held.contains(&key.fingerprint));
    let mut missing: Vec<&str> = missing.map(|key| key.kind.name()).collect();
    missing.dedup();
    ensure!(
        missing.is_empty(),
        "keys of this installation are missing in {} or [keys]: {}. Copy them from another control \
         plane, or restore a backup. If they are lost, run `hyperverge-control-plane keys reset`",
        settings.keys_dir().display(),
        missing.join(", ")
    );
    Ok(None)
}
