//! Loads settings from the configuration file and environment, tracking where each value came from.

use super::error::{FILE_BYTES, LoadError, SECRET_KEYS};
use super::{ReadSecret, ServerSettings, SettingProblem, Settings, check, managed, postgres_urls};
use crate::one_host::OneHost;
use hyperverge_protocol::settings::{ENV_PREFIX, Override, SettingsError, merge_layers};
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
const CA_FILE: &str = "HYPERVERGE_TLS__CA_FILE";

/// The inputs from which a process's configuration is loaded. They are read again on each reload.
#[derive(Clone, Default)]
pub struct Source {
    pub file: Option<PathBuf>,
    pub environment: Vec<(String, String)>,
    pub flags: Vec<Override>,
}

impl std::fmt::Debug for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Omit the environment, because it contains secrets.
        f.debug_struct("Source").field("file", &self.file).finish_non_exhaustive()
    }
}

/// Loaded settings, along with any errors. Settings that failed to load keep their defaults.
#[derive(Debug)]
pub struct Loaded {
    pub settings: Settings,
    pub sources: Sources,
    pub problems: Vec<LoadError>,
}

impl Loaded {
    /// Returns the settings, or all of the errors if there were any.
    pub fn into_result(self) -> Result<(Settings, Sources), LoadError> {
        match self.problems.is_empty() {
            true => Ok((self.settings, self.sources)),
            false => Err(LoadError::Several(self.problems)),
        }
    }
}

/// Records where each setting was defined, for use in error messages.
#[derive(Debug, Clone, Default)]
pub struct Sources {
    places: BTreeMap<String, String>,
}

impl Sources {
    /// Returns the file, environment variable or flag that set `key`.
    pub fn of(&self, key: &str) -> &str {
        self.places.get(key).map_or("defaults", String::as_str)
    }

    /// Returns `true` if `key` was set explicitly.
    pub fn is_set(&self, key: &str) -> bool {
        self.places.contains_key(key)
    }

    fn note(&mut self, key: &str, place: &str) {
        self.places.insert(key.to_owned(), place.to_owned());
    }
}

/// Returns the process's environment variables, skipping any that are not valid Unicode.
pub fn process_environment() -> Vec<(String, String)> {
    std::env::vars_os()
        .filter_map(|(name, text)| Some((name.into_string().ok()?, text.into_string().ok()?)))
        .collect()
}

impl Source {
    /// Loads and validates the settings. The order of precedence is flags, environment, file, then
    /// defaults.
    ///
    /// # Errors
    ///
    /// Fails only if the configuration file cannot be read or is not valid TOML. Other errors are
    /// returned with the settings.
    pub fn read(&self, read_secret: ReadSecret<'_>) -> Result<Loaded, LoadError> {
        let text = self.file.as_deref().map(read_file).transpose()?;
        let mut problems = Vec::new();
        let mut overrides = from_environment(&self.environment, &mut problems);
        overrides.extend_from_slice(&self.flags);

        let place = self.file.as_ref().map_or_else(String::new, |path| path.display().to_string());
        let layered = merge_layers::<Settings>(&place, text.as_deref(), &overrides);
        problems.extend(layered.problems.into_iter().map(LoadError::from));
        let is_syntax =
            |error: &LoadError| matches!(error, LoadError::Value(SettingsError::Syntax { .. }));
        if problems.iter().any(is_syntax) {
            return Err(LoadError::Several(problems));
        }

        let mut settings = layered.settings;
        let mut sources = Sources::default();
        for key in text.as_deref().map(dotted_keys).unwrap_or_default() {
            sources.note(&key, &place);
        }
        for over in &overrides {
            sources.note(&over.key, &over.source_name);
        }

        let mut unread = Vec::new();
        for (key, source) in managed::sources(&settings) {
            let value = source.map_err(|error| error.to_string()).and_then(|source| {
                read_secret(&settings, &source)
                    .map_err(|why| format!("cannot be read from {source}: {why}"))
            });
            match value {
                Ok(value) => overrides.push(Override::new(key, value.trim(), sources.of(key))),
                Err(rule) => {
                    unread.push(SettingProblem { place: sources.of(key).to_owned(), key, rule })
                }
            }
            settings = merge_layers(&place, text.as_deref(), &overrides).settings;
        }

        trim(&mut settings);
        postgres_urls::complete(&mut settings);
        settings.certificates.is_set = sources.is_set("certificates.warn");
        if let Some(host) = OneHost::of(&settings) {
            use_defaults_of(&host, &mut settings.server, &sources);
        }

        let listen_is_given = overrides.iter().any(|over| over.key == "server.listen");
        let port = self.environment.iter().find(|(name, _)| name == "PORT");
        if !listen_is_given && let Some((_, port)) = port {
            match port.trim().parse() {
                Ok(port) => {
                    settings.server.listen = with_port(&settings.server.listen, port);
                    sources.note("server.listen", "PORT");
                }
                Err(_) => problems.push(LoadError::Port(port.clone())),
            }
        }

        let mut broken = check::check(&settings, &sources);
        broken.retain(|problem| unread.iter().all(|other| other.key != problem.key));
        problems.extend(unread.into_iter().chain(broken).map(LoadError::from));
        Ok(Loaded { settings, sources, problems })
    }
}

/// Applies the defaults for a single-host installation, which users and agents reach without a
/// reverse proxy.
fn use_defaults_of(host: &OneHost, server: &mut ServerSettings, sources: &Sources) {
    if !sources.is_set("server.listen") {
        "0.0.0.0:4000".clone_into(&mut server.listen);
    }
    if !sources.is_set("server.public_url")
        && let Some(url) = host.public_url()
    {
        server.public_url = url;
    }
}

/// Trims surrounding whitespace from addresses and the log level. Secrets are left unchanged.
fn trim(settings: &mut Settings) {
    let Settings { server, link, mail, log, .. } = settings;
    let single = [
        &mut server.listen,
        &mut server.public_url,
        &mut link.listen,
        &mut mail.from,
        &mut log.level,
    ];
    for text in single.into_iter().chain(&mut link.advertise).chain(&mut server.cors_origins) {
        *text = text.trim().to_owned();
    }
}

/// Returns the keys set in a valid configuration file, in `section.key` form.
fn dotted_keys(text: &str) -> Vec<String> {
    let table: toml::Table = text.parse().unwrap_or_default();
    let mut keys = Vec::new();
    for (section, value) in &table {
        for key in value.as_table().into_iter().flat_map(toml::Table::keys) {
            keys.push(format!("{section}.{key}"));
        }
    }
    keys
}

/// Returns the address `listen` with its port replaced.
pub fn with_port(listen: &str, port: u16) -> String {
    let host = listen.rsplit_once(':').map_or(listen, |(host, _)| host);
    format!("{host}:{port}")
}

fn from_environment(
    environment: &[(String, String)],
    problems: &mut Vec<LoadError>,
) -> Vec<Override> {
    let mut overrides = Vec::new();
    for (name, text) in environment {
        if let Some((_, key)) = ALIASES.iter().find(|(alias, _)| alias == name) {
            overrides.push(Override::new(key, text.clone(), name));
        }
    }

    for (name, text) in environment {
        let stem = name.strip_suffix("_FILE").filter(|_| is_ours(name) && name != CA_FILE);
        let over = Override::from_env(stem.unwrap_or(name), text);
        match (over, stem) {
            (Some(over), None) => overrides.push(over),
            (Some(over), Some(_)) => match from_secret_file(&over.key, name, text) {
                Ok(over) => overrides.push(over),
                Err(error) => problems.push(error),
            },
            (None, _) => {}
        }
    }
    overrides
}

fn is_ours(name: &str) -> bool {
    name.starts_with(ENV_PREFIX)
}

fn from_secret_file(key: &str, variable: &str, path: &str) -> Result<Override, LoadError> {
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

fn read_file(path: &Path) -> Result<String, LoadError> {
    let failed = |source| LoadError::Read { path: path.to_owned(), source };
    if std::fs::metadata(path).map_err(failed)?.len() > FILE_BYTES {
        return Err(LoadError::TooLarge(path.to_owned()));
    }
    std::fs::read_to_string(path).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(
        file: Option<&Path>,
        environment: &[(String, String)],
        flags: &[Override],
    ) -> Result<(Settings, Sources), LoadError> {
        let (environment, flags) = (environment.to_vec(), flags.to_vec());
        Source { file: file.map(Path::to_owned), environment, flags }
            .read(&|_, _| Err("no manager".into()))?
            .into_result()
    }

    fn env(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(name, text)| ((*name).into(), (*text).into())).collect()
    }

    #[test]
    fn flags_win_over_the_environment_over_the_file() {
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
        assert_eq!(sources.of("server.listen"), "PORT");
        assert_eq!(sources.of("database.url"), "HYPERVERGE_DATABASE__URL");
    }

    #[test]
    fn a_secret_may_come_from_a_file_and_is_never_shown() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("url");
        std::fs::write(&file, "postgres://user:hunter2@db/hv\n").unwrap();
        let path = file.display().to_string();
        let environment = env(&[("HYPERVERGE_DATABASE__URL_FILE", &path)]);
        let (settings, _) = load(None, &environment, &[]).unwrap();
        assert_eq!(settings.database.url.expose(), "postgres://user:hunter2@db/hv");
        assert!(!format!("{settings:?}").contains("hunter2"));

        let gone = env(&[("HYPERVERGE_DATABASE__URL_FILE", "/nonexistent/url")]);
        let error = load(None, &gone, &[]).unwrap_err().to_string();
        assert!(error.starts_with("HYPERVERGE_DATABASE__URL_FILE: /nonexistent/url: "), "{error}");
        let error = load(None, &env(&[("HYPERVERGE_LOG__LEVEL_FILE", &path)]), &[]).unwrap_err();
        assert!(error.to_string().contains("only secrets"), "{error}");
    }

    #[test]
    fn a_mistake_names_the_place_the_key_the_rule_and_the_nearest_key() {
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
    fn a_wrong_type_in_the_file_names_its_key() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("cp.toml");
        std::fs::write(&file, "[retention]\nresults_days = \"many\"\n").unwrap();
        let error = load(Some(&file), &[], &[]).unwrap_err().to_string();
        assert!(error.contains("cp.toml"), "{error}");
        assert!(error.contains("retention.results_days must be a whole number"), "{error}");
    }
}
