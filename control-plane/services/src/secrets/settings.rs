//! Reads the configuration, with the secret settings that come from managers.

use super::{Managers, SecretReadError};
use crate::limits::SECRET_READ;
use hyperverge_control_base::settings::{LoadError, Loaded, Settings, SettingsArgs, Source};
use hyperverge_control_core::secrets::source::SecretSource;
use hyperverge_trust::Roots;
use std::sync::Arc;

/// Reads the configuration. See [`Source::read`].
pub fn read_settings(source: &Source) -> Result<Loaded, LoadError> {
    source.read(&|settings, source| {
        // Callers with and without a runtime read the configuration.
        let read = std::thread::scope(|scope| scope.spawn(|| value(settings, source)).join());
        Ok(read.unwrap_or(Err(SecretReadError::ThreadPanicked))?)
    })
}

/// Reads the settings of a command, and fails if they have a problem.
pub fn load_settings(args: &SettingsArgs) -> anyhow::Result<Settings> {
    Ok(read_settings(&args.source()?)?.into_result()?.0)
}

fn value(settings: &Settings, source: &SecretSource) -> Result<String, SecretReadError> {
    let roots = Roots::default().with_file(&settings.tls.ca_file).map_err(SecretReadError::io)?;
    let managers = Managers::new(settings, Arc::new(roots.with_host_store()));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(SecretReadError::io)?;
    let read = runtime
        .block_on(async { tokio::time::timeout(SECRET_READ, managers.read(source, None)).await });
    // A lookup that hangs must not hold up the caller.
    runtime.shutdown_background();
    read.map_err(|_| SecretReadError::Timeout)?
}
