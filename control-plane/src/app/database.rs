//! Opens the database at the start. PostgreSQL may start later than the control plane.

use crate::limits::DATABASE_WAIT;
use hyperverge_control_base::settings::{Loaded, Source};
use hyperverge_control_services::secrets::read_settings;
use hyperverge_control_store::{Store, StoreError, UrlSource};
use hyperverge_logging::warn;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// Waits until a server answers. Returns `None` if the process is stopped before.
pub(super) async fn open(url: &str, stop: &CancellationToken) -> Result<Option<Store>, StoreError> {
    let mut pause = DATABASE_WAIT.0;
    loop {
        match Store::open(url).await {
            Err(StoreError::NoServer(why)) => warn!(why, "waiting for the database"),
            opened => return opened.map(Some),
        }
        if stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_none() {
            return Ok(None);
        }
        pause = (2 * pause).min(DATABASE_WAIT.1);
    }
}

/// An error in another setting must not keep the new password from the database.
pub(super) fn url_source(source: Source) -> UrlSource {
    UrlSource(Arc::new(move || {
        let unread = |error: &_| warn!(%error, "the configuration cannot be read again");
        let Loaded { settings, problems, .. } = read_settings(&source).inspect_err(unread).ok()?;
        problems.iter().for_each(unread);
        Some(settings.database.url.expose().to_owned())
    }))
}
