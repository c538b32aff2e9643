//! Validates the configuration for `serve`, `check-config` and reloads, including the files it
//! refers to and the host environment.
//!
//! Validation has no side effects, and reports all problems at once. After the database is opened,
//! [`known_keys`] verifies the keys against it.

mod key_files;
pub mod known_keys;

use crate::server::{Certificate, TlsError};
use hyperverge_control_base::keys::KeyFileError;
use hyperverge_control_base::roles::{Role, Roles};
use hyperverge_control_base::settings::{
    ConfigLoader, LoadError, LoadedSettings, SettingSources, Settings,
};
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_trust::{CaFileError, Roots};
use sqlx::sqlite::SqliteConnectOptions;
use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::Path;

/// A configuration problem that prevents the process from starting.
#[derive(Debug, thiserror::Error)]
pub enum StartupError {
    #[error(transparent)]
    Load(#[from] LoadError),
    #[error("{origin}: {source}")]
    Tls {
        origin: String,
        #[source]
        source: TlsError,
    },
    #[error("{origin}")]
    CaFile {
        origin: String,
        #[source]
        source: CaFileError,
    },
    #[error(transparent)]
    Key(#[from] KeyFileError),
    #[error("{origin}: {rule}")]
    HostEnvironment { origin: String, rule: String },
    #[error("{}", .0.iter().map(|error| error_chain(error)).collect::<Vec<_>>().join("\n"))]
    Multiple(Vec<Self>),
}

/// A configuration that has been loaded and validated.
#[derive(Debug)]
pub struct ValidatedConfig {
    pub source: ConfigLoader,
    pub settings: Settings,
    pub sources: SettingSources,
    pub certificate: Option<Certificate>,
    /// The built-in CA certificates, plus any from `[tls] ca_file`.
    pub roots: Roots,
}

impl ValidatedConfig {
    /// Logs the configured settings that have no effect.
    pub fn log_warnings(&self) {
        for warning in &self.sources.warnings {
            tracing::warn!("{warning}");
        }
    }
}

/// Loads the configuration and validates the settings that can change at runtime.
///
/// # Errors
/// Returns all problems found, each with the origin of the setting.
pub fn load_for_reload(source: ConfigLoader) -> Result<ValidatedConfig, StartupError> {
    load_and_validate(source, |_, _| Vec::new())
}

/// Like [`load_for_reload`], but also validates the listen addresses, database directory and key
/// files, which are only used at startup.
///
/// # Errors
/// Returns all problems found, each with the origin of the setting.
pub fn load_for_startup(
    mut source: ConfigLoader,
    roles: &Roles,
) -> Result<ValidatedConfig, StartupError> {
    roles.apply_port_override(&mut source.environment);
    load_and_validate(source, |settings, sources| {
        let mut problems = key_files::validate(settings, roles.signs_assignments());
        let mut addresses = vec![("server.listen", &settings.server.listen)];
        if roles.contains(Role::Gateway) {
            addresses.push(("link.listen", &settings.link.listen));
        }
        problems.extend(addresses.into_iter().filter_map(|(key, listen)| {
            let message = format!("{key} {listen}: {}", bind_error(listen)?);
            Some(StartupError::HostEnvironment {
                origin: sources.location(key).to_owned(),
                rule: message,
            })
        }));
        problems.extend(check_database_dir(settings, sources));
        problems
    })
}

fn load_and_validate(
    source: ConfigLoader,
    extra_checks: impl FnOnce(&Settings, &SettingSources) -> Vec<StartupError>,
) -> Result<ValidatedConfig, StartupError> {
    let LoadedSettings { settings, sources, errors } =
        hyperverge_control_services::secrets::read_settings(&source)?;
    let mut problems: Vec<_> = errors.into_iter().map(StartupError::from).collect();
    let certificate = Certificate::load(&settings.server).unwrap_or_else(|source| {
        let origin = sources.location("server.tls_cert").to_owned();
        problems.push(StartupError::Tls { origin, source });
        None
    });
    let roots = Roots::default().with_file(&settings.tls.ca_file).unwrap_or_else(|source| {
        let origin = sources.location("tls.ca_file").to_owned();
        problems.push(StartupError::CaFile { origin, source });
        Roots::default()
    });

    problems.extend(extra_checks(&settings, &sources));
    if problems.is_empty() {
        Ok(ValidatedConfig { source, settings, sources, certificate, roots })
    } else {
        Err(StartupError::Multiple(problems))
    }
}

/// Returns an error if this host can't bind the IP address. The port isn't tested, because a
/// running control plane may be using it.
fn bind_error(listen_address: &str) -> Option<std::io::Error> {
    let ip: IpAddr = listen_address.parse::<SocketAddr>().ok()?.ip();
    TcpListener::bind((ip, 0)).err()
}

/// Checks that an explicitly configured SQLite directory exists, since SQLite only creates the
/// file. The default directory is created by the packages.
fn check_database_dir(settings: &Settings, sources: &SettingSources) -> Option<StartupError> {
    if !sources.is_set("database.url") {
        return None;
    }
    let url = settings.database.url.expose();
    let options: SqliteConnectOptions = url.strip_prefix("sqlite:").and(url.parse().ok())?;
    let dir = options.get_filename().parent().filter(|path| *path != Path::new(""))?;
    (!dir.is_dir()).then(|| StartupError::HostEnvironment {
        origin: sources.location("database.url").to_owned(),
        rule: format!(
            "database.url: directory {} does not exist; create it or choose another path",
            dir.display()
        ),
    })
}
