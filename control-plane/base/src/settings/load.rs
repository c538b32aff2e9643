//! Loads settings from the configuration file and environment, tracking where each value came from.

use super::error::{LoadError, MAX_FILE_BYTES, SECRET_KEYS};
use super::{
    InvalidSetting, ReadSecret, ServerSettings, Settings, check, data_dir, managed, postgres_urls,
};
use crate::one_host::SingleHostSetup;
use hyperverge_platform::config_file;
use hyperverge_protocol::settings::{Override, SettingsError, merge_layers};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Conventional environment variables that are accepted without the `HYPERVERGE_` prefix.
const ALIASES: [(&str, &str); 3] = [
    ("DATABASE_URL", "database.url"),
    ("JWT_SECRET", "keys.jwt_secret"),
    ("LOG_LEVEL", "log.level"),
];

/// The variable for `tls.ca_file`. Despite its `_FILE` suffix, it is a plain setting rather than a
/// reference to a secret.
const CA_FILE_ENV_VAR: &str = "HYPERVERGE_TLS__CA_FILE";

/// Variables that look like settings but may be meant for another program, each with the variable
/// to use instead. Reading them could switch an existing installation to a different database.
const IGNORED_FILE_VARS: [(&str, &str); 3] = [
    ("DATABASE_URL_FILE", "HYPERVERGE_DATABASE__URL_FILE"),
    ("JWT_SECRET_FILE", "HYPERVERGE_KEYS__JWT_SECRET_FILE"),
    ("HYPERVERGE_CA_FILE", CA_FILE_ENV_VAR),
];

/// The file that the packages and images install. It is read only if `--config` specifies it.
const PACKAGED_FILE: &str = "/etc/hyperverge/control-plane.toml";

/// The inputs from which a process's configuration is loaded. They are read again on each reload.
#[derive(Clone, Default)]
pub struct ConfigLoader {
    pub file: Option<PathBuf>,
    pub data_dir: Option<PathBuf>,
    pub environment: Vec<(String, String)>,
    pub flags: Vec<Override>,
}

impl std::fmt::Debug for ConfigLoader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Omit the environment, because it contains secrets.
        f.debug_struct("ConfigLoader").field("file", &self.file).finish_non_exhaustive()
    }
}

/// Loaded settings, along with any errors. Settings that failed to load keep their defaults.
#[derive(Debug)]
pub struct LoadedSettings {
    pub settings: Settings,
    pub sources: SettingSources,
    pub errors: Vec<LoadError>,
}

impl LoadedSettings {
    /// Returns the settings, or all of the errors if there were any.
    pub fn into_result(self) -> Result<(Settings, SettingSources), LoadError> {
        if self.errors.is_empty() {
            Ok((self.settings, self.sources))
        } else {
            Err(LoadError::Multiple(self.errors))
        }
    }
}

/// Records where each setting was defined, for use in error messages.
#[derive(Debug, Clone, Default)]
pub struct SettingSources {
    locations: BTreeMap<String, String>,
    /// Explains each configured setting that has no effect.
    pub warnings: Vec<String>,
    /// Set if the default database replaces a URL that failed to arrive. Startup fails with this
    /// error unless that database already contains an installation.
    pub missing_database_url: Option<InvalidSetting>,
}

impl SettingSources {
    /// Returns the file, environment variable or flag that set `key`.
    pub fn location(&self, key: &str) -> &str {
        self.locations.get(key).map_or("defaults", String::as_str)
    }

    /// Returns `true` if `key` was set explicitly.
    pub fn is_set(&self, key: &str) -> bool {
        self.locations.contains_key(key)
    }

    pub(super) fn record(&mut self, key: &str, location: &str) {
        self.locations.insert(key.to_owned(), location.to_owned());
    }
}

impl ConfigLoader {
    /// Loads and validates the settings. The order of precedence is flags, environment, file, then
    /// defaults.
    ///
    /// # Errors
    ///
    /// Fails only if the configuration file cannot be read or is not valid TOML. Other errors are
    /// returned with the settings.
    pub fn load(&self, read_secret: ReadSecret<'_>) -> Result<LoadedSettings, LoadError> {
        let text = self.file.as_deref().map(read_config_file).transpose()?;
        let file_text = text.as_deref().unwrap_or_default();
        let mut errors = Vec::new();
        let mut overrides = environment_overrides(&self.environment, &mut errors);
        overrides.extend_from_slice(&self.flags);

        let file_name =
            self.file.as_ref().map_or_else(String::new, |path| path.display().to_string());
        let merged_config = merge_layers::<Settings>(&file_name, text.as_deref(), &overrides);
        errors.extend(merged_config.problems.into_iter().map(LoadError::from));
        let is_syntax_error =
            |error: &LoadError| matches!(error, LoadError::Parse(SettingsError::Syntax { .. }));
        if errors.iter().any(is_syntax_error) {
            return Err(LoadError::Multiple(errors));
        }

        let mut settings = merged_config.settings;
        let mut sources = SettingSources::default();
        for key in config_file::values(file_text).into_keys() {
            sources.record(&key, &file_name);
        }
        for entry in &overrides {
            sources.record(&entry.key, &entry.source_name);
        }

        let mut secret_errors = Vec::new();
        for (key, source) in managed::find_references(&settings) {
            let value = source.map_err(|error| error.to_string()).and_then(|source| {
                read_secret(&settings, &source)
                    .map_err(|error| format!("cannot be read from {source}: {error}"))
            });
            match value {
                Ok(value) => {
                    overrides.push(Override::new(key, value.trim(), sources.location(key)))
                }
                Err(message) => secret_errors.push(InvalidSetting {
                    location: sources.location(key).to_owned(),
                    key,
                    rule: message,
                }),
            }
            settings = merge_layers(&file_name, text.as_deref(), &overrides).settings;
        }

        errors.extend(self.derive_settings(&mut settings, &mut sources));
        errors.extend(self.apply_port(&mut settings.server, &mut sources, &mut overrides));

        let warnings =
            config_file::override_warnings::<Settings>(&file_name, file_text, &overrides);
        sources.warnings.extend(warnings.into_iter().chain(self.unread_file_warning()));
        self.warn_about_ignored_files(&mut sources);

        let mut validation_errors = check::validate(&settings, &sources);
        validation_errors
            .retain(|problem| secret_errors.iter().all(|other| other.key != problem.key));
        errors.extend(secret_errors.into_iter().chain(validation_errors).map(LoadError::from));
        Ok(LoadedSettings { settings, sources, errors })
    }

    fn variable(&self, wanted: &str) -> Option<&str> {
        self.environment.iter().find(|(name, _)| name == wanted).map(|(_, text)| text.as_str())
    }

    /// Applies `PORT`, unless a variable or flag sets the whole address. Returns any error.
    fn apply_port(
        &self,
        server: &mut ServerSettings,
        sources: &mut SettingSources,
        overrides: &mut Vec<Override>,
    ) -> Option<LoadError> {
        let text = self.variable("PORT")?;
        let listen = text.trim().parse().ok().map(|port| with_port(&server.listen, port));
        if let Some(entry) = overrides.iter().rfind(|entry| entry.key == "server.listen") {
            if listen.as_ref() != Some(&server.listen) {
                sources.warnings.push(format!(
                    "PORT is ignored, because {} sets the address {}; change the port there",
                    entry.source_name, server.listen
                ));
            }
            return None;
        }

        let Some(listen) = listen else { return Some(LoadError::InvalidPort(text.to_owned())) };
        sources.record("server.listen", "PORT");
        overrides.push(Override::new("server.listen", &listen, "PORT"));
        server.listen = listen;
        None
    }

    fn warn_about_ignored_files(&self, sources: &mut SettingSources) {
        // The images pass `--config` in their default command.
        if let Some(file) = &self.file
            && self
                .variable("HYPERVERGE_CONFIG")
                .is_some_and(|path| Path::new(path) != file.as_path())
        {
            sources.warnings.push(format!(
                "HYPERVERGE_CONFIG is ignored, because --config specifies {}",
                file.display()
            ));
        }
        for (name, replacement) in IGNORED_FILE_VARS {
            if self.variable(name).is_some() && self.variable(replacement).is_none() {
                sources
                    .warnings
                    .push(format!("{name} is ignored by the control plane; use {replacement}"));
            }
        }
    }

    /// Normalises the settings, and fills in those that depend on others. Returns any error.
    fn derive_settings(
        &self,
        settings: &mut Settings,
        sources: &mut SettingSources,
    ) -> Option<LoadError> {
        trim_whitespace(settings);
        settings.acme.normalise();
        let has_database_url = sources.is_set("database.url");
        let mut error =
            self.data_dir.as_ref().and_then(|dir| data_dir::apply(dir, settings, sources));
        if error.is_none() && !has_database_url {
            error = self.check_default_database(settings, sources);
        }

        postgres_urls::merge_password_and_ca(settings);
        settings.certificates.is_explicitly_set = sources.is_set("certificates.warn");
        if let Some(setup) = SingleHostSetup::detect(settings) {
            apply_single_host_defaults(&setup, &mut settings.server, sources);
        }

        let final_url = settings.final_public_url();
        if sources.is_set("server.public_url") && final_url != settings.server.public_url {
            sources.warnings.push(format!(
                "{}: server.public_url is replaced by {final_url} once acme.domain has a certificate",
                sources.location("server.public_url")
            ));
        }
        settings.adopt_acme_url();
        error.map(LoadError::from)
    }

    /// Returns an error if the default database would be created although a variable was meant to
    /// specify another. The new installation would monitor nothing, and any visitor could claim it.
    fn check_default_database(
        &self,
        settings: &Settings,
        sources: &mut SettingSources,
    ) -> Option<InvalidSetting> {
        let cause = if self.variable("DATABASE_URL").is_some() {
            "DATABASE_URL is empty"
        } else {
            self.variable("DATABASE_URL_FILE")?;
            "DATABASE_URL_FILE is ignored (use HYPERVERGE_DATABASE__URL_FILE)"
        };
        let file = settings.sqlite_file()?;
        let error = InvalidSetting {
            location: "environment".to_owned(),
            key: "database.url",
            rule: format!(
                "is missing, because {cause}; specify your database's URL, or remove the variable \
                 to create a new installation in {}",
                file.display()
            ),
        };
        if !file.exists() {
            return Some(error);
        }

        sources.warnings.push(format!(
            "{cause}, so the SQLite database {} is used; if that is intended, remove the variable",
            file.display()
        ));
        sources.missing_database_url = Some(error);
        None
    }

    /// Warns if the packaged file contains settings but no file is read, as happens when a
    /// container's command is replaced.
    fn unread_file_warning(&self) -> Option<String> {
        let is_unread = self.file.is_none()
            && read_config_file(Path::new(PACKAGED_FILE))
                .is_ok_and(|text| !config_file::values(&text).is_empty());
        is_unread.then(|| format!("{PACKAGED_FILE} is ignored; to use it, pass it with --config"))
    }
}

/// Applies the defaults for a single-host installation, which users and agents reach without a
/// reverse proxy.
fn apply_single_host_defaults(
    setup: &SingleHostSetup,
    server: &mut ServerSettings,
    sources: &SettingSources,
) {
    if !sources.is_set("server.listen") {
        "0.0.0.0:4000".clone_into(&mut server.listen);
    }
    if !sources.is_set("server.public_url")
        && let Some(url) = setup.public_url()
    {
        server.public_url = url;
    }
}

/// Trims surrounding whitespace from addresses and the log level. Secrets are left unchanged.
fn trim_whitespace(settings: &mut Settings) {
    let Settings { server, link, mail, log, .. } = settings;
    let scalar_values = [
        &mut server.listen,
        &mut server.public_url,
        &mut server.status_url,
        &mut link.listen,
        &mut mail.from,
        &mut log.level,
    ];
    for text in scalar_values.into_iter().chain(&mut link.advertise).chain(&mut server.cors_origins)
    {
        *text = text.trim().to_owned();
    }
}

/// Returns the address `listen` with its port replaced.
pub fn with_port(listen: &str, port: u16) -> String {
    let host = listen.rsplit_once(':').map_or(listen, |(host, _)| host);
    format!("{host}:{port}")
}

fn environment_overrides(
    environment: &[(String, String)],
    errors: &mut Vec<LoadError>,
) -> Vec<Override> {
    let mut overrides = Vec::new();
    for (name, text) in environment.iter().filter(|(_, text)| !text.is_empty()) {
        if let Some((_, key)) = ALIASES.iter().find(|(alias, _)| alias == name) {
            overrides.push(Override::new(key, text.clone(), name));
        }
    }

    for (name, text) in environment {
        let Some(entry) = Override::from_env(name, text) else { continue };
        let Some(stem) = name.strip_suffix("_FILE").filter(|_| name != CA_FILE_ENV_VAR) else {
            overrides.push(entry);
            continue;
        };
        let Some(secret) = Override::from_env(stem, text) else { continue };
        match read_secret_override(&secret.key, name, text) {
            Ok(file_override) => overrides.push(file_override),
            Err(error) => errors.push(error),
        }
    }
    overrides
}

fn read_secret_override(key: &str, variable: &str, path: &str) -> Result<Override, LoadError> {
    if !SECRET_KEYS.contains(&key) {
        return Err(LoadError::NotASecret { variable: variable.to_owned() });
    }
    let path = PathBuf::from(path);
    let text = read_file(&path).map_err(|error| match error {
        LoadError::Read { path, source } => {
            LoadError::SecretFile { variable: variable.to_owned(), path, source }
        }
        other => other,
    })?;
    Ok(Override::new(key, text.trim(), variable))
}

fn read_config_file(path: &Path) -> Result<String, LoadError> {
    Ok(hyperverge_platform::text::normalise_unquoted_spaces(&read_file(path)?))
}

fn read_file(path: &Path) -> Result<String, LoadError> {
    let read_error = |source| LoadError::Read { path: path.to_owned(), source };
    if std::fs::metadata(path).map_err(read_error)?.len() > MAX_FILE_BYTES {
        return Err(LoadError::TooLarge(path.to_owned()));
    }
    hyperverge_platform::text::read_file(path).map_err(read_error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::settings::ENV_PREFIX;

    fn load(
        file: Option<&Path>,
        environment: &[(String, String)],
        flags: &[Override],
    ) -> Result<(Settings, SettingSources), LoadError> {
        let environment = environment.to_vec();
        let flags = flags.to_vec();
        ConfigLoader { file: file.map(Path::to_owned), data_dir: None, environment, flags }
            .load(&|_, _| Err("no manager".into()))?
            .into_result()
    }

    fn env(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, text)| ((*name).into(), (*text).into())).collect()
    }

    #[test]
    fn flags_override_environment_which_overrides_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cp.toml");
        std::fs::write(&file, "[server]\nlisten = \"127.0.0.2:1\"\n[log]\nlevel = \"warn\"\n")
            .unwrap();
        let flags = [Override::new("log.level", "trace", "--set")];
        let environment = env(&[
            ("PORT", "7"),
            ("LOG_LEVEL", "debug"),
            ("DATABASE_URL", "sqlite:///a/b.db"),
            ("HYPERVERGE_DATABASE__URL", "sqlite:///c/d.db"),
            ("HYPERVERGE_TEST_POSTGRES_URL", "ignored"),
        ]);
        let (settings, sources) = load(Some(&file), &environment, &flags).unwrap();
        assert_eq!(settings.server.listen, "127.0.0.2:7");
        assert_eq!(settings.log.level, "trace");
        assert_eq!(settings.database.url.expose(), "sqlite:///c/d.db");
        assert_eq!(sources.location("server.listen"), "PORT");
        assert_eq!(sources.location("database.url"), "HYPERVERGE_DATABASE__URL");
        let warning = |key, source| {
            format!("{}: {key} is ignored, because {source} overrides it", file.display())
        };
        assert_eq!(
            sources.warnings,
            [warning("log.level", "--set"), warning("server.listen", "PORT")]
        );
    }

    #[test]
    fn data_directory_overrides_configured_database_only_if_it_contains_one() {
        let dir = tempfile::tempdir().unwrap();
        let loader = ConfigLoader {
            data_dir: Some(dir.path().to_owned()),
            environment: env(&[("DATABASE_URL", "postgres://db.test/hv")]),
            ..ConfigLoader::default()
        };
        let loaded = loader.load(&|_, _| Err("no manager".into())).unwrap();
        assert_eq!(loaded.settings.sqlite_file(), None);
        assert_eq!(loaded.settings.keys_dir(), dir.path().join("keys"));

        let database = dir.path().join("control-plane.db");
        std::fs::write(&database, "").unwrap();
        let loaded = loader.load(&|_, _| Err("no manager".into())).unwrap();
        assert_eq!(loaded.settings.sqlite_file(), Some(database));
        assert!(loaded.sources.warnings[0].starts_with("DATABASE_URL: database.url is ignored"));
    }

    #[test]
    fn variables_without_effect_give_a_warning() {
        for name in ["HYPERVERGE_CA_FILE", "DATABASE_URL_FILE", "JWT_SECRET_FILE", "PORT"] {
            let environment = env(&[
                (name, "8080"),
                ("HYPERVERGE_SERVER__LISTEN", "127.0.0.1:1"),
                ("DATABASE_URL", "sqlite:///a/b.db"),
            ]);
            let (settings, sources) = load(None, &environment, &[]).unwrap();
            assert_eq!(settings.server.listen, "127.0.0.1:1");
            assert!(sources.warnings.concat().contains(&format!("{name} is ignored")), "{name}");
        }
    }

    #[test]
    fn config_variable_gives_a_warning_only_if_another_file_is_read() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for (path, count) in [("/other.toml", 1), (file.path().to_str().unwrap(), 0)] {
            let environment = env(&[("HYPERVERGE_CONFIG", path)]);
            let (_, sources) = load(Some(file.path()), &environment, &[]).unwrap();
            assert_eq!(sources.warnings.len(), count, "{path}");
        }
    }

    #[test]
    fn every_setting_has_a_variable() {
        let defaults = toml::to_string(&Settings::default()).unwrap();
        for key in config_file::values(&defaults).into_keys() {
            let name = format!("{ENV_PREFIX}{}", key.replace('.', "__").to_uppercase());
            let overrides = environment_overrides(&env(&[(&name, "1")]), &mut Vec::new());
            assert_eq!(overrides, [Override::new(&key, "1", name)]);
        }
    }

    #[test]
    fn secret_loads_from_file_and_is_redacted() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("url");
        std::fs::write(&file, "postgres://user:hunter2@db/hv\n").unwrap();
        let path = file.display().to_string();
        let environment = env(&[("HYPERVERGE_DATABASE__URL_FILE", &path)]);
        let (settings, _) = load(None, &environment, &[]).unwrap();
        assert_eq!(settings.database.url.expose(), "postgres://user:hunter2@db/hv");
        assert!(!format!("{settings:?}").contains("hunter2"));

        let missing_file = env(&[("HYPERVERGE_DATABASE__URL_FILE", "/nonexistent/url")]);
        let error = load(None, &missing_file, &[]).unwrap_err().to_string();
        assert!(error.starts_with("HYPERVERGE_DATABASE__URL_FILE: /nonexistent/url: "), "{error}");
        let error = load(None, &env(&[("HYPERVERGE_LOG__LEVEL_FILE", &path)]), &[]).unwrap_err();
        assert!(error.to_string().contains("only supported for secret settings"), "{error}");
    }

    #[test]
    fn config_errors_name_their_source_and_suggest_similar_key() {
        let error = load(None, &env(&[("HYPERVERGE_SERVER__LISTEM", "x")]), &[]).unwrap_err();
        assert!(
            error.to_string().contains("HYPERVERGE_SERVER__LISTEM: unknown key `server.listem`; did you mean `server.listen`?"),
            "{error}"
        );
        let environment = env(&[("HYPERVERGE_SERVER__LISTEN", "4000"), ("JWT_SECRET", "short")]);
        let error = load(None, &environment, &[]).unwrap_err().to_string();
        assert!(error.contains("HYPERVERGE_SERVER__LISTEN: server.listen must be"), "{error}");
        assert!(error.contains("JWT_SECRET: keys.jwt_secret must be"), "{error}");
        assert!(!error.contains("short"), "{error}");
    }

    #[test]
    fn type_error_identifies_file_and_key() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cp.toml");
        std::fs::write(&file, "[retention]\nresults_days = \"many\"\n").unwrap();
        let error = load(Some(&file), &[], &[]).unwrap_err().to_string();
        assert!(error.contains("cp.toml"), "{error}");
        assert!(error.contains("retention.results_days must be a whole number"), "{error}");
    }
}
