//! Opens the database at startup, allowing for PostgreSQL starting after the control plane.

use crate::backup::upgrade::{OpenError, Reporter, open_store_at};
use crate::limits::DATABASE_CONNECT_BACKOFF;
use hyperverge_control_base::settings::{ConfigLoader, LoadedSettings, Settings};
use hyperverge_control_services::secrets::read_settings;
use hyperverge_control_store::{Store, StoreError, UrlSource};
use std::sync::Arc;
use tracing::warn;

/// Opens the database, retrying until a server is reachable. This is safe to cancel, because the
/// backup and the migration are both atomic.
pub(super) async fn open(settings: &Settings) -> Result<Store, OpenError> {
    let mut backoff = DATABASE_CONNECT_BACKOFF.0;
    loop {
        match open_store_at(settings.database.url.expose(), settings, Reporter::Log).await {
            Err(OpenError::Store(StoreError::NoWritableServer(why))) => {
                warn!(why, "waiting for the database");
            }
            result => return result,
        }
        tokio::time::sleep(backoff).await;
        backoff = (2 * backoff).min(DATABASE_CONNECT_BACKOFF.1);
    }
}

/// Returns a callback that rereads the database URL. Errors in other settings are only logged, so
/// that they can't block a password change.
pub(super) fn url_source(source: ConfigLoader) -> UrlSource {
    UrlSource(Arc::new(move || {
        let log_error = |error: &_| warn!(%error, "failed to reload the configuration");
        let LoadedSettings { settings, errors, .. } =
            read_settings(&source).inspect_err(log_error).ok()?;
        errors.iter().for_each(log_error);
        Some(settings.database.url.expose().to_owned())
    }))
}
