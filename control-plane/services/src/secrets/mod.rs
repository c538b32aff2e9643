//! Reads secrets from secret managers, and propagates changes to monitors and channels.
//!
//! Access control for secret values is in `hyperverge_control_core::secrets::named`.

mod aws;
mod aws_role;
mod error;
mod file;
mod owners;
mod settings;
mod vault;

pub use error::SecretReadError;
pub use owners::{PropagateError, propagate_to_owners};
pub use settings::{load_settings, read_settings};

use crate::limits::SECRET_READ_TIMEOUT;
use crate::notify::{Connector, fetch_with};
use futures_util::{StreamExt, stream};
use hyperverge_control_base::settings::{SecretsSettings, Settings};
use hyperverge_control_core::secrets::named::normalise_value;
use hyperverge_control_core::secrets::source::{SecretManagerKind, SecretReader, SecretSource};
use hyperverge_protocol::monitor::AwsSigv4;
use hyperverge_trust::Roots;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::OnceCell;

/// Maps each source to its secret value or an error message.
pub type SourceValues = BTreeMap<SecretSource, Result<String, SecretReadError>>;

/// A client for the secret managers that the operator has configured.
#[derive(Debug)]
pub struct SecretManagers {
    settings: SecretsSettings,
    connector: Result<Connector, SecretReadError>,
    /// Cached AWS role credentials. They expire after an hour, so create a new client for each
    /// refresh.
    role_credentials: OnceCell<Result<AwsSigv4, SecretReadError>>,
}

impl SecretManagers {
    pub fn new(settings: &Settings, roots: Arc<Roots>) -> Self {
        let connector = Connector::new(Vec::new(), &settings.egress, roots);
        let connector =
            connector.map(|connector| connector.for_operator()).map_err(SecretReadError::io);
        Self { settings: settings.secrets.clone(), connector, role_credentials: OnceCell::new() }
    }

    /// Fetches the values of an organisation's secrets.
    ///
    /// Once a manager times out, its remaining secrets are skipped, so that an unresponsive manager
    /// costs only one timeout.
    pub async fn fetch_all(
        &self,
        reader: SecretReader,
        sources: Vec<SecretSource>,
    ) -> SourceValues {
        let timed_out_managers = std::sync::Mutex::new(Vec::new());
        let has_timed_out =
            |manager| timed_out_managers.lock().is_ok_and(|managers| managers.contains(&manager));
        let fetch = |source: SecretSource| async {
            let response = if has_timed_out(source.manager) {
                None
            } else {
                tokio::time::timeout(SECRET_READ_TIMEOUT, self.fetch_if_allowed(reader, &source))
                    .await
                    .ok()
            };
            if let (None, Ok(mut managers)) = (&response, timed_out_managers.lock()) {
                managers.push(source.manager);
            }
            (source, response.unwrap_or(Err(SecretReadError::Timeout)))
        };

        stream::iter(sources)
            .map(fetch)
            .buffer_unordered(crate::limits::MAX_CONCURRENT_SECRET_READS)
            .collect()
            .await
    }

    async fn fetch_if_allowed(
        &self,
        reader: SecretReader,
        source: &SecretSource,
    ) -> Result<String, SecretReadError> {
        let allowed_paths = self.settings.granted_paths(reader, source);
        if allowed_paths.is_empty() {
            return Err(SecretReadError::NotAllowed);
        }
        let value = self.read(source, Some(allowed_paths)).await?;
        normalise_value(&value).map_err(SecretReadError::InvalidValue)
    }

    /// Reads a secret from any manager.
    ///
    /// If `allowed_paths` is set, a file must be inside one of those paths after resolving
    /// symlinks.
    async fn read(
        &self,
        source: &SecretSource,
        allowed_paths: Option<Vec<String>>,
    ) -> Result<String, SecretReadError> {
        if let Some(missing_keys) = self.settings.missing_settings(source.manager) {
            return Err(SecretReadError::MissingSettings(missing_keys));
        }
        let content = match source.manager {
            SecretManagerKind::File => file::read(source.path.clone(), allowed_paths).await?,
            SecretManagerKind::Vault => vault::read(self, &source.path).await?,
            SecretManagerKind::Aws => aws::read(self, &source.path).await?,
        };
        source.extract_value(content).map_err(SecretReadError::SelectKey)
    }

    async fn send(
        &self,
        request: http::Result<http::Request<Vec<u8>>>,
    ) -> Result<http::Response<Vec<u8>>, SecretReadError> {
        let request = request.map_err(|error| SecretReadError::InvalidRequest(error.into()))?;
        let connector = self.connector.as_ref().map_err(Clone::clone)?;
        fetch_with(connector, request).await.map_err(SecretReadError::io)
    }
}
