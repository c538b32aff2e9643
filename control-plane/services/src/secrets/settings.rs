//! Loads the configuration, resolving settings that refer to a secret manager.

use super::{SecretManagers, SecretReadError};
use crate::limits::SECRET_READ_TIMEOUT;
use hyperverge_control_base::settings::{
    ConfigLoader, LoadError, LoadedSettings, Settings, SettingsArgs,
};
use hyperverge_control_core::secrets::source::SecretSource;
use hyperverge_trust::Roots;
use std::sync::Arc;

/// Reads the configuration. See [`ConfigLoader::load`].
pub fn read_settings(source: &ConfigLoader) -> Result<LoadedSettings, LoadError> {
    source.load(&|settings, source| {
        // Use a separate thread, because the caller may or may not be inside a Tokio runtime.
        let result =
            std::thread::scope(|scope| scope.spawn(|| fetch_blocking(settings, source)).join());
        Ok(result.unwrap_or(Err(SecretReadError::ThreadPanicked))?)
    })
}

/// Loads the settings for a CLI command, returning an error if they are invalid.
pub fn load_settings(args: &SettingsArgs) -> anyhow::Result<Settings> {
    let settings = read_settings(&args.source()?)?.into_result()?.0;
    settings.watch_ownership();
    Ok(settings)
}

fn fetch_blocking(settings: &Settings, source: &SecretSource) -> Result<String, SecretReadError> {
    let roots = Roots::default().with_file(&settings.tls.ca_file).map_err(SecretReadError::io)?;
    let managers = SecretManagers::new(settings, Arc::new(roots.with_host_store()));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(SecretReadError::io)?;
    let result = runtime.block_on(async {
        tokio::time::timeout(SECRET_READ_TIMEOUT, managers.read(source, None)).await
    });
    // Shut down without waiting, so that a hung lookup can't block the caller.
    runtime.shutdown_background();
    result.map_err(|_| SecretReadError::Timeout)?
}
